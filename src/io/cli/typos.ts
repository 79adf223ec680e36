/** Finds out what a mistyped command line was meant to be. */
import type { Command, Option } from 'commander';
import { VERBATIM_OPTION } from './argument-values.ts';
import { UsageError } from './failure.ts';
import { npmScript, suggestCommand } from './invocation.ts';

/** What is wrong with a command line, and the arguments that were probably meant. */
export interface Correction {
  readonly why: string;
  readonly args: readonly string[];
}

/** Hyphens, and the dashes that word processors and chats turn them into. */
const DASHES = /^\p{Dash}+/u;
/** The minimum length of a name for fuzzy matching. Shorter names would match too many words. */
const MIN_FUZZY_LENGTH = 4;
/** The minimum length of a prefix that is completed to a flag. */
const MIN_PREFIX_LETTERS = 3;
/** What other systems and papers call a master. */
const MASTER_SYNONYMS = ['leader', 'primary'];

/**
 * Returns the name that `typed` most likely stands for, or null if there is no single such name.
 * Ignores case, dashes and underscores, and allows one wrong, missing, extra or swapped letter.
 */
export function closestName(typed: string, names: readonly string[]): string | null {
  const word = normalizeName(typed);
  const exactMatches = names.filter((name) => normalizeName(name) === word);
  const nearMatches = names.filter((name) => {
    const other = normalizeName(name);
    return other.length >= MIN_FUZZY_LENGTH && isOneEditApart(word, other);
  });
  const [match = null, secondMatch] = exactMatches.length > 0 ? exactMatches : nearMatches;
  return secondMatch === undefined ? match : null;
}

function normalizeName(name: string): string {
  return name.toLowerCase().replaceAll(/[\s_\p{Dash}]/gu, '');
}

function isOneEditApart(first: string, second: string): boolean {
  let index = 0;
  while (index < first.length && first[index] === second[index]) index += 1;
  const a = first.slice(index);
  const b = second.slice(index);
  const isSwapped = a[0] === b[1] && a[1] === b[0] && a.slice(2) === b.slice(2);
  return isSwapped || a.slice(1) === b.slice(1) || a.slice(1) === b || a === b.slice(1);
}

/** Returns all options of a command, including `--help`. */
function optionsOf(command: Command): readonly Option[] {
  return command.createHelp().visibleOptions(command);
}

/** Returns the option that `flag` names exactly, like `-v` or `--verbose`. */
export function findOption(command: Command, flag: string): Option | undefined {
  return optionsOf(command).find(({ short, long }) => flag === short || flag === long);
}

/** Splits a text at spaces, and at the invisible characters that come with pasted text. */
function wordsOf(text: string): string[] {
  return text.match(/[^\s\p{Cf}]+/gu) ?? [];
}

/**
 * Whether a text has only flags of the command, whatever their dashes and case, like `—read` or
 * `--read --local`. Returns false for `read` or `—ready`.
 */
export function hasOnlyFlags(command: Command, text: string): boolean {
  const isFlag = (word: string) => {
    const [, name = ''] = /^\p{Dash}+([^=]*)/u.exec(word) ?? [];
    const long = `--${name.toLowerCase().replace(/\p{Dash}/gu, '-')}`;
    return findOption(command, long) ?? findOption(command, `-${name}`);
  };
  const words = wordsOf(text);
  return words.length > 0 && words.every(isFlag);
}

/** Whether a text is one word with a dash that is close to a flag, like `—raed`. */
export function resemblesFlag(command: Command, text: string): boolean {
  const [word = '', ...others] = wordsOf(text);
  return others.length === 0 && DASHES.test(word) && guessOption(command, word) !== undefined;
}

/**
 * Throws a `UsageError` if commander has taken a mistyped flag for an operand, which the program
 * would then write as a value or create as a file. Call it after `command` has parsed `args`.
 */
export function checkOperands(
  command: Command,
  args: readonly string[],
  rest: readonly string[],
): void {
  const beforeSeparator = args.includes('--') ? args.slice(0, args.indexOf('--')) : args;
  const typo = beforeSeparator.find(
    (arg) => command.args.includes(arg) && hasOnlyFlags(command, arg),
  );
  if (typo === undefined) return;
  const corrected = fixFlagSpelling(
    command,
    args.toSpliced(args.indexOf(typo), 1, ...wordsOf(typo)),
  );
  const suggestion = suggestCommand('; try: ', command.name(), [...corrected, ...rest]);
  throw new UsageError(`unknown option '${typo}'${suggestion || '; a flag begins with --'}`);
}

/** Whether an option must be followed by a value, which commander calls `required`. */
function takesValue(option: Option | undefined): boolean {
  return option?.required === true;
}

/** Whether a word is meant as a flag. `-` and negative numbers are values. */
function looksLikeFlag(word: string): boolean {
  // The second pattern matches a lone `-`, and numbers like `-5`, `-.5` or `-1e3`.
  return DASHES.test(word) && !/^-(?:\d*\.?\d+(?:e[+-]?\d+)?)?$/.test(word);
}

/**
 * Returns the arguments with every recognisable flag spelled correctly: `-master`, `--mastr`,
 * `--master=true` and `master` all become `--master`. A word without dashes is changed only if the
 * command accepts no further operand.
 */
export function fixFlagSpelling(command: Command, args: readonly string[]): readonly string[] {
  // Drops the lone `=` of `--flag = value`.
  const rest = args.filter((arg, index) => arg !== '=' || !args[index - 1]?.startsWith('--'));
  const fixed: string[] = [];
  let operandsLeft = maxOperands(command);
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (word === '--') return [...fixed, word, ...rest];
    const isOperand = !looksLikeFlag(word.trim()) && operandsLeft-- > 0;
    if (!isOperand && word.trim() === '') continue;
    // Splits `flag=value` or `flag value`.
    const [, typed = '', value = ''] = /^([^\s=]*)[\s=]*(.*)$/s.exec(word.trim()) ?? [];
    const option = isOperand ? undefined : guessOption(command, typed);
    const flag = typed === option?.short ? typed : option?.long;
    if (flag === undefined) fixed.push(word);
    else if (takesValue(option)) fixed.push(flag, ...(value === '' ? rest.splice(0, 1) : [value]));
    else if (/^(?:true|yes|1)?$/.test(value)) fixed.push(flag);
    else if (!/^(?:false|no|0)$/.test(value)) fixed.push(flag, value);
  }
  return fixed;
}

function guessOption(command: Command, typed: string): Option | undefined {
  const flags = optionsOf(command).flatMap(({ long }) => long ?? []);
  if (!DASHES.test(typed)) return findOption(command, `--${typed}`);
  const name = typed.replace(DASHES, '');
  const long = `--${name}`;
  const short = `-${name}`;
  // A prefix may stand for a flag, if it is unambiguous. `--leaderless` is no completion of
  // `--leader`, but its opposite.
  const isLongEnough = name.length >= MIN_PREFIX_LETTERS;
  const [completion, secondCompletion] = flags.filter(
    (flag) => isLongEnough && flag.startsWith(long) && flag !== `${long}less`,
  );
  const synonym = closestName(name, MASTER_SYNONYMS) === null ? null : '--master';
  const intended =
    closestName(long, flags) ?? synonym ?? (secondCompletion === undefined ? completion : null);
  return findOption(command, typed) ?? findOption(command, intended ?? short);
}

/**
 * Removes what scripts and package managers add: whitespace after a flag, such as the CR of a
 * script saved on Windows, and the `--` that pnpm passes on. Throws a `UsageError` if commander
 * would silently parse a flag as the value of the previous flag, or `-output` as `-o utput`.
 */
export function cleanArguments(command: Command, args: readonly string[]): readonly string[] {
  const isPnpm = npmScript() !== null && process.env['npm_config_user_agent']?.startsWith('pnpm');
  const words = args.slice(isPnpm && args[0] === '--' ? 1 : 0);
  for (let index = 0; index < words.length && words[index] !== '--'; index += 1) {
    const flag = words[index]?.trimEnd() ?? '';
    const option = findOption(command, flag);
    if (option !== undefined) words[index] = flag;
    else if (takesValue(findOption(command, flag.slice(0, 2))) && findOption(command, `-${flag}`)) {
      const suggestion = suggestCommand('; try: ', command.name(), words.with(index, `-${flag}`));
      throw new UsageError(`unknown option '${flag}'${suggestion}`);
    }
    if (option === undefined || !takesValue(option)) continue;
    index += 1;
    const value = words[index] ?? '';
    // User data, such as a key of the store, may look like a flag.
    const isUserData = VERBATIM_OPTION.test(option.flags);
    const isFlag = value.startsWith('-')
      ? findOption(command, value)
      : hasOnlyFlags(command, value);
    if (isUserData || !isFlag) continue;
    throw new UsageError(
      `${flag} needs a value, but is followed by the flag ${value}; usage: ${option.flags}`,
    );
  }
  return words;
}

function maxOperands({ registeredArguments }: Command): number {
  return registeredArguments.at(-1)?.variadic
    ? Number.POSITIVE_INFINITY
    : registeredArguments.length;
}

/**
 * Returns the `intended` arguments as a correction, or null if they are invalid too. Drops a `--`
 * in front of flags: `npm run` needs it, and people keep it when they call a program directly.
 */
export function correctionIfValid(
  command: Command,
  why: string,
  intended: readonly string[],
): Correction | null {
  const args = [intended, intended.filter((arg) => arg !== '--')].find((candidate) => {
    const { operands, unknown } = classifyArguments(command, candidate);
    return unknown.length === 0 && operands.length <= maxOperands(command);
  });
  // The correction replaces commander's own suggestion, so remove that from the message.
  return args === undefined ? null : { why: why.replace(/ \(Did you mean.*/, ''), args };
}

/** Sorts arguments into operands, known options with their values, and unknown options. */
export function classifyArguments(command: Command, args: readonly string[]) {
  const groups = { operands: [] as string[], options: [] as string[], unknown: [] as string[] };
  const rest = [...args];
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    const option = findOption(command, word);
    const valueCount = takesValue(option) ? 1 : 0;
    if (word === '--') groups.operands.push(...rest.splice(0));
    else if (option !== undefined) groups.options.push(word, ...rest.splice(0, valueCount));
    else groups[looksLikeFlag(word) ? 'unknown' : 'operands'].push(word);
  }
  return groups;
}
