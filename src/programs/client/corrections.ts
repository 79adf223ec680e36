/**
 * Suggests a corrected command line after a mistake in the client's two operands: the server and
 * the value, as in `A hello`. The user may give the flag `--any` instead of a server.
 */
import type { Command } from 'commander';
import type { Uid } from '../../composable-paxos.ts';
import { describeError, UsageError } from '../../io/cli/failure.ts';
import { suggestCommand } from '../../io/cli/invocation.ts';
import {
  type Correction,
  classifyArguments,
  findOption,
  fixFlagSpelling,
} from '../../io/cli/typos.ts';
import { normalizeUid, parseServerName } from '../../io/cluster.ts';
import { loadCluster } from '../../io/cluster-file.ts';
import { UID } from '../../validation/shapes.ts';

/** Flags that make a complete request without a further argument, as in `A --status`. */
const STANDALONE_FLAGS = ['--status', '--watch', '--members', '--read'];
/** Flags with which the client takes neither a value nor a query to a key-value store. */
const NO_VALUE_FLAGS =
  '--status --watch --members --transfer --add --remove --replace --on-change'.split(' ');
/** Flags that make no sense after a value. Without dashes, they are words of that value. */
const NEVER_AFTER_VALUE = [...NO_VALUE_FLAGS, ...'--hold --for --force --any --version'.split(' ')];

/** The client takes a server and a value. */
const MAX_OPERANDS = 2;

const isServer = (word: string) => UID.test(normalizeUid(word));

/**
 * Suggests a fix for a value that lacks its quotes, or that starts with a dash. `respelledArgs` is
 * `typedArgs` with its misspelled flags corrected. Returns null if the value is not the problem.
 */
export function suggestValueCorrection(
  command: Command,
  typedArgs: readonly string[],
  respelledArgs: readonly string[],
): Correction | null {
  // In `A hello wait` the last word is probably `--wait` without its dashes. In `A do not wait
  // here` it is part of the value, as is `for` in `A waiting for you`.
  const respelled = classifyArguments(command, respelledArgs);
  const isWordOfValue = (flag: string) =>
    NEVER_AFTER_VALUE.includes(flag) && typedArgs.includes(flag.slice(2));
  const useRespelled =
    respelled.operands.length <= MAX_OPERANDS && !respelled.options.some(isWordOfValue);
  const classified = useRespelled ? respelled : classifyArguments(command, typedArgs);
  const { operands, unknown } = classified;
  const isFlag = (word: string) => findOption(command, word) !== undefined;
  const hasServer = isServer(operands[0] ?? '') && !classified.options.includes('--any');
  let serverArgs: readonly string[] = [];
  if (hasServer) serverArgs = operands.slice(0, 1);
  else if (!classified.options.includes('--any')) serverArgs = ['--any'];
  const valueWords = operands.slice(hasServer ? 1 : 0);
  // The user typed `A -5`: the only unknown option may be the value.
  if (unknown.length === 1 && valueWords.length === 0 && hasServer) {
    if (classified.options.some((flag) => NO_VALUE_FLAGS.includes(flag) || flag === '--read'))
      return null;
    const why = `unknown option '${unknown[0]}' (see --help); if it is the value, put it after --`;
    return { why, args: [...serverArgs, ...classified.options, '--', ...unknown] };
  }
  const [first = '', ...others] = valueWords;
  if (unknown.length > 0 || operands.length <= MAX_OPERANDS || isFlag(first)) return null;
  // The user typed `A -- -5 --wait`, with a flag after the `--`.
  if (first.startsWith('-') && isFlag(others[0] ?? '')) {
    const why = 'too many arguments: flags go before --, and only the value after it';
    return { why, args: [...serverArgs, ...classified.options, ...others, '--', first] };
  }
  if (others.some(isFlag) || classified.options.some((flag) => NO_VALUE_FLAGS.includes(flag)))
    return null;
  // In `A set "my key" 1` the shell has removed quotes that the command needs.
  if (!valueWords.every((word) => /^\S+$/.test(word))) return null;
  // The user typed `A two words`, without the quotes.
  const args = [...serverArgs, ...withValue(valueWords.join(' '), classified.options)];
  return { why: 'a value of several words needs quotes', args };
}

/** Puts the value before the options, or after `--` if it would be taken for a flag. */
function withValue(value: string, options: readonly string[]): string[] {
  return /^-./.test(value) ? [...options, '--', value] : [value, ...options];
}

/**
 * Returns the server that the first operand names. If the operand is no server name, throws a
 * `UsageError` with the command that was probably meant.
 */
export function parseServerOperand(
  command: Command,
  args: readonly string[],
  [first = '', second]: readonly string[],
): Uid {
  try {
    return parseServerName(first);
  } catch (error) {
    // In `delete "my key"` the shell has removed quotes that the command needs.
    const hasLostQuotes = /\s/.test(second ?? '') && !STANDALONE_FLAGS.includes(`--${first}`);
    if (args.includes('--') || hasLostQuotes)
      throw new UsageError(`${describeError(error)}; see --help`);
    const [server = 'A'] = loadCluster(command.opts()['cluster']).keys();
    const { options } = classifyArguments(command, fixFlagSpelling(command, args));
    const takesNoValue = options.some((flag) => NO_VALUE_FLAGS.includes(flag));
    const suggestedOperands = takesNoValue
      ? [server]
      : guessOperands(command, server, first, second);
    const [uid = server, value] = suggestedOperands;
    const advice = value?.startsWith(first)
      ? '; to send it as a value, name a server first' +
        suggestCommand(': ', command.name(), [uid, ...withValue(value, options)])
      : suggestCommand('; try: ', command.name(), [...suggestedOperands, ...options]);
    throw new UsageError(describeError(error) + advice);
  }
}

/**
 * Guesses the intended operands after one of three mistakes: a missing server (`hello`), swapped
 * operands (`hello A`), or a flag without its dashes (`status`).
 */
function guessOperands(command: Command, server: Uid, first: string, second?: string): string[] {
  const flag = findOption(command, `--${first}`)?.long ?? '';
  if (flag === '--help') return [flag];
  const isStandaloneFlag = STANDALONE_FLAGS.includes(flag);
  const word = isStandaloneFlag ? flag : first;
  if (second === undefined) return [server, word];
  if (isServer(second)) return [second, word];
  return isStandaloneFlag ? [server, word, second] : [server, `${first} ${second}`];
}
