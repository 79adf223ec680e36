/** Builds the command line for running one of this project's programs as a child process. */
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { compiledPath } from './compiled.ts';

const PROJECT_ROOT = join(import.meta.dirname, '..', '..', '..');
/** Whether the installed command runs this program as JavaScript. Its children then do the same. */
const IS_COMPILED = import.meta.filename.endsWith('.js');

/** Returns the `node` arguments that run `file` with the `preloads` modules preloaded. */
export function nodeArguments(file: string, ...preloads: readonly string[]): readonly string[] {
  const flags = preloads.flatMap((preload) => [
    '--import',
    pathToFileURL(scriptPath(preload)).href,
  ]);
  const script = scriptPath(file);
  return script.endsWith('.ts') ? ['--import', 'tsx', ...flags, file] : [...flags, script];
}

/**
 * Returns the path of the script to run for `file`. The tests start hundreds of programs, and tsx
 * takes a second to start each one. So the tests run prebuilt bundles, from the directory that the
 * environment variable `PAXOS_BUNDLES` names.
 */
export function scriptPath(file: string): string {
  if (IS_COMPILED) return compiledPath(file);
  const bundles = process.env['PAXOS_BUNDLES'];
  if (bundles === undefined) return join(PROJECT_ROOT, file);
  return join(bundles, file.replace(/\.ts$/, '.mjs'));
}
