/**
 * Locks of clients: one at a time may do something, and the others wait.
 *
 * A client that has a lock may die with it, so a lock is a *lease*: it is held for a time, and the
 * holder renews it. When the time is over it ends. But no clock may decide that here: all servers
 * must do the same, and no two clocks say the same. So the end of a lock is a command
 * in the chain like everything else. `lock-expiry.ts` proposes it.
 *
 * A holder that was paused for a minute does not know that its time is over, and continues. So a
 * lock has a *token*: the number of the instance in which it was taken, which grows from holder to
 * holder. The holder sends its token along with every request, and the receiver refuses an older
 * one than it has seen. `set KEY VALUE if-token NAME TOKEN` does so here. Without tokens a lock is
 * only a hint.
 */
import { compactCopy } from './memory.ts';
import { result, resultIn } from './results.ts';
import { entriesFrom, sizeOf, type Tree, valueIn, withKey, withoutKey } from './sorted-map.ts';
import { type Lock, type PairsDigest, wholeNumberOf, wordsOf } from './state-machine.ts';

/** Names of locks and owners. Answers and environment variables contain them. */
const NAME = /^[!#-~]{1,64}$/;
export const WHY_NO_NAME =
  'the name of a lock, or an owner, has 1 to 64 printable ASCII characters';
/** A shorter time would be over before the holder gets its answer. */
export const LEAST_LOCK_MS = 100;
/** The longest time that other clients wait for a holder that has died. */
export const MOST_LOCK_MS = 86_400_000;
/** Maximum number of locks, because every server has a timer for each. */
export const MOST_LOCKS = 1_000;

/** The answer if a command needs a lock that no client holds. */
export const NOT_HELD = result('notHeld');

/** The locks of one state machine, and what each command does to them. */
export class Locks {
  #held: Tree<Lock> = null;
  readonly #digest: PairsDigest;

  /** `digest` is that of the state machine, which includes the locks. */
  constructor(digest: PairsDigest) {
    this.#digest = digest;
  }

  /** All locks that are held now, by their names. The tree itself never changes. */
  get held(): Tree<Lock> {
    return this.#held;
  }

  /**
   * Gives the lock to this owner, for `forMs` from when the owner sent the command. One that holds
   * it already gets the same token again.
   */
  take(name: string, owner: string, forMs: number, instanceNumber: number): string {
    const held = valueIn(this.#held, name);
    if (held !== undefined && held.owner !== owner) return heldBy(held);
    if (held === undefined && sizeOf(this.#held) >= MOST_LOCKS) {
      return result('manyLocks', { count: MOST_LOCKS });
    }
    const token = held?.token ?? instanceNumber;
    this.#replace(name, { owner: compactCopy(owner), token, since: instanceNumber, forMs });
    return result('token', { token });
  }

  /** Starts its time again, for the same owner. */
  renew(name: string, forMs: number, instanceNumber: number): string {
    const held = valueIn(this.#held, name);
    if (held === undefined) return NOT_HELD;
    this.#replace(name, { ...held, since: instanceNumber, forMs });
    return result('done');
  }

  end(name: string): string {
    this.#drop(name);
    return result('done');
  }

  /**
   * Why this token does not hold the lock; null if it does. In the instance that takes a lock, no
   * client can know the token yet, so a guessed one does not count. Otherwise that instance could
   * release the lock and take it again with the same token.
   */
  whyNotHeld(name: string, token: number, instanceNumber: number): string | null {
    const held = valueIn(this.#held, name);
    if (held === undefined) return NOT_HELD;
    return held.token === token && token < instanceNumber ? null : heldBy(held);
  }

  /** Why the end of a lock since then is not due: it may have been renewed or taken meanwhile. */
  whyNotOver(name: string, since: number): string | null {
    const held = valueIn(this.#held, name);
    if (held === undefined) return NOT_HELD;
    return held.since === since ? null : result('renewed');
  }

  /** The holder, in words; null if there is none. */
  find(name: string): string | null {
    const held = valueIn(this.#held, name);
    if (held === undefined) return null;
    const { owner, token, forMs: ms, since } = held;
    return result('heldFor', { owner, token, ms, since });
  }

  /** The present locks, in pieces. They describe the same state even if they are read later. */
  snapshot(): Iterable<LockPiece> {
    return piecesOf(this.#held);
  }

  /** Adds a lock from a snapshot. Throws, and changes nothing, if the lock is here already. */
  restore({ lock, ...held }: LockPiece): void {
    if (valueIn(this.#held, lock) !== undefined) throw new Error('it holds a lock twice');
    this.#put(lock, held);
  }

  #replace(name: string, lock: Lock): void {
    this.#drop(name);
    this.#put(compactCopy(name), lock);
  }

  #put(name: string, lock: Lock): void {
    this.#held = withKey(this.#held, name, lock);
    this.#digest.add(name, textOf(lock));
  }

  #drop(name: string): void {
    const held = valueIn(this.#held, name);
    if (held !== undefined) this.#digest.remove(name, textOf(held));
    this.#held = withoutKey(this.#held, name);
  }
}

/** What is wrong with the words of a lock command, in one sentence; null if nothing. */
export function whyNoLockCommand(words: readonly string[]): string | null {
  const [verb, name = '', second = '', ms = ''] = words;
  if (!isLockName(name) || (verb === 'lock' && !isLockName(second))) return WHY_NO_NAME;
  if (verb !== 'lock' && !isToken(second)) return WHY_NO_TOKEN;
  return verb === 'unlock' ? null : whyNoDuration(ms);
}

export function whyNoDuration(word: string): string | null {
  const ms = wholeNumberOf(word) ?? 0;
  if (ms >= LEAST_LOCK_MS && ms <= MOST_LOCK_MS) return null;
  return `a lock is held for ${LEAST_LOCK_MS} to ${MOST_LOCK_MS} ms`;
}

export const WHY_NO_TOKEN = 'a token is the number that the answer to lock has told, like 17';

/** Why these cannot be a lock and its token, in one sentence; null if they can. */
export function whyNoFence(name: string, token: string): string | null {
  if (!isLockName(name)) return WHY_NO_NAME;
  return isToken(token) ? null : WHY_NO_TOKEN;
}

/** Whether this can be the name of a lock, or of an owner. */
export function isLockName(word: string): boolean {
  return NAME.test(word);
}

export function isToken(word: string): boolean {
  return (wholeNumberOf(word) ?? 0) >= 1;
}

/** The token in an answer to `lock`; null if another client holds the lock. */
export function tokenIn(answer: string): number | null {
  const found = resultIn(answer);
  return found?.code === 'token' ? Number(found.data.token) : null;
}

/** The holder in an answer to a command or a query; null if there is none. */
export function holderIn(answer: string): Pick<Lock, 'owner' | 'token'> | null {
  const { code, data = {} } = resultIn(answer) ?? {};
  if (code !== 'held' && code !== 'heldFor') return null;
  return { owner: data.owner ?? '', token: Number(data.token) };
}

/** The lock in the answer to a query; null if there is none. */
export function heldIn(found: string): Lock | null {
  const holder = holderIn(found);
  const { ms, since } = resultIn(found)?.data ?? {};
  return holder === null || ms === undefined
    ? null
    : { ...holder, forMs: Number(ms), since: Number(since) };
}

/** The end of the lock `name`, which was taken or renewed in instance `since`. */
export interface Expiry {
  readonly name: string;
  readonly since: number;
}

/** The command that ends this lock. */
export function expiryLine({ name, since }: Expiry): string {
  return `expire ${name} ${since}`;
}

/** The end of a lock that such a line describes; null for other lines. */
export function expiryIn(line: string): Expiry | null {
  if (!line.startsWith('expire ')) return null;
  const [, name = '', since = '', ...others] = wordsOf(line) ?? [];
  if (others.length > 0 || !isLockName(name) || !isToken(since)) return null;
  return { name, since: Number(since) };
}

function heldBy({ owner, token }: Lock): string {
  return result('held', { owner, token });
}

/** A lock in a snapshot. */
export type LockPiece = Lock & { readonly lock: string };

function* piecesOf(held: Tree<Lock>): Generator<LockPiece> {
  for (const [lock, is] of entriesFrom(held)) yield { lock, ...is };
}

/** Whether this piece of a snapshot is a lock. */
export function isLockPiece(piece: unknown): piece is LockPiece {
  if (typeof piece !== 'object' || piece === null || !('lock' in piece)) return false;
  const { lock, owner, token, since, forMs, ...others } = piece as Record<keyof LockPiece, unknown>;
  const isNamed = [lock, owner].every((name) => typeof name === 'string' && isLockName(name));
  const isCounted = [token, since, forMs].every((it) => Number.isSafeInteger(it) && Number(it) > 0);
  return isNamed && isCounted && Object.keys(others).length === 0;
}

/** The text for the digest. It differs from that of every key, which begins with a version. */
function textOf({ owner, token, since, forMs }: Lock): string {
  return `lock ${owner} ${token} ${since} ${forMs}`;
}
