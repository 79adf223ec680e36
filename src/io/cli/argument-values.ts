/** Normalizes the values on a command line: `~` in paths, relative paths, stray whitespace. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join, relative, resolve } from 'node:path';
import type { Command } from 'commander';
import { printAdvice } from './advice.ts';
import { UsageError } from './failure.ts';
import { resolveInputPath } from './invocation.ts';
import { keepWhole } from './whole-paths.ts';

/**
 * Matches a leading `~`, `$HOME`, `${HOME}` or `%USERPROFILE%`. These can reach the program
 * unexpanded: from a quoted argument, from `config.ts`, or as in `--flag=~/dir`.
 */
const HOME = /^(?:~|\$HOME|\$\{HOME\}|%USERPROFILE%)(?=$|[/\\])/;
/** Matches another user's home directory, like `~alice/`. */
const HOME_OF_USER = /^~[\w.-]+[/\\]/;

/**
 * Trims a path and expands a leading `~` or `$HOME`. If the unexpanded path exists (say, a
 * directory that is really named `~`), warns and returns it unchanged: an earlier run may have
 * saved a server's state there. Throws a `UsageError` for `~user/`.
 */
export function expandPath(input: string): string {
  const path = input.trim();
  keepWhole(path);
  const expanded = HOME.test(path) ? join(homedir(), path.replace(HOME, '')) : path;
  if (expanded === input && !HOME_OF_USER.test(path)) return input;
  const quoted = JSON.stringify(input);
  if (existsSync(input)) {
    const literal = JSON.stringify(resolve(input));
    printAdvice(`warning: ${quoted} is taken literally, because ${literal} exists`);
    return input;
  }
  if (!HOME_OF_USER.test(path)) return expanded;
  throw new UsageError(
    `the path ${quoted} starts with ~USER, which is not expanded: use ~/ or an absolute path`,
  );
}

/**
 * Expands a path from the command line. `npm run` starts a program in the root of the package, so a
 * relative path is tried in two places: first the directory in which the user typed the command,
 * and then the package root.
 */
export function locatePath(input: string): string {
  const path = expandPath(input);
  const { INIT_CWD, npm_package_json } = process.env;
  const isRunByNpm = INIT_CWD !== undefined && npm_package_json !== undefined && path !== '-';
  if (!isRunByNpm || dirname(npm_package_json) !== process.cwd() || isAbsolute(path)) return path;
  keepWhole(INIT_CWD);
  const fromCaller = relative('', join(INIT_CWD, path));
  return existsSync(fromCaller) || !existsSync(path) ? fromCaller : path;
}

/** Matches the placeholder of an option or operand that takes a path, like `<FILE>`. */
const PATH_PLACEHOLDER = /<(?:file|files|dir|traces|chapters)(?:\.\.\.)?>/i;
/** Matches an option that takes a program: a path, or a name that is looked up in `$PATH`. */
const PROGRAM_PLACEHOLDER = /<PROGRAM>/;
/**
 * Matches the options whose values are user data, in which whitespace and dashes are significant:
 * values, the keys of the key-value store, and the name of the lock that the client's `--hold` acquires.
 */
export const VERBATIM_OPTION = /<KEY>|<VALUE|--hold /;

/** Resolves the paths and trims the other values of a parsed command. Returns its operands. */
export function normalizeValues(command: Command): readonly string[] {
  for (const option of command.options) {
    const name = option.attributeName();
    const source = command.getOptionValueSource(name);
    // In Commander, `required` means that the option takes a value.
    if (!option.required || source === undefined || VERBATIM_OPTION.test(option.flags)) continue;
    const normalize = (text: unknown) => {
      if (typeof text !== 'string') return text;
      if (PROGRAM_PLACEHOLDER.test(option.flags)) return expandPath(text);
      if (!PATH_PLACEHOLDER.test(option.flags)) return text.trim();
      if (text.trim() === '' && source === 'cli') {
        throw new UsageError(`${option.long} needs a path, but its value is empty`);
      }
      // A default may come from config.ts, and is relative to the project.
      return source === 'cli' ? locatePath(text) : expandPath(text);
    };
    const value = command.getOptionValue(name);
    const normalized = Array.isArray(value) ? value.map(normalize) : normalize(value);
    command.setOptionValueWithSource(name, normalized, source);
  }
  // `resolveInputPath` falls back to a file that ships with the installed package.
  const [first] = command.registeredArguments;
  const arePaths = first !== undefined && PATH_PLACEHOLDER.test(`<${first.name()}>`);
  return arePaths ? command.args.map(locatePath).map(resolveInputPath) : command.args;
}
