/**
 * The command table of the key-value store, and the code that parses, validates and applies
 * commands.
 *
 * Everything about a command is derived from its entry in `COMMANDS`. Help and error messages show
 * the command's syntax. Servers refuse the command while a peer's protocol version does not support
 * it. In leaderless mode, the keys and locks in its syntax determine which commands it conflicts
 * with (see `epaxos/interference.ts`).
 *
 * Never reword the error messages here. If a stored log has an invalid command, the error message
 * is that command's answer. Answers are stored in the replicated state, so old and new servers
 * must agree on them. `corrections.ts` adds friendlier explanations, which are not replicated.
 */
import { floorAt, MAX_FIRST_INSTANCE } from '../log/first-instance.ts';
import type { Keys } from './keys.ts';
import {
  INVALID_LOCK_NAME_MESSAGE,
  INVALID_TOKEN_MESSAGE,
  isLockName,
  isToken,
  type Locks,
  validateLockDuration,
} from './locks.ts';
import { entryBytes } from './memory.ts';
import { IMPORT_RELEASE, type Numbering } from './numbering.ts';
import { formatResult, KEY_VERSION_PATTERN } from './results.ts';
import {
  matchSyntax,
  parseSafeInteger,
  type Syntax,
  splitSyntax,
  splitWords,
} from './state-machine.ts';
import { parseTransactionParts, validateTransaction } from './transactions.ts';

/** The state that commands modify. */
export interface KeyValueState {
  readonly keys: Keys;
  readonly locks: Locks;
  readonly numbering: Numbering;
}

/** A command line split into words: the verb, and then its arguments. */
type Words = readonly string[];

/**
 * The syntax, preconditions and effect of one command. Its field names are public, through
 * `COMMANDS`.
 */
interface CommandSpec {
  /**
   * The syntax. A word in capitals is a placeholder, validated by `PLACEHOLDER_VALIDATORS`. A
   * placeholder that ends in KEY is a key, and NAME is a lock. A command must not touch any other
   * key or lock.
   */
  readonly form: Syntax;
  /** Whether the command may end in `if VERSION` or `if-token NAME TOKEN`. */
  readonly isConditional?: true;
  /** For a new command, the first `PROTOCOL_VERSION` of `datagrams.ts` that has it. */
  readonly release?: number;
  /** Whether the command is internal: servers propose it, and clients cannot. */
  readonly isOfServers?: true;
  /** Whether only a program writes the command. The error for an unknown verb does not list it. */
  readonly isUnlisted?: true;
  /**
   * Whether the command changes the number of held locks. The store limits that number, so in
   * leaderless mode all such commands conflict with each other.
   */
  readonly countsLocks?: true;
  /** Returns whether the command is allowed even when the store is full. Default: it is not. */
  readonly needsNoRoom?: (words: Words, state: KeyValueState) => boolean;
  /** Returns why the command cannot be applied to this state, or null if it can. */
  readonly checkPrecondition?: (
    words: Words,
    state: KeyValueState,
    instanceNumber: number,
  ) => string | null;
  /** Applies the command to the state and returns its result: see `results.ts`. */
  readonly execute: (words: Words, state: KeyValueState, instanceNumber: number) => string;
}

const always = () => true;

export const COMMANDS: Readonly<Record<string, CommandSpec>> = {
  set: {
    form: 'set KEY VALUE',
    isConditional: true,
    needsNoRoom: ([, key = '', value = ''], { keys }) => fitsInPlaceOf(value, keys.get(key)?.value),
    execute: ([, key = '', value = ''], { keys }, instanceNumber) =>
      keys.set(key, value, instanceNumber),
  },
  delete: {
    form: 'delete KEY',
    isConditional: true,
    needsNoRoom: always,
    checkPrecondition: ([, key = ''], { keys }) =>
      keys.get(key) === undefined ? formatResult('noKey') : null,
    execute: ([, key = ''], { keys }, instanceNumber) => keys.delete(key, instanceNumber),
  },
  swap: {
    form: 'swap KEY OLD NEW',
    needsNoRoom: ([, , old = '', value = '']) => fitsInPlaceOf(value, old),
    checkPrecondition: ([, key = '', old], { keys }) => {
      const current = keys.get(key);
      if (current === undefined) return formatResult('noKey');
      return current.value === old ? null : formatResult('otherValue');
    },
    execute: ([, key = '', , value = ''], { keys }, instanceNumber) =>
      keys.set(key, value, instanceNumber),
  },
  add: {
    form: 'add KEY N',
    checkPrecondition: ([, key = '', amount = ''], { keys }) => {
      const number = parseSafeInteger(keys.get(key)?.value ?? '0');
      if (number === null) return formatResult('noNumber');
      return Number.isSafeInteger(number + Number(amount)) ? null : formatResult('tooLarge');
    },
    execute: ([, key = '', amount = ''], { keys }, instanceNumber) => {
      const sum = Number(keys.get(key)?.value ?? '0') + Number(amount);
      keys.set(key, `${sum}`, instanceNumber);
      return formatResult('sum', { sum });
    },
  },
  // A transaction: applies all of the given commands, or none.
  all: {
    form: 'all COMMAND…',
    needsNoRoom: ([, ...partTexts], state) =>
      estimateGrowthPerChange(partTexts, state).reduce((sum, bytes) => sum + bytes, 0) <= 0,
    checkPrecondition: ([, ...partTexts], state, instanceNumber) => {
      for (const [index, { line }] of parseValidParts(partTexts).entries()) {
        const why = checkPreconditions(parseStoreCommand(line), state, instanceNumber);
        if (why !== null) return formatResult('part', { part: index + 1, why });
      }
      return null;
    },
    execute: ([, ...partTexts], state, instanceNumber) => {
      for (const { line, isChange } of parseValidParts(partTexts))
        if (isChange) applyCommand(parseChosenCommand(line), state, instanceNumber);
      return formatResult('done');
    },
  },
  lock: {
    form: 'lock NAME OWNER MS',
    countsLocks: true,
    needsNoRoom: always,
    execute: ([, name = '', owner = '', ms], { locks }, instanceNumber) =>
      locks.acquire(name, owner, Number(ms), instanceNumber),
  },
  renew: {
    form: 'renew NAME TOKEN MS',
    needsNoRoom: always,
    checkPrecondition: ([, name = '', token], { locks }, instanceNumber) =>
      locks.checkHeld(name, Number(token), instanceNumber),
    execute: ([, name = '', , ms], { locks }, instanceNumber) =>
      locks.renew(name, Number(ms), instanceNumber),
  },
  unlock: {
    form: 'unlock NAME TOKEN',
    countsLocks: true,
    needsNoRoom: always,
    checkPrecondition: ([, name = '', token], { locks }, instanceNumber) =>
      locks.checkHeld(name, Number(token), instanceNumber),
    execute: ([, name = ''], { locks }) => locks.release(name),
  },
  expire: {
    // SINCE is the instance in which the lock was acquired or last renewed.
    form: 'expire NAME SINCE',
    isOfServers: true,
    countsLocks: true,
    needsNoRoom: always,
    checkPrecondition: ([, name = '', since], { locks }) =>
      locks.checkCanExpire(name, Number(since)),
    execute: ([, name = ''], { locks }) => locks.release(name),
  },
  // The first line of an export: see `numbering.ts`.
  import: {
    form: 'import FLOOR',
    release: IMPORT_RELEASE,
    isUnlisted: true,
    needsNoRoom: always,
    execute: ([, floor], { numbering }, instanceNumber) => {
      numbering.beginImport(Number(floor), instanceNumber);
      return formatResult('done');
    },
  },
  floor: {
    form: 'floor FLOOR',
    isUnlisted: true,
    needsNoRoom: always,
    execute: ([, floor], { numbering }, instanceNumber) => {
      numbering.raise(Number(floor), instanceNumber);
      return formatResult('done');
    },
  },
};

/** Maximum length of a key. Keys are short because people read them, and a reply may list many. */
export const MAX_KEY_LENGTH = 200;

/**
 * The error for `add KEY N` if N is not an integer. In the text, "it" is the command. Like all
 * errors here, this one must not be reworded.
 */
const INVALID_AMOUNT_MESSAGE = 'what it adds must be a whole number';
/** The error for a transaction that does not start with exactly `all` and one space (blank). */
const INVALID_ALL_PREFIX_MESSAGE =
  'all comes first, without a blank or quotes, and one blank follows';

/** Matches `none`, `any`, or a comma-separated list of versions. */
const CONDITION = new RegExp(`^(?:none|any|${KEY_VERSION_PATTERN}(?:,${KEY_VERSION_PATTERN})*)$`);

/** Checks the length of a key in code points, not UTF-16 code units (an emoji takes two units). */
export function isKey(text: string): boolean {
  if (text.length <= MAX_KEY_LENGTH) return text !== '';
  return text.length <= 2 * MAX_KEY_LENGTH && Array.from(text).length <= MAX_KEY_LENGTH;
}

/** Checks the syntax of a version condition: `17`, `17,18.2`, `none` or `any`. */
export function isCondition(text: string): boolean {
  return CONDITION.test(text);
}

/**
 * A validator for each placeholder, which returns an error message or null. Placeholders that are
 * not listed accept any word. Any placeholder that ends in KEY is validated as KEY.
 */
const PLACEHOLDER_VALIDATORS: Readonly<Record<string, (word: string) => string | null>> = {
  KEY: (word) => (isKey(word) ? null : `a key has 1 to ${MAX_KEY_LENGTH} characters`),
  N: (word) => (parseSafeInteger(word) === null ? INVALID_AMOUNT_MESSAGE : null),
  VERSION: (word) => (isCondition(word) ? null : 'a version is a number like 17, or none, or any'),
  NAME: (word) => (isLockName(word) ? null : INVALID_LOCK_NAME_MESSAGE),
  OWNER: (word) => (isLockName(word) ? null : INVALID_LOCK_NAME_MESSAGE),
  TOKEN: (word) => (isToken(word) ? null : INVALID_TOKEN_MESSAGE),
  SINCE: (word) => (isToken(word) ? null : INVALID_TOKEN_MESSAGE),
  MS: validateLockDuration,
  FLOOR: (word) =>
    isToken(word) && Number(word) <= MAX_FIRST_INSTANCE
      ? null
      : `a floor is a whole number from 1 to ${MAX_FIRST_INSTANCE}`,
};

/** The optional suffixes of a conditional command, indexed by their number of words. */
const CONDITION_SUFFIXES: Readonly<Record<number, string>> = {
  2: 'if VERSION',
  3: 'if-token NAME TOKEN',
};

/** The syntax of every command that clients may send, except the unlisted ones. */
const CLIENT_SYNTAXES = Object.values(COMMANDS).flatMap((spec) =>
  spec.isOfServers || spec.isUnlisted ? [] : listSyntaxes(spec),
);

function listSyntaxes({ form, isConditional }: CommandSpec): readonly Syntax[] {
  return isConditional
    ? [form, ...Object.values(CONDITION_SUFFIXES).map((suffix) => `${form} ${suffix}`)]
    : [form];
}

/** A parsed command. */
interface Command {
  /** The command's row in the table `COMMANDS`. */
  readonly row: CommandSpec;
  readonly words: Words;
}

/** A command, or why a line is none. */
export type ParsedCommand = Command | { readonly why: string };

function findSpec(verb = ''): CommandSpec | undefined {
  return Object.hasOwn(COMMANDS, verb) ? COMMANDS[verb] : undefined;
}

/**
 * Parses a line into a command, or returns an error message in `why`. Set `isChosen` for a line
 * from the chain, which may also be an internal command.
 */
export function parseStoreCommand(line: string, isChosen = false): ParsedCommand {
  const named = findSpec(line.slice(0, line.indexOf(' ')));
  const hasOwnSyntax = named?.isUnlisted || (isChosen && named?.isOfServers);
  const syntaxes = hasOwnSyntax ? [named.form] : CLIENT_SYNTAXES;
  const match = matchSyntax(line, syntaxes);
  if ('why' in match) return match;
  const { words } = match;
  const spec = findSpec(words[0]) as CommandSpec;
  const why = validateArguments(spec, words, line);
  return why === null ? { row: spec, words } : { why };
}

export function parseChosenCommand(line: string): ParsedCommand {
  return parseStoreCommand(line, true);
}

/** Returns the number in a valid `import` or `floor` command; 0 for any other line. */
export function parseFloor(line: string): number {
  if (!/^(?:import|floor) /.test(line)) return 0;
  const command = parseStoreCommand(line);
  return 'why' in command ? 0 : Number(command.words[1]);
}

/** Matches the first line of an export. Release 3.0 wrote a `floor` with its clock's number. */
const START_OF_EXPORT = /^(?:import |floor [0-9]{14})/;

/**
 * Raises the floor in the first line of an export to the clock's number, so that two imports of one
 * export get different numbers. Returns any other line as it is.
 */
export function stampImport(line: string, wallNowMs: number): string {
  const floor = START_OF_EXPORT.test(line) ? parseFloor(line) : 0;
  return floor === 0 ? line : `import ${floorAt(wallNowMs, floor)}`;
}

function countWords(syntax: Syntax): number {
  return splitSyntax(syntax).length;
}

/** Validates the arguments of a line that matches this syntax. Returns an error message or null. */
function validateArguments({ form }: CommandSpec, words: Words, line: string): string | null {
  if (words[0] === 'all') {
    // Stored logs record this refusal as a command's result, so it cannot change.
    if (!line.startsWith('all ')) return INVALID_ALL_PREFIX_MESSAGE;
    return validateTransaction(parseTransactionParts(words.slice(1)), (part) =>
      validateCommand(part),
    );
  }
  const suffix = CONDITION_SUFFIXES[words.length - countWords(form)];
  const names = splitSyntax(suffix === undefined ? form : `${form} ${suffix}`);
  for (let index = 1; index < names.length; index += 1) {
    const name = names[index] ?? '';
    const check = PLACEHOLDER_VALIDATORS[name.endsWith('KEY') ? 'KEY' : name];
    const why = check?.(words[index] ?? '') ?? null;
    if (why !== null) return why;
  }
  return null;
}

/** Validates a client's command. Returns an error message or null. */
export function validateCommand(line: string, parsed = parseStoreCommand(line)): string | null {
  // `parsed` may be a command that only servers propose. For a client, that is an error.
  const command = 'row' in parsed && !parsed.row.isOfServers ? parsed : parseStoreCommand(line);
  return 'why' in command ? command.why : null;
}

/** Returns whether this release or an earlier one can have proposed a command. */
export function isKnownCommand(command: ParsedCommand): boolean {
  return !('why' in command) || command.why === INVALID_ALL_PREFIX_MESSAGE;
}

/** Applies a chosen command and returns its result. */
export function applyCommand(
  command: ParsedCommand,
  state: KeyValueState,
  instanceNumber: number,
): string {
  const why = checkPreconditions(command, state, instanceNumber);
  if (why !== null || 'why' in command) return why ?? '';
  const { row, words } = command;
  return row.execute(words, state, instanceNumber);
}

/** Returns the failure result if the command is invalid or a precondition fails; otherwise null. */
function checkPreconditions(
  command: ParsedCommand,
  state: KeyValueState,
  instanceNumber: number,
): string | null {
  if ('why' in command) return command.why;
  const { row, words } = command;
  const suffix = row.isConditional ? words.slice(countWords(row.form)) : [];
  const why = suffix.length === 0 ? null : checkCondition(suffix, words, state, instanceNumber);
  return why ?? row.checkPrecondition?.(words, state, instanceNumber) ?? null;
}

/** Evaluates the `if` or `if-token` suffix. Returns the failure result, or null if it holds. */
function checkCondition(
  [kind, operand = '', token = '']: Words,
  [, key = '']: Words,
  { keys, locks }: KeyValueState,
  instanceNumber: number,
): string | null {
  if (kind === 'if-token') return locks.checkHeld(operand, Number(token), instanceNumber);
  const current = keys.get(key);
  if (current === undefined) return operand === 'none' ? null : formatResult('noKey');
  if (operand === 'any' || operand.split(',').includes(current.version)) return null;
  return formatResult('changed', { version: current.version });
}

/** Returns whether a command is allowed even when the store is full. */
export function isAllowedWhenFull(line: string, state: KeyValueState): boolean {
  const command = parseChosenCommand(line);
  if ('why' in command) return false;
  const { row, words } = command;
  return row.needsNoRoom?.(words, state) === true;
}

/**
 * Estimates the bytes that a command adds to this state. The estimate does not subtract memory that
 * a transaction frees, because an earlier command may free the same memory first. So several
 * commands together add at most the sum of their estimates.
 */
export function estimateGrowth(line: string, command: ParsedCommand, state: KeyValueState): number {
  if ('why' in command) return 0;
  const { row, words } = command;
  // A new value is counted exactly, so that the exported keys of a full store fit another one.
  if (words[0] === 'set') return Math.max(0, growthOfChange(words, state));
  if (words[0] === 'swap') {
    const [, key = '', old = '', value = ''] = words;
    return Math.max(0, entryBytes(key, value) - entryBytes(key, old));
  }
  if (words[0] !== 'all') return row.needsNoRoom?.(words, state) ? 0 : entryBytes(line);
  return estimateGrowthPerChange(words.slice(1), state).reduce(
    (sum, bytes) => sum + Math.max(0, bytes),
    0,
  );
}

/** Returns the bytes that each change of a transaction adds; negative if it frees some. */
function estimateGrowthPerChange(partTexts: Words, state: KeyValueState): readonly number[] {
  const changes = parseValidParts(partTexts).filter(({ isChange }) => isChange);
  return changes.map(({ line }) => growthOfChange(splitWords(line) ?? [], state));
}

/** Returns the bytes that a `set` or a `delete` adds; negative if it frees some. */
function growthOfChange([verb, key = '', value = '']: Words, { keys }: KeyValueState): number {
  const oldBytes = keys.get(key)?.bytes ?? 0;
  return (verb === 'set' ? entryBytes(key, value) : 0) - oldBytes;
}

/** Returns whether `value` takes no more memory than the existing value that it replaces. */
function fitsInPlaceOf(value: string, current: string | undefined): boolean {
  return current !== undefined && entryBytes(value) <= entryBytes(current);
}

/** Returns the first protocol version that supports a command. */
export function requiredRelease(command: ParsedCommand): number {
  return ('row' in command ? command.row.release : undefined) ?? 1;
}

/** Parses the parts of a transaction, skipping invalid ones. */
function parseValidParts(partTexts: Words) {
  return parseTransactionParts(partTexts).filter((part) => part !== null);
}

/** The conflict key shared by all commands that change the number of held locks. */
const LOCK_COUNT_CONFLICT_KEY = 'locks';
/** The conflict key shared by all unknown commands, such as those of other state machines. */
const UNKNOWN_COMMAND_CONFLICT_KEY = 'other';

/**
 * Returns the conflict keys of a command: one string for each key and lock that it touches. In
 * leaderless mode, commands that share a conflict key must be ordered. Stored instances depend on
 * the result, so it must never change.
 */
export function commandConflictKeys(line: string): readonly string[] {
  const words = splitWords(line) ?? [];
  const spec = findSpec(words[0]);
  if (spec === undefined) return [UNKNOWN_COMMAND_CONFLICT_KEY];
  if (words[0] === 'all')
    return parseValidParts(words.slice(1)).flatMap((part) => commandConflictKeys(part.line));
  const conflictKeys = argumentConflictKeys(spec.form, words);
  if (spec.countsLocks) conflictKeys.push(LOCK_COUNT_CONFLICT_KEY);
  // Look for `if-token NAME TOKEN` at the end of every command, even one that takes no condition.
  const [condition, lock] = words.slice(-3);
  if (condition === 'if-token') conflictKeys.push(`lock ${lock}`);
  return conflictKeys;
}

/**
 * Returns the conflict keys for the arguments of a command or query: KEY is a key, and NAME is a
 * lock.
 */
export function argumentConflictKeys(syntax: Syntax, words: Words): string[] {
  return syntax.split(' ').flatMap((name, index) => {
    if (name.endsWith('KEY')) return [`key ${words[index]}`];
    return name === 'NAME' ? [`lock ${words[index]}`] : [];
  });
}
