/** Helpers for the files that a program creates for the user to work in. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { npmScript, shellQuote } from './invocation.ts';
import { printProse } from './print-prose.ts';

/** The directory in which the user typed the command. `npm run` changes to the package root. */
export const USER_DIRECTORY =
  (npmScript() === null ? null : process.env['INIT_CWD']) ?? process.cwd();

/** Prints how to commit a file, if git ignores it. */
export function noteIfGitIgnores(path: string): void {
  if (!isIgnored(dirname(path), basename(path))) return;
  const command = `git add --force ${shellQuote(relative(USER_DIRECTORY, path))}`;
  printProse('Git ignores this file. To commit it, first run:', `    ${command}`);
}

function isIgnored(directory: string, name: string): boolean {
  const { status } = spawnSync('git', ['check-ignore', '--', name], { cwd: directory });
  if (status === 0 || status === 1) return status === 0;
  // Git is missing, or this is a download that is not a repository yet.
  try {
    return readFileSync(join(directory, '.gitignore'), 'utf8').split(/\r?\n/).includes(`/${name}`);
  } catch {
    return false;
  }
}
