/**
 * Refuses the mistyped flags that commander would accept as data. The program would then write such
 * a flag as a value, or create a file of that name. Commander reports all other mistyped flags.
 */
import type { Command, Option } from 'commander';
import { VERBATIM_OPTION } from './argument-values.ts';
import { UsageError } from './failure.ts';

/** Matches a flag's name after hyphens, or after the dashes that word processors turn them into. */
const FLAG = /^\p{Dash}+(\p{L}[^=]*)/u;

/** Returns the option that `flag` names exactly, like `-v`, `--verbose` or `--help`. */
export function findOption(command: Command, flag: string): Option | undefined {
  const options = command.createHelp().visibleOptions(command);
  return options.find(({ short, long }) => flag === short || flag === long);
}

/** Splits a text at spaces, and at the invisible characters that come with pasted text. */
function wordsOf(text: string): string[] {
  return text.match(/[^\s\p{Cf}]+/gu) ?? [];
}

/** Whether every word of a text has the form of a flag, like `—read` or `—raed`, but not `-5`. */
export function looksLikeFlags(text: string): boolean {
  const words = wordsOf(text);
  return words.length > 0 && words.every((word) => FLAG.test(word));
}

/** Whether every word of a text is a flag of the command, whatever its dashes and case. */
export function hasOnlyFlags(command: Command, text: string): boolean {
  const isKnown = (word: string) => {
    const [, name = ''] = FLAG.exec(word) ?? [];
    const long = `--${name.toLowerCase().replace(/\p{Dash}/gu, '-')}`;
    return findOption(command, long) ?? findOption(command, `-${name}`);
  };
  return looksLikeFlags(text) && wordsOf(text).every(isKnown);
}

/**
 * Returns the arguments without whitespace after a flag, such as the CR of a script saved on
 * Windows. Throws a `UsageError` if commander would take a flag for the value of the previous flag,
 * or `-output` for `-o utput`.
 */
export function checkFlags(command: Command, args: readonly string[]): readonly string[] {
  const words = [...args];
  for (let index = 0; index < words.length && words[index] !== '--'; index += 1) {
    const flag = words[index]?.trimEnd() ?? '';
    const option = findOption(command, flag);
    if (option === undefined) {
      // In commander, `required` means that the option takes a value.
      if (findOption(command, flag.slice(0, 2))?.required && findOption(command, `-${flag}`)) {
        throw new UsageError(`unknown option '${flag}': write -${flag}`);
      }
      continue;
    }
    words[index] = flag;
    if (!option.required) continue;
    index += 1;
    const value = words[index] ?? '';
    const isFlag = value.startsWith('-')
      ? findOption(command, value)
      : hasOnlyFlags(command, value);
    // User data, such as a key of the store, may look like a flag.
    if (!isFlag || VERBATIM_OPTION.test(option.flags)) continue;
    throw new UsageError(
      `${flag} needs a value, but is followed by the flag ${value}; usage: ${option.flags}`,
    );
  }
  return words;
}

/**
 * Throws a `UsageError` if an operand before `--` looks like a flag, as `—read` does. Call it after
 * `command` has parsed `args`.
 */
export function checkOperands(command: Command, args: readonly string[]): void {
  const beforeSeparator = args.includes('--') ? args.slice(0, args.indexOf('--')) : args;
  const typo = beforeSeparator.find((arg) => command.args.includes(arg) && looksLikeFlags(arg));
  if (typo === undefined) return;
  throw new UsageError(
    `unknown option '${typo}': a flag begins with two plain hyphens, like --help; ` +
      'if this is not a flag, put it last, after --',
  );
}
