/**
 * A linearizability checker for the key-value store.
 *
 * Commands for one key do not affect other keys. So the whole history is linearizable if each key
 * has a linearizable history ("locality": Herlihy and Wing, 1990). Each key is therefore checked
 * separately. A key that is only set and read goes to the faster register checker. All other keys
 * are checked against a small model in this file, which shares only parsing functions with the
 * store. Locks have their own model, in `lock-history.ts`.
 */

import { parseSafeInteger, splitWords } from '../../store/machine/state-machine.ts';
import { isRecord } from '../../validation/shapes.ts';
import {
  budgetFor,
  type Checkpoint,
  findContradictionWith,
  type HistorySource,
  type Model,
  type TimedOperation,
  UndecidedError,
  validateOperationTimes,
} from './linearizability.ts';
import { LOCK_MODEL, type LockOperation, parseLockLine } from './lock-history.ts';
import { findRegisterContradiction, type Operation } from './register-history.ts';
import type { SearchBudget } from './search-budget.ts';

/** A client's operation on the key-value store. A history file has one JSON object for each. */
export interface StoreOperation extends TimedOperation {
  /** The text of a command or a query about one key, like `set color blue`. */
  readonly line: string;
  /** The answer; null if there was none, or if it was empty. */
  readonly answer: string | null;
  /** The instance in which it took effect, if known. */
  readonly instanceNumber?: number;
}

/** Returns whether `line` is a command or query about one key or one lock. */
export function isSingleKeyLine(line: string): boolean {
  return parseKeyLine(line) !== null || parseLockLine(line) !== null;
}

/** Names the key or lock that a line is about, as in `key "color"`. Returns null if it has none. */
export function nameObjectOf(line: string): string | null {
  const lockLine = parseLockLine(line);
  if (lockLine !== null) return `lock ${JSON.stringify(lockLine.name)}`;
  const keyLine = parseKeyLine(line);
  return keyLine === null ? null : `key ${JSON.stringify(keyLine.key)}`;
}

/** Validates a parsed store operation. Returns the problem, or null. */
export function validateStoreOperation(value: unknown): string | null {
  if (!isRecord(value)) return 'it is not an object';
  const { client, line, answer } = value;
  if (typeof client !== 'string') return '"client" must be a string';
  if (typeof line !== 'string' || !isSingleKeyLine(line)) {
    return '"line" must be a get, set, delete, swap or add of one key, or a lock operation';
  }
  if (typeof answer !== 'string' && answer !== null) return '"answer" must be a string or null';
  return validateOperationTimes(value);
}

/**
 * Checks the history of a store that was empty at first. Returns null, or one sentence about
 * answers that contradict each other. Throws `UndecidedError` if it finds none, but a key or lock
 * has too many possible orders to search. Each gets a budget of its own.
 */
export function findStoreContradiction(
  history: readonly StoreOperation[],
  source: HistorySource = 'file',
): string | null {
  const byObject = new Map<string, StoreOperation[]>();
  for (const operation of history) {
    const object = nameObjectOf(operation.line);
    if (object === null) {
      throw new Error(
        `cannot check ${JSON.stringify(operation.line)} for linearizability: ` +
          'expected an operation on a single key or lock',
      );
    }
    const operations = byObject.get(object) ?? [];
    operations.push(operation);
    byObject.set(object, operations);
  }
  // An undecided key or lock must not hide another's contradiction.
  const undecided: string[] = [];
  for (const [object, operations] of byObject) {
    try {
      const contradiction = findObjectContradiction(object, operations, source, budgetFor(source));
      if (contradiction !== null) return contradiction;
    } catch (error) {
      if (!(error instanceof UndecidedError)) throw error;
      undecided.push(object);
    }
  }
  if (undecided.length > 0) throw new UndecidedError(undecided);
  return null;
}

/**
 * Like `findStoreContradiction`, for the history of one key or lock, which `nameObjectOf` calls
 * `object`. For `checkpoints`, see `findContradictionWith`.
 */
export function findObjectContradiction(
  object: string,
  history: readonly StoreOperation[],
  source: HistorySource,
  budget: SearchBudget,
  checkpoints: Checkpoint[] = [],
): string | null {
  const ofLock = history.map(toLockOperation).filter((operation) => operation !== null);
  const ofKey = history.map(toKeyOperation).filter((operation) => operation !== null);
  const contradiction =
    ofLock.length > 0
      ? findContradictionWith(LOCK_MODEL, ofLock, source, budget, checkpoints)
      : findKeyContradiction(ofKey, source, budget, checkpoints);
  return contradiction === null ? null : `for ${object}, ${contradiction}`;
}

function toLockOperation(operation: StoreOperation): LockOperation | null {
  const lockLine = parseLockLine(operation.line);
  if (lockLine === null) return null;
  const { name, ...parts } = lockLine;
  return withFields(operation, parts);
}

function toKeyOperation(operation: StoreOperation): KeyOperation | null {
  const keyLine = parseKeyLine(operation.line);
  if (keyLine === null) return null;
  const { key, ...parts } = keyLine;
  // The answer to a `get` is a user's value, which may look like any result.
  const answer = parts.verb === 'get' ? operation.answer : withoutVersion(operation.answer);
  return withFields(operation, { answer, ...parts });
}

/** Copies an operation, and adds fields. A copy by spread syntax takes several times the memory. */
function withFields<Base extends object, Fields>(operation: Base, fields: Fields): Base & Fields {
  return Object.assign({}, operation, fields);
}

/** Reduces a success that reports the key's new version (`ok, as 17.2`) to `ok`. */
function withoutVersion(answer: string | null): string | null {
  return answer?.startsWith('ok, as ') === true ? 'ok' : answer;
}

/** A store operation with its parsed verb and the arguments after the key. */
interface KeyOperation extends StoreOperation {
  readonly verb: string;
  readonly firstArg: string;
  readonly secondArg: string;
}

function findKeyContradiction(
  history: readonly KeyOperation[],
  source: HistorySource,
  budget: SearchBudget,
  checkpoints: Checkpoint[],
): string | null {
  const asRegister = history.map(toRegisterOperation);
  const isRegister = asRegister.every((operation) => operation !== null);
  return isRegister
    ? findRegisterContradiction(budget, asRegister, source)
    : findContradictionWith(KEY_MODEL, history, source, budget, checkpoints);
}

/** Converts an operation to a register read or write. Returns null if it is neither. */
function toRegisterOperation(operation: KeyOperation): Operation | null {
  const { verb, firstArg, answer, client, call, outcome } = operation;
  const isWrite = verb === 'set' && (outcome !== 'ok' || answer === 'ok');
  if (!isWrite && verb !== 'get') return null;
  const op = isWrite ? 'write' : 'read';
  return {
    client,
    call,
    return: operation.return,
    outcome,
    op,
    value: isWrite ? firstArg : answer,
  };
}

/**
 * The sequential specification of one key. Its state is the key's value, or null if it is unset.
 */
const KEY_MODEL: Model<KeyOperation> = {
  initial: null,

  after(value, operation) {
    const expected = applyCommand(value, operation);
    const { answer, outcome } = operation;
    return outcome === 'ok' && expected.answer !== answer ? undefined : expected.value;
  },

  // A successful `add` answers with the sum, and the other writes answer `ok`.
  mayChange({ verb, answer, outcome }) {
    if (verb === 'get') return false;
    return outcome !== 'ok' || answer === 'ok' || parseSafeInteger(answer ?? '') !== null;
  },

  // An answered `delete` is no overwrite, because its answer reveals whether the key existed.
  overwrites({ verb, outcome }) {
    return verb === 'set' || (verb === 'delete' && outcome !== 'ok');
  },

  // Additions commute, so those that lead to a number have an order in which each goes towards it.
  worthTrying(value, goals) {
    const signs = new Set(goals.flatMap((goal) => signsTowards(goal, value)));
    return ({ verb, firstArg }) => {
      const amount = Number(firstArg);
      return (
        verb !== 'add' || signs.has(Math.sign(amount)) || Math.abs(amount) > MAX_REORDERED.amount
      );
    };
  },

  nameOf({ line, answer, outcome }) {
    const isAnswered = outcome === 'ok';
    return isAnswered ? `the answer ${JSON.stringify(answer)} to ${JSON.stringify(line)}` : line;
  },

  nameOfState: (value) => (value === null ? 'nothing' : JSON.stringify(value)),
};

/** Beyond these, additions in another order could overflow. */
const MAX_REORDERED = { amount: 2 ** 32, number: 2 ** 52 };
const ALL_SIGNS = [-1, 0, 1];

/** Returns the signs of the additions that bring `value` closer to one that `goal` needs. */
function signsTowards(goal: KeyOperation, value: string | null): readonly number[] {
  const needed = valueNeededBy(goal);
  if (needed === undefined) return KEY_MODEL.after(value, goal) === undefined ? ALL_SIGNS : [];
  const from = parseSafeInteger(value ?? '0');
  const to = parseSafeInteger(needed ?? '');
  if (from === null || to === null || value === needed) return [];
  const isNearOverflow = Math.max(Math.abs(from), Math.abs(to)) > MAX_REORDERED.number;
  // An unset key counts as 0, but only an addition makes it "0".
  return isNearOverflow || from === to ? ALL_SIGNS : [Math.sign(to - from)];
}

/** Returns the only value on which an operation succeeds; undefined if there is no single one. */
function valueNeededBy({
  verb,
  firstArg,
  answer,
  outcome,
}: KeyOperation): string | null | undefined {
  if (verb === 'swap' && (outcome !== 'ok' || answer === 'ok')) return firstArg;
  if (outcome !== 'ok') return undefined;
  if (verb === 'get') return answer;
  const sum = verb === 'add' ? parseSafeInteger(answer ?? '') : null;
  return sum === null ? undefined : `${sum - Number(firstArg)}`;
}

/** The store's answers to commands that fail. The texts must equal those of the real store. */
const NO_SUCH_KEY = 'there is no such key';
const VALUE_MISMATCH = 'it is something else by now';
const NOT_AN_INTEGER = 'what it holds is no whole number';
const SUM_TOO_LARGE = 'the sum would be too large';

/** Applies a command to a key's value. Returns the new value and the correct answer. */
function applyCommand(
  value: string | null,
  { verb, firstArg, secondArg }: KeyOperation,
): { readonly value: string | null; readonly answer: string | null } {
  if (verb === 'get') return { value, answer: value };
  if (verb === 'set') return { value: firstArg, answer: 'ok' };
  if (verb === 'add') return applyAdd(value, firstArg);
  if (value === null) return { value, answer: NO_SUCH_KEY };
  if (verb === 'delete') return { value: null, answer: 'ok' };
  // `swap KEY EXPECTED NEW` is a compare-and-swap. It fails if the value is not the expected one.
  if (value === firstArg) return { value: secondArg, answer: 'ok' };
  return { value, answer: VALUE_MISMATCH };
}

function applyAdd(value: string | null, amount: string) {
  const number = parseSafeInteger(value ?? '0');
  if (number === null) return { value, answer: NOT_AN_INTEGER };
  const sum = number + Number(amount);
  if (!Number.isSafeInteger(sum)) return { value, answer: SUM_TOO_LARGE };
  return { value: `${sum}`, answer: `${sum}` };
}

/** The number of words in a command, including its verb. */
const WORD_COUNTS: ReadonlyMap<string, number> = new Map([
  ['get', 2],
  ['set', 3],
  ['delete', 2],
  ['swap', 4],
  ['add', 3],
]);

/** Parses a command or query about one key. Returns null for any other line. */
function parseKeyLine(line: string) {
  const words = splitWords(line) ?? [];
  const [verb = '', key = '', firstArg = '', secondArg = ''] = words;
  if (WORD_COUNTS.get(verb) !== words.length) return null;
  const hasInvalidAmount = verb === 'add' && parseSafeInteger(firstArg) === null;
  return hasInvalidAmount ? null : { verb, key, firstArg, secondArg };
}
