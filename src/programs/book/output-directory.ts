/**
 * Writes the documentation site into a directory. A manifest marks the directory as a build and
 * lists its files, so that the next build removes exactly those, and never overwrites an unrelated
 * directory.
 */
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { describeError, errorCodeOf, Failure } from '../../io/cli/failure.ts';

const MANIFEST = 'book-manifest.txt';
const SIGNATURE = 'The files of the Multi-Paxos book. The next build replaces them.';

/**
 * Returns the files of the earlier build in a directory, or none if the directory is missing or
 * empty. Throws a `Failure` if the directory holds files but no earlier build. Call this before
 * starting long work.
 */
export function checkOutputDirectory(directory: string): string[] {
  try {
    if (readdirSync(directory).length === 0) return [];
    const manifest = join(directory, MANIFEST);
    const text = existsSync(manifest) ? readFileSync(manifest, 'utf8') : '';
    const [signature, ...paths] = text.trimEnd().split(/\r?\n/);
    const isInside = (path: string) => path !== '' && !path.split(/[/\\]/).includes('..');
    if (signature === SIGNATURE && paths.every(isInside)) return paths;
  } catch (error) {
    if (errorCodeOf(error) === 'ENOENT') return [];
    throw cannotWrite(directory, error);
  }
  throw new Failure(
    `${directory} is not empty, and is not an earlier build of the book: choose another directory`,
  );
}

/**
 * Writes the files, keyed by relative path. Returns whether they replaced an earlier build.
 * Throws a `Failure`, and writes nothing, if one of them would replace a file that the user added.
 */
export function writeOutputDirectory(
  directory: string,
  files: ReadonlyMap<string, string | Buffer>,
): boolean {
  const earlier = checkOutputDirectory(directory);
  const userFile = [...files.keys()]
    .filter((path) => !earlier.includes(path))
    .map((path) => join(directory, path))
    .find(existsSync);
  if (userFile !== undefined) {
    throw new Failure(
      `the build would overwrite ${userFile}, which no earlier build created: move that file away`,
    );
  }
  try {
    mkdirSync(directory, { recursive: true });
    for (const file of earlier.map((path) => join(directory, path))) {
      if (lstatSync(file, { throwIfNoEntry: false }) !== undefined) unlinkSync(file);
    }
    // The manifest comes first, so that an interrupted build can be replaced too.
    writeFileSync(join(directory, MANIFEST), `${[SIGNATURE, ...files.keys()].join('\n')}\n`);
    for (const [path, content] of files) {
      mkdirSync(dirname(join(directory, path)), { recursive: true });
      writeFileSync(join(directory, path), content);
    }
  } catch (error) {
    throw cannotWrite(directory, error);
  }
  return earlier.length > 0;
}

function cannotWrite(directory: string, error: unknown): Failure {
  return new Failure(`the book cannot be written to ${directory}: ${describeError(error)}`);
}
