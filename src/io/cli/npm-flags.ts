/**
 * Detects flags that npm kept for itself because `--` was left out, as in `npm run server A
 * --master`. npm turns such a flag into an environment variable, `npm_config_master=true`. If a
 * value follows the flag, the program receives that value as an ordinary argument.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { printAdvice } from './advice.ts';
import { UsageError } from './failure.ts';
import { isScriptOfThisPackage, npmScript } from './invocation.ts';
import { findOption } from './typos.ts';

/** Flags that npm reads as shorthands of its own, and the settings that result. */
const ABBREVIATIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  '--add': { all: 'true', loglevel: 'info' },
  '--any': { all: 'true', yes: 'true' },
  '--quiet': { loglevel: 'warn' },
  '--verbose': { loglevel: 'verbose' },
};
/**
 * Flags that npm reads as the start of a setting's name, keyed by that setting. For example, npm
 * expands `--to` to `--token-description`.
 */
const FLAG_BY_EXPANDED_SETTING: Readonly<Record<string, string>> = {
  read_only: '--read',
  replace_registry_host: '--replace',
  token_description: '--to',
};
/** npm has these flags, too, so they may have been meant for npm. */
const FLAGS_SHARED_WITH_NPM = ['--force', '--json', '--no-color', '--quiet', '--verbose'];
/** A shorter name is one edit away from too many of npm's own settings. */
const MIN_LETTERS_FOR_TYPO = 4;

/**
 * Throws a `UsageError` if npm kept flags of this program. If all those flags may have been meant
 * for npm, prints a warning instead.
 */
export function checkNpmFlags(command: Command, args: readonly string[]): void {
  const script = npmScript();
  if (script === null || !process.env['npm_config_user_agent']?.startsWith('npm/')) return;
  // A user's own script may read such variables on purpose.
  if (!isScriptOfThisPackage()) return;
  const received = args.map((arg) => findOption(command, arg.split('=')[0] ?? '')?.long);
  const flags = swallowedFlags(command).filter((flag) => !received.includes(flag));
  if (flags.length === 0) return;
  // In PowerShell, `npm` is a script that may drop the `--`, so the user may well have typed it.
  const [npm, note] =
    process.platform === 'win32' ? ['npm.cmd', ', and PowerShell needs npm.cmd'] : ['npm', ''];
  const example = `\`${npm} run ${script} -- ARGUMENTS\``;
  const advice = `all arguments go after --${note}, as in ${example}`;
  const message = `npm kept ${flags.join(', ')} for itself; ${advice}`;
  if (flags.some((flag) => !FLAGS_SHARED_WITH_NPM.includes(flag))) throw new UsageError(message);
  printAdvice(`warning: ${message}`);
}

function swallowedFlags(command: Command): readonly string[] {
  const settings = readNpmSettings();
  const flags = command.options.flatMap(({ long }) => long ?? []);
  const abbreviated = flags.filter((flag) => {
    const expected = Object.entries(ABBREVIATIONS[flag] ?? {});
    const isSet = expected.every(([name, value]) => process.env[`npm_config_${name}`] === value);
    return isSet && expected.some(([name]) => settings.has(name));
  });
  const others = [...settings].flatMap(([name, value]) => {
    // npm writes false as an empty string, so `false` was inherited from the environment.
    if (value === 'false') return [];
    // npm stores `--state-dir` as `state_dir`, and `--no-color` as an empty `color`.
    const flag =
      FLAG_BY_EXPANDED_SETTING[name] ??
      `--${value === '' ? 'no-' : ''}${name.replaceAll('_', '-')}`;
    if (flags.includes(flag)) return flag;
    // Without this check, `npm run client A --timout 5` would write the value 5.
    if (value === 'true' && flags.some((known) => isTypoOf(known, flag))) return flag;
    // The setting may also come from a word with one dash: a negative number, or a short flag.
    return /^[0-9]+$/.test(name) ? `-${name}` : (findOption(command, `-${name}`)?.long ?? []);
  });
  return [...new Set([...abbreviated, ...others])].sort();
}

/** Whether two flags differ in at most one wrong, missing, extra or swapped letter. */
function isTypoOf(flag: string, typed: string): boolean {
  const first = flag.replaceAll('-', '');
  const second = typed.replaceAll('-', '');
  if (first.length < MIN_LETTERS_FOR_TYPO) return first === second;
  let index = 0;
  while (index < first.length && first[index] === second[index]) index += 1;
  const a = first.slice(index);
  const b = second.slice(index);
  const isSwapped = a[0] === b[1] && a[1] === b[0] && a.slice(2) === b.slice(2);
  return isSwapped || a.slice(1) === b.slice(1) || a.slice(1) === b || a === b.slice(1);
}

/** Returns the settings that npm exported, except those that come from an `.npmrc` file. */
function readNpmSettings(): ReadonlyMap<string, string> {
  const { env } = process;
  const project = join(env['npm_config_local_prefix'] ?? '', '.npmrc');
  const files = [project, env['npm_config_userconfig'], env['npm_config_globalconfig']];
  const configured = files.flatMap((file) => (file === undefined ? [] : readSettingNames(file)));
  const settings = Object.entries(env).flatMap(([variable, value = '']) => {
    const [, name] = /^npm_config_(.+)$/.exec(variable) ?? [];
    return name === undefined || configured.includes(name) ? [] : [[name, value] as const];
  });
  return new Map(settings);
}

function readSettingNames(file: string): readonly string[] {
  try {
    // Matches the name at the start of each `name=value` line.
    const names = readFileSync(file, 'utf8').match(/^[ \t]*[\w-]+/gm) ?? [];
    return names.map((name) => name.trim().replaceAll('-', '_'));
  } catch {
    return []; // most of these files do not exist
  }
}
