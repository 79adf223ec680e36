/**
 * Detects flags that npm kept for itself because `--` was left out, as in `npm run server A
 * --master`. npm turns such a flag into an environment variable, `npm_config_master=true`. If a
 * value follows the flag, the program receives that value as an ordinary argument.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command, Option } from 'commander';
import { UID } from '../../validation/shapes.ts';
import { printAdvice } from './advice.ts';
import { UsageError } from './failure.ts';
import { isScriptOfThisPackage, npmScript, suggestCommand } from './invocation.ts';
import { closestName, findOption } from './typos.ts';

/** Flags that npm reads as abbreviations of its own options, and the settings that result. */
const ABBREVIATIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  '--add': { all: 'true', loglevel: 'info' },
  '--any': { all: 'true', yes: 'true' },
  '--no-color': { color: '' },
  '--quiet': { loglevel: 'warn' },
  '--read': { read_only: 'true' },
  '--verbose': { loglevel: 'verbose' },
};
/**
 * Flags with a value that npm reads as abbreviations, keyed by the setting that results. For
 * example, npm expands `--to` to `--token-description`.
 */
const FLAG_BY_EXPANDED_SETTING: Readonly<Record<string, string>> = {
  replace_registry_host: '--replace',
  token_description: '--to',
};
/** npm has these flags, too, so they may have been meant for npm. */
const FLAGS_SHARED_WITH_NPM = ['--force', '--json', '--no-color', '--quiet', '--verbose'];

/** A flag that npm kept for itself. `option` is this program's definition of the flag, if any. */
interface SwallowedFlag {
  readonly flag: string;
  readonly option: Option | undefined;
  /** The value that followed `=`; null if there was none. */
  readonly value: string | null;
}

/**
 * Throws a `UsageError` with the corrected command if npm kept flags of this program. If all those
 * flags may have been meant for npm, prints a warning instead. `rest` are the arguments after
 * the program's own, such as a command that it runs.
 */
export function checkNpmFlags(
  command: Command,
  args: readonly string[],
  rest: readonly string[] = [],
): void {
  if (npmScript() === null || !process.env['npm_config_user_agent']?.startsWith('npm/')) return;
  // A user's own script may read such variables on purpose.
  if (!isScriptOfThisPackage()) return;
  const receivedOptions = args.map((arg) => findOption(command, arg.split('=')[0] ?? ''));
  const swallowed = swallowedFlags(command).filter(({ option }) => {
    return option === undefined || !receivedOptions.includes(option);
  });
  if (swallowed.length === 0) return;
  const flags = swallowed.map(({ flag }) => flag);
  // The values of the swallowed flags have ended up at the start of `rest`.
  const valueCount = swallowed.filter(isMissingValue).length;
  const ownArgs = withFlagsRestored([...args, ...rest.slice(0, valueCount)], swallowed);
  const corrected = [...ownArgs, ...rest.slice(valueCount)];
  const example = suggestCommand(', as in: ', command.name(), corrected);
  const why = `npm kept ${flags.join(', ')} for itself`;
  // In PowerShell, `npm` is a script that may drop the `--`, so the user may well have typed it.
  const hint =
    process.platform === 'win32'
      ? `${why}; all flags go after --, and PowerShell needs npm.cmd` +
        example.replace(/^, as in: npm/, '$&.cmd')
      : `${why}; all flags go after --${example}`;
  if (flags.some((flag) => !FLAGS_SHARED_WITH_NPM.includes(flag))) throw new UsageError(hint);
  printAdvice(`warning: ${hint}`);
}

function swallowedFlags(command: Command): readonly SwallowedFlag[] {
  const settings = readNpmSettings();
  const flags = command.options.flatMap(({ long }) => long ?? []);
  const valueByFlag = new Map<string, string | null>();
  for (const flag of flags) {
    const expectedSettings = Object.entries(ABBREVIATIONS[flag] ?? {});
    const isSet = expectedSettings.every(
      ([name, value]) => process.env[`npm_config_${name}`] === value,
    );
    if (isSet && expectedSettings.some(([name]) => settings.has(name))) valueByFlag.set(flag, null);
  }
  for (const [name, value] of settings) {
    // npm writes false as an empty string, so `false` was inherited from the environment.
    if (value === 'false') continue;
    // npm stores `--state-dir` as `state_dir`, and `--no-color` as an empty `color`.
    const typedFlag =
      FLAG_BY_EXPANDED_SETTING[name] ??
      `--${value === '' ? 'no-' : ''}${name.replaceAll('_', '-')}`;
    // The setting may also come from a word with one dash: a negative number, or a short flag.
    const isNumber = /^[0-9]+$/.test(name);
    const singleDashMatch = isNumber ? `-${name}` : findOption(command, `-${name}`)?.long;
    const similarFlag = value === 'true' ? closestName(typedFlag, flags) : null;
    const flag = flags.includes(typedFlag) ? typedFlag : (singleDashMatch ?? similarFlag);
    if (flag !== null) valueByFlag.set(flag, value === 'true' || value === '' ? null : value);
  }
  return [...valueByFlag.keys()].sort().map((flag) => {
    return { flag, option: findOption(command, flag), value: valueByFlag.get(flag) ?? null };
  });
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

/**
 * Rebuilds the arguments as they were typed. The order is lost, so a value is put back after its
 * flag only if no other word can be that value. Otherwise the result has placeholders.
 */
function withFlagsRestored(args: readonly string[], flags: readonly SwallowedFlag[]): string[] {
  const flagsMissingValue = flags.filter(isMissingValue);
  const valueIndexes = new Map<SwallowedFlag, number>();
  for (const flag of flagsMissingValue) {
    const [valueIndex, otherIndex] = candidatesFor(flag, args);
    if (valueIndex !== undefined && otherIndex === undefined) valueIndexes.set(flag, valueIndex);
  }
  const usedIndexes = new Set(valueIndexes.values());
  const isCertain = usedIndexes.size === flagsMissingValue.length;
  const restored = flags.flatMap((flag) => {
    if (!flag.option?.required) return [flag.flag];
    const valueFromArgs = isCertain ? args[valueIndexes.get(flag) ?? -1] : undefined;
    return [flag.flag, flag.value ?? valueFromArgs ?? placeholderOf(flag)];
  });
  const others = args.filter((_, index) => !usedIndexes.has(index));
  if (isCertain) return [...others, ...restored];
  return args.length > flagsMissingValue.length ? ['…', ...restored] : restored;
}

function isMissingValue({ option, value }: SwallowedFlag): boolean {
  return option?.required === true && value === null;
}

/** Returns the indexes of the arguments that look most like a value for this flag. */
function candidatesFor(flag: SwallowedFlag, args: readonly string[]): readonly number[] {
  // A number like `0.2`, or a range like `0-50`.
  const isNumber = (arg: string) => /^[0-9.]+(?:-[0-9]+)?$/.test(arg);
  const isServer = (arg: string) => UID.test(arg.toUpperCase());
  const isWord = (arg: string) => !isNumber(arg) && !isServer(arg);
  const isPath = (arg: string) => isWord(arg) && /[./\\]/.test(arg);
  const placeholder = placeholderOf(flag);
  const wantsPath = /^(?:FILES?|DIR)$/.test(placeholder);
  // The placeholder for a server is `UID`, or an example name such as `B`.
  const wantsServer = /^(?:UID|[A-E])$/.test(placeholder);
  // The predicates are in order of preference: the first one that any argument passes is used.
  let predicates = [isNumber, isWord];
  if (wantsPath) predicates = [isPath, isWord];
  if (wantsServer) predicates = [isServer];
  const matches = predicates.map((fits) => args.flatMap((arg, index) => (fits(arg) ? index : [])));
  const best = matches.find(({ length }) => length > 0) ?? [];
  // Skip the first server name: it is the program's positional argument.
  return best.length > 1 && predicates[0] === isServer ? best.slice(1) : best;
}

/** Returns the name of a flag's value in capitals: FILE for `--cluster <FILE>`. */
function placeholderOf({ option }: SwallowedFlag): string {
  return /<(.+?)(?:\.\.\.)?>/.exec(option?.flags ?? '')?.[1]?.toUpperCase() ?? '';
}
