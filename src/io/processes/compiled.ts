/** Finds the JavaScript to which the programs of an installed package were compiled. */
import { existsSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';

const PROJECT_ROOT = join(import.meta.dirname, '..', '..', '..');

/** Mirrors the project's root, with a `.js` file in place of each source file of the programs. */
export const COMPILED_DIRECTORY = join(PROJECT_ROOT, 'dist');

/** The files that invite edits. `COMPILED_DIRECTORY` has a copy of each, as it was compiled. */
export const EDITABLE_FILES = ['config.ts', 'server.ts'];

/** Returns the path of the JavaScript for `file`, a path from the project's root. */
export function compiledPath(file: string): string {
  return join(COMPILED_DIRECTORY, file.replace(/\.ts$/, '.js'));
}

/**
 * Tests whether the compiled programs can replace the sources. In a checkout they cannot, because
 * any source may have changed since the build.
 */
export function canRunCompiled(): boolean {
  const isInstalled = PROJECT_ROOT.split(sep).includes('node_modules');
  return isInstalled && EDITABLE_FILES.every(isUnchanged);
}

function isUnchanged(file: string): boolean {
  const copy = join(COMPILED_DIRECTORY, file);
  return existsSync(copy) && readFileSync(copy).equals(readFileSync(join(PROJECT_ROOT, file)));
}
