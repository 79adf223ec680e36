/**
 * The project files that the book (the documentation site) may show: pages, sources, stories and
 * images. Nothing else is served or published. A source file must also pass `Site.hasSource`,
 * which accepts only code, stories and files that a page mentions.
 */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describeError, FailureWithAdvice } from '../../io/cli/failure.ts';

const ROOT_FILE =
  /^(?:\w+\.adoc|(?:server|client|config)\.ts|LICENSE|(?:package|tsconfig|biome)\.json)$/;
const FOLDERS = ['src', 'test', '.github'];
const FILE_IN_FOLDER = /\.(?:adoc|ts|mjs|js|py|sh|css|json|txt|ya?ml|svg|png)$/;

export const isPage = (path: string): boolean => path.endsWith('.adoc');
export const isImage = (path: string): boolean => /\.(?:svg|png)$/.test(path);
export const isStory = (path: string): boolean => /^test\/stories\/.+\.txt$/.test(path);

/** Lists and reads the files. Paths are relative to the root, and use `/` on every platform. */
export class ProjectFiles {
  readonly root: string;
  #paths: ReadonlySet<string>;
  /** The modification time and size of each file at the last call of `detectChanges`. */
  #fingerprints = new Map<string, string>();
  /** The text that each TypeScript file had when `startTracking` was called. */
  readonly #initialTexts = new Map<string, string>();

  constructor(root: string) {
    this.root = root;
    this.#paths = new Set(listFiles(root));
  }

  get paths(): readonly string[] {
    return [...this.#paths];
  }

  has(path: string): boolean {
    return this.#paths.has(path);
  }

  /** Whether the book can show this file as source code beside a page. */
  isSource(path: string): boolean {
    return this.has(path) && !isPage(path) && !isImage(path);
  }

  readBytes(path: string): Buffer {
    try {
      return readFileSync(join(this.root, path));
    } catch (error) {
      throw new FailureWithAdvice(`${path} cannot be read: ${describeError(error)}`, [
        'To restore it, run:',
        `    git checkout ${path}`,
      ]);
    }
  }

  readText(path: string): string {
    return this.readBytes(path).toString('utf8').replaceAll('\r\n', '\n');
  }

  readLines(path: string): string[] {
    return splitLines(this.readText(path));
  }

  /** Records the state that `detectChanges` and `readOriginalLines` compare with. */
  startTracking(): void {
    this.detectChanges();
    const sources = this.paths.filter((path) => path.endsWith('.ts'));
    for (const path of sources) this.#initialTexts.set(path, this.readText(path));
  }

  /**
   * Returns the files that were added, changed or removed since the last call. Polling takes
   * milliseconds, and unlike `fs.watch` it works with every editor and in a mounted folder.
   */
  detectChanges(): string[] {
    const previous = this.#fingerprints;
    this.#paths = new Set(listFiles(this.root));
    this.#fingerprints = new Map(
      this.paths.map((path) => [path, fingerprintOf(join(this.root, path))]),
    );
    const paths = new Set([...previous.keys(), ...this.#paths]);
    return [...paths].filter((path) => previous.get(path) !== this.#fingerprints.get(path));
  }

  /**
   * Returns a file as it was before the reader's edits: the version that `git checkout` restores
   * or, without Git, the version when tracking started. If `startTracking` has not recorded the
   * file, returns its current lines.
   */
  async readOriginalLines(path: string): Promise<string[]> {
    const initialText = this.#initialTexts.get(path);
    if (initialText === undefined) return this.readLines(path);
    try {
      const options = { cwd: this.root };
      const { stdout } = await promisify(execFile)('git', ['show', `:./${path}`], options);
      return splitLines(stdout);
    } catch {
      return splitLines(initialText);
    }
  }
}

function splitLines(text: string): string[] {
  return text.replace(/\r?\n$/, '').split(/\r?\n/);
}

function fingerprintOf(file: string): string {
  const stats = statSync(file, { throwIfNoEntry: false });
  return `${stats?.ctimeMs} ${stats?.mtimeMs} ${stats?.size}`;
}

/** Lists the files in and below a folder, in order. Leaves out symbolic links and hidden files. */
function listFiles(root: string, folder = ''): string[] {
  const isRoot = folder === '';
  const entries = readdirSync(join(root, folder), { withFileTypes: true }).filter(({ name }) => {
    return isRoot || !(name.startsWith('.') || name === 'node_modules');
  });
  const files = entries.filter((entry) => {
    return entry.isFile() && (isRoot ? ROOT_FILE : FILE_IN_FOLDER).test(entry.name);
  });
  const folders = entries.filter((entry) => {
    return entry.isDirectory() && (!isRoot || FOLDERS.includes(entry.name));
  });
  const toPaths = (found: typeof entries) => found.map(({ name }) => folder + name).toSorted();
  return [...toPaths(files), ...toPaths(folders).flatMap((path) => listFiles(root, `${path}/`))];
}
