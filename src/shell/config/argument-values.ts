/** Normalizes the values on a command line: `~` in paths, relative paths, stray whitespace. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, isAbsolute, join, relative, resolve } from 'node:path';
import type { Command } from 'commander';
import { printable } from '../../trace/printable.ts';
import { UsageError } from '../runtime/failure.ts';
import { orInPackage } from '../runtime/invocation.ts';

/** A shell expands none of these in quotes or in `config.ts`, nor a `~` after `--flag=`. */
const HOME = /^(?:~|\$HOME|\$\{HOME\}|%USERPROFILE%)(?=$|[/\\])/;
const HOME_OF_USER = /^~[\w.-]+[/\\]/;

/**
 * Trims a path and expands a leading `~` or `$HOME`. A path that exists exactly as written is
 * returned unchanged, with a warning: it may hold a server's votes. Throws a `UsageError` for
 * `~user/`.
 */
export function expandPath(typed: string): string {
  const path = typed.trim();
  const expanded = HOME.test(path) ? join(homedir(), path.replace(HOME, '')) : path;
  if (expanded === typed && !HOME_OF_USER.test(path)) return typed;
  const shown = JSON.stringify(typed);
  if (existsSync(typed)) {
    const literal = JSON.stringify(resolve(typed));
    console.error(printable(`warning: ${shown} is taken literally, because ${literal} exists`));
    return typed;
  }
  if (!HOME_OF_USER.test(path)) return expanded;
  throw new UsageError(`the path ${shown} starts with ~USER: use ~/ or an absolute path`);
}

/**
 * Expands a path from the command line. `npm run` starts a program in the root of the package, so
 * a relative path is looked up where the command was typed first, and then in the root.
 */
export function locatePath(typed: string): string {
  const path = expandPath(typed);
  const { INIT_CWD: typedIn, npm_package_json: manifest } = process.env;
  const isMoved = typedIn !== undefined && manifest !== undefined && path !== '-';
  if (!isMoved || dirname(manifest) !== process.cwd() || isAbsolute(path)) return path;
  const beside = relative('', join(typedIn, path));
  return existsSync(beside) || !existsSync(path) ? beside : path;
}

const PATH = /<(?:file|files|dir|traces|chapters)(?:\.\.\.)?>/i;
/** A program is a path, or a name that is looked up in PATH. */
const PROGRAM = /<PROGRAM>/;
/** Values that are user data, in which whitespace and dashes count. */
export const VERBATIM = /<KEY>|--hold /;

/** Resolves the paths and trims the other values of a parsed command. Returns its operands. */
export function normalizeValues(command: Command): readonly string[] {
  for (const option of command.options) {
    const name = option.attributeName();
    const source = command.getOptionValueSource(name);
    if (!option.required || source === undefined || VERBATIM.test(option.flags)) continue;
    const normalize = (text: unknown) => {
      if (typeof text !== 'string') return text;
      if (PROGRAM.test(option.flags)) return expandPath(text);
      if (!PATH.test(option.flags)) return text.trim();
      if (text.trim() === '' && source === 'cli') {
        throw new UsageError(`${option.long} needs a path, and got an empty one`);
      }
      // A default may come from config.ts, and is relative to the project.
      return source === 'cli' ? locatePath(text) : expandPath(text);
    };
    const value = command.getOptionValue(name);
    const normal = Array.isArray(value) ? value.map(normalize) : normalize(value);
    command.setOptionValueWithSource(name, normal, source);
  }
  const [first] = command.registeredArguments;
  const arePaths = first !== undefined && PATH.test(`<${first.name()}>`);
  return arePaths ? command.args.map(locatePath).map(orInPackage) : command.args;
}
