/**
 * The model of one lock, for the linearizability checker. It is independent of the store's own
 * implementation of locks (`locks.ts`), and shares only parsing functions with the store.
 *
 * Servers, not clients, propose the expiry of a lock, so servers appear in the history too: each
 * proposed expiry is an operation with an unknown outcome. In a valid history, only such an expiry
 * or an `unlock` releases a lock, and fencing tokens never decrease.
 */

import { parseLockHolder, parseLockToken } from '../../store/machine/locks.ts';
import { parseSafeInteger, splitWords } from '../../store/machine/state-machine.ts';
import type { Model, TimedOperation } from './linearizability.ts';

/** An operation on one lock: a command, a query, an expiry, or a write fenced by its token. */
export interface LockOperation extends TimedOperation {
  /** The text of the command or query, such as `unlock job 17`. */
  readonly line: string;
  /** The server's answer; null if the client got none. */
  readonly answer: string | null;
  /** The instance in which it took effect, if the reply named one. */
  readonly instanceNumber?: number;
  /** `find` is the query `lock NAME`. `fenced` is a `set` with an `if-token` condition. */
  readonly verb: 'lock' | 'renew' | 'unlock' | 'expire' | 'find' | 'fenced';
  /** The requested owner of a `lock` command; otherwise empty. */
  readonly owner: string;
  /** The token in the command; for `expire`, an instance number. */
  readonly number: number;
}

/** The state of a lock, as far as the operations so far determine it. */
interface LockState {
  readonly owner: string | null;
  /** The fencing token; null if the client that took the lock got no answer. */
  readonly token: number | null;
  /** The instance of the latest grant or renewal, which an expiry must name; null if unknown. */
  readonly grantInstance: number | null;
  /** An upper bound on the tokens of all earlier holders. */
  readonly maxEarlierToken: number;
}

const FREE: LockState = { owner: null, token: null, grantInstance: null, maxEarlierToken: 0 };

/** Parses a command or query about a lock. Returns null for any other line. */
export function parseLockLine(line: string) {
  const words = splitWords(line) ?? [];
  const [verb = '', name = '', argument = ''] = words;
  const number = parseSafeInteger(argument) ?? 0;
  // The verb and the number of words: `lock 2` is the query `lock NAME`, and `lock 4` is the
  // command `lock NAME OWNER MS`.
  const shape = `${verb} ${words.length}`;
  if (shape === 'lock 2') return { name, verb: 'find', owner: '', number: 0 } as const;
  if (shape === 'lock 4') return { name, verb: 'lock', owner: argument, number: 0 } as const;
  if (shape === 'renew 4') return { name, verb: 'renew', owner: '', number } as const;
  if (shape === 'unlock 3') return { name, verb: 'unlock', owner: '', number } as const;
  if (shape === 'expire 3') return { name, verb: 'expire', owner: '', number } as const;
  // `set KEY VALUE if-token NAME TOKEN`
  if (shape !== 'set 6' || words[3] !== 'if-token') return null;
  const token = parseSafeInteger(words[5] ?? '') ?? 0;
  return { name: words[4] ?? '', verb: 'fenced', owner: '', number: token } as const;
}

/** The model of one lock. */
export const LOCK_MODEL: Model<LockOperation> = {
  initial: JSON.stringify(FREE),

  // A state is a `LockState` as JSON.
  after(stateJson, operation) {
    const state = JSON.parse(stateJson ?? '') as LockState;
    const nextState =
      operation.outcome === 'ok'
        ? applyAnswered(state, operation)
        : applyUnanswered(state, operation);
    return nextState === null ? undefined : JSON.stringify(nextState);
  },

  mayChange({ verb, answer, outcome }) {
    if (verb === 'find' || verb === 'fenced') return false;
    return outcome !== 'ok' || answer === 'ok' || parseLockToken(answer ?? '') !== null;
  },

  // No lock operation is an overwrite: every result depends on the previous state.
  overwrites: () => false,

  nameOf({ line, answer, outcome, instanceNumber }) {
    if (outcome !== 'ok') return line;
    const name = `the answer ${JSON.stringify(answer)} to ${JSON.stringify(line)}`;
    // A new token must be the number of its instance.
    const hasToken = parseLockToken(answer ?? '') !== null && instanceNumber !== undefined;
    return hasToken ? `${name} in instance ${instanceNumber}` : name;
  },

  nameOfState(stateJson) {
    const { owner, token, maxEarlierToken } = JSON.parse(stateJson ?? '') as LockState;
    if (owner === null) return `"not held", after token ${maxEarlierToken}`;
    return `"held by ${owner}, token ${token ?? 'unknown'}"`;
  },
};

/** Returns the state after an answered operation, or null if the answer is impossible. */
function applyAnswered(state: LockState, operation: LockOperation): LockState | null {
  const { verb, owner, number } = operation;
  const answer = operation.answer ?? '';
  const instance = operation.instanceNumber ?? null;
  const holder = parseLockHolder(answer);
  // An answer that names a holder must name the current one. The holder itself gets that answer
  // only to a query, or if it uses its token in the very instance that grants it.
  if (holder !== null) {
    const isTooEarly = verb !== 'lock' && instance === holder.token;
    const mayBeRefused = isTooEarly || !isFromHolder(state, operation);
    return isHeldBy(state, holder) && mayBeRefused ? state : null;
  }
  // The answer names no holder, so the lock must be free. A `lock` command would have taken it.
  if (verb === 'find' || answer === 'the lock is not held') {
    return state.owner === null && verb !== 'lock' ? state : null;
  }
  if (verb === 'fenced') return isHeldWith(state, number) ? state : null;
  if (verb !== 'lock') {
    if (answer !== 'ok' || !isHeldWith(state, number)) return null;
    if (verb === 'renew') return { ...state, token: number, grantInstance: instance };
    return release(state, number);
  }
  const token = parseLockToken(answer);
  if (token === null) return null;
  if (state.owner === null) {
    const isFreshToken = token > state.maxEarlierToken && (instance === null || token === instance);
    return isFreshToken
      ? { owner, token, grantInstance: instance, maxEarlierToken: state.maxEarlierToken }
      : null;
  }
  const isReacquired = state.owner === owner && isHeldWith(state, token);
  return isReacquired ? { ...state, token, grantInstance: instance } : null;
}

/** Returns the state after an operation with an unknown outcome, if it took effect. */
function applyUnanswered(state: LockState, { verb, owner, number }: LockOperation): LockState {
  const isHeld = state.owner !== null;
  if (verb === 'lock' && !isHeld) {
    return { owner, token: null, grantInstance: null, maxEarlierToken: state.maxEarlierToken };
  }
  if (verb === 'lock') return state.owner === owner ? { ...state, grantInstance: null } : state;
  if (verb === 'expire') {
    // An expiry names the instance of the grant that it ends. The other commands name a token.
    const matchesGrant =
      state.grantInstance === null
        ? number > state.maxEarlierToken
        : state.grantInstance === number;
    return isHeld && matchesGrant ? release(state, state.token ?? number) : state;
  }
  if (!isHeldWith(state, number)) return state;
  if (verb === 'renew') return { ...state, grantInstance: null };
  return verb === 'unlock' ? release(state, number) : state;
}

function release(state: LockState, token: number): LockState {
  return { ...FREE, maxEarlierToken: Math.max(state.maxEarlierToken, token) };
}

/**
 * Returns whether the lock may be held with the token `candidate`. If the holder's token is
 * unknown, it may be any token above those of all earlier holders.
 */
function isHeldWith({ owner, token, maxEarlierToken }: LockState, candidate: number): boolean {
  return owner !== null && (token === null ? candidate > maxEarlierToken : token === candidate);
}

function isHeldBy(state: LockState, holder: { readonly owner: string; readonly token: number }) {
  return state.owner === holder.owner && isHeldWith(state, holder.token);
}

/** Returns whether the caller is the holder, and so cannot be told that the lock is taken. */
function isFromHolder({ owner, token }: LockState, operation: LockOperation): boolean {
  if (operation.verb === 'find') return false;
  return operation.verb === 'lock' ? owner === operation.owner : token === operation.number;
}
