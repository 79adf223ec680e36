/** What `npm run rewrite` and the tests share: the one writes derived files, the other compares. */
import { existsSync } from 'node:fs';
import { test } from 'node:test';
import { describeError } from '../../../src/io/cli/failure.ts';
import { projectUrl } from '../../support/project.ts';
import { readSourceFile } from '../../support/sources.ts';

/** A committed file whose text follows, wholly or in part, from the code. */
export interface DerivedFile {
  readonly path: string;
  /**
   * Returns the text that the file should have. Throws if a person must change something first.
   * Calls `warn` if the new text is correct, but may no longer show what its author meant.
   */
  derive(warn: (warning: string) => void): string;
}

/** The columns of a differing line that are shown, and how many of them precede the difference. */
const SHOWN_COLUMNS = 94;
const CONTEXT_COLUMNS = 60;

/** Returns the text on disk, or '' if the file has not been generated yet. */
export function readStored({ path }: DerivedFile): string {
  return existsSync(projectUrl(path)) ? readSourceFile(path) : '';
}

/** Registers a test for each file. The report lists the stale ones together, by their code. */
export function testUpToDate(files: readonly DerivedFile[]): void {
  for (const file of files) {
    test(`${file.path} is up to date`, () => {
      const [stored, derived] = [readStored(file), deriveOrExplain(file)];
      if (stored === derived) return;
      const message = `${file.path}:${describeFirstDifference(stored, derived)}`;
      throw Object.assign(new Error(message), { code: 'STALE_FILE' });
    });
  }
}

/** Like `file.derive`, but an error names the file. */
export function deriveOrExplain(file: DerivedFile, warn = (_warning: string) => {}): string {
  try {
    return file.derive(warn);
  } catch (error) {
    throw new Error(`${file.path}: ${describeError(error)}`);
  }
}

/** Returns the number of the first line that differs, and both versions. The texts must differ. */
function describeFirstDifference(stored: string, derived: string): string {
  let offset = 0;
  while (stored[offset] === derived[offset]) offset += 1;
  const sameLines = stored.slice(0, offset).split('\n');
  const start = offset - Math.min(sameLines.at(-1)?.length ?? 0, CONTEXT_COLUMNS);
  const excerpt = (text: string) => text.slice(start, start + SHOWN_COLUMNS).split('\n')[0];
  return `${sameLines.length}\n  - ${excerpt(stored)}\n  + ${excerpt(derived)}`;
}
