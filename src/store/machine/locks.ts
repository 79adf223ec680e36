/**
 * Distributed locks for clients: leases with fencing tokens.
 *
 * A client may crash while it holds a lock, so a lock is a *lease*: it is granted for a limited
 * time, and the holder renews it. The state machine cannot read a clock, because all servers must
 * reach the same state and their clocks differ. So expiry is a command in the chain like any other.
 * `lock-expiry.ts` proposes that command.
 *
 * A holder that was paused for a minute does not know that its lease has expired, and carries on.
 * So each lock has a *fencing token*: the number of the instance in which it was acquired, which
 * increases from holder to holder. The holder sends the token with every request, and the receiver
 * rejects a token older than one it has seen. In this store, `set KEY VALUE if-token NAME TOKEN`
 * makes that check. Without tokens, a lock is only advisory.
 */
import { detachString } from './memory.ts';
import type { Numbering } from './numbering.ts';
import { formatResult, parseResult } from './results.ts';
import { entriesFrom, getValue, sizeOf, type Tree, withKey, withoutKey } from './sorted-map.ts';
import {
  type IncrementalDigest,
  type Lock,
  parseSafeInteger,
  splitWords,
} from './state-machine.ts';

/**
 * Matches a valid lock or owner name: visible ASCII except the double quote. Names are restricted
 * because they appear in answers and environment variables.
 */
const NAME_PATTERN = /^[!#-~]{1,64}$/;
/**
 * Do not reword: servers may store this text in the replicated state, as the answer to a command,
 * so all software versions must agree on it.
 */
export const INVALID_LOCK_NAME_MESSAGE =
  'the name of a lock, or an owner, has 1 to 64 printable ASCII characters';
/** The minimum lock duration. A shorter lock would expire before its holder gets the answer. */
export const MIN_LOCK_MS = 100;
/** The maximum lock duration, which limits how long others wait for a crashed holder. */
export const MAX_LOCK_MS = 86_400_000;
/** The maximum number of locks held at once. Every server tracks a deadline for each. */
export const MAX_LOCKS = 1_000;

/** The answer if a command needs a lock that no client holds. */
export const NOT_HELD = formatResult('notHeld');

/**
 * The locks of one state machine. A method that executes a command returns the answer for the
 * client, such as `ok`.
 */
export class Locks {
  #held: Tree<Lock> = null;
  readonly #digest: IncrementalDigest;
  readonly #numbering: Numbering;

  /** `digest` covers the whole store. This class updates it whenever a lock changes. */
  constructor(digest: IncrementalDigest, numbering: Numbering) {
    this.#digest = digest;
    this.#numbering = numbering;
  }

  /** The locks that are currently held, by name. The tree is immutable. */
  get held(): Tree<Lock> {
    return this.#held;
  }

  /**
   * Acquires the lock for `owner`, until at least `forMs` after the owner sent the command. An
   * owner that already holds the lock gets the same token again.
   */
  acquire(name: string, owner: string, forMs: number, instanceNumber: number): string {
    const lock = getValue(this.#held, name);
    if (lock !== undefined && lock.owner !== owner) return heldBy(lock);
    if (lock === undefined && sizeOf(this.#held) >= MAX_LOCKS) {
      return formatResult('manyLocks', { count: MAX_LOCKS });
    }
    const token = lock?.token ?? this.#numbering.numberOf(instanceNumber);
    // `owner` is a substring of the command. A copy does not keep the whole command in memory.
    const ownerCopy = detachString(owner);
    this.#replace(name, { owner: ownerCopy, token, since: instanceNumber, forMs });
    return formatResult('token', { token });
  }

  /** Restarts the duration of a lock, keeping its owner and token. */
  renew(name: string, forMs: number, instanceNumber: number): string {
    const lock = getValue(this.#held, name);
    if (lock === undefined) return NOT_HELD;
    this.#replace(name, { ...lock, since: instanceNumber, forMs });
    return formatResult('done');
  }

  /** Releases a lock, after an `unlock` or `expire` command. */
  release(name: string): string {
    this.#remove(name);
    return formatResult('done');
  }

  /**
   * Returns null if the lock is held with this token, and otherwise the failure result. A token is
   * valid only after the instance that acquired the lock, because no client can know it earlier.
   * Without this rule, several commands in one instance could release the lock and acquire it
   * again, which would give two holders the same token.
   */
  checkHeld(name: string, token: number, instanceNumber: number): string | null {
    const lock = getValue(this.#held, name);
    if (lock === undefined) return NOT_HELD;
    const isKnown = token < this.#numbering.numberOf(instanceNumber);
    return lock.token === token && isKnown ? null : heldBy(lock);
  }

  /**
   * Checks the precondition of `expire`. Returns null if the lock was last acquired or renewed in
   * instance `since`, and otherwise the failure result.
   */
  checkCanExpire(name: string, since: number): string | null {
    const lock = getValue(this.#held, name);
    if (lock === undefined) return NOT_HELD;
    return lock.since === since ? null : formatResult('renewed');
  }

  /** Answers the `lock` query: returns a description of the holder, or null if there is none. */
  describe(name: string): string | null {
    const lock = getValue(this.#held, name);
    if (lock === undefined) return null;
    const { owner, token, forMs } = lock;
    return formatResult('heldFor', { owner, token, ms: forMs, since: lock.since });
  }

  /** Returns one piece for each lock. Later changes do not affect the result. */
  snapshot(): Iterable<LockPiece> {
    return toPieces(this.#held);
  }

  /** Adds a lock from a snapshot. Throws, and changes nothing, if it is a duplicate. */
  restore({ lock, ...details }: LockPiece): void {
    if (getValue(this.#held, lock) !== undefined)
      throw new Error(`duplicate lock in the snapshot: ${JSON.stringify(lock)} appears twice`);
    this.#put(lock, details);
  }

  #replace(name: string, lock: Lock): void {
    this.#remove(name);
    this.#put(detachString(name), lock);
  }

  #put(name: string, lock: Lock): void {
    this.#held = withKey(this.#held, name, lock);
    this.#digest.add(name, formatForDigest(lock));
  }

  #remove(name: string): void {
    const lock = getValue(this.#held, name);
    if (lock !== undefined) this.#digest.remove(name, formatForDigest(lock));
    this.#held = withoutKey(this.#held, name);
  }
}

/** Validates the words of a lock command. Returns an error message or null. */
export function validateLockArguments(words: readonly string[]): string | null {
  const [verb, name = '', ownerOrToken = '', ms = ''] = words;
  if (!isLockName(name) || (verb === 'lock' && !isLockName(ownerOrToken)))
    return INVALID_LOCK_NAME_MESSAGE;
  if (verb !== 'lock' && !isToken(ownerOrToken)) return INVALID_TOKEN_MESSAGE;
  return verb === 'unlock' ? null : validateLockDuration(ms);
}

/**
 * Validates a lock duration in milliseconds. Returns an error message or null. Do not reword the
 * message: it may be stored in the replicated state, so all software versions must agree on it.
 */
export function validateLockDuration(word: string): string | null {
  const ms = parseSafeInteger(word) ?? 0;
  if (ms >= MIN_LOCK_MS && ms <= MAX_LOCK_MS) return null;
  return `a lock is held for ${MIN_LOCK_MS} to ${MAX_LOCK_MS} ms`;
}

/**
 * The message for a token that is not a positive integer. Do not reword: the text may be stored in
 * the replicated state, so all software versions must agree on it.
 */
export const INVALID_TOKEN_MESSAGE =
  'a token is the number that the answer to lock has told, like 17';

/** Validates a lock name and a fencing token. Returns an error message or null. */
export function validateFence(name: string, token: string): string | null {
  if (!isLockName(name)) return INVALID_LOCK_NAME_MESSAGE;
  return isToken(token) ? null : INVALID_TOKEN_MESSAGE;
}

/** Checks whether a word is a valid lock name or owner name. */
export function isLockName(word: string): boolean {
  return NAME_PATTERN.test(word);
}

/** Checks whether a word is a positive integer, as tokens and instance numbers are. */
export function isToken(word: string): boolean {
  return (parseSafeInteger(word) ?? 0) >= 1;
}

/** Parses the token from the answer to a `lock` command; null if the lock was not granted. */
export function parseLockToken(answer: string): number | null {
  const parsed = parseResult(answer);
  return parsed?.code === 'token' ? Number(parsed.data.token) : null;
}

/** Parses the holder from the answer to a command or query; null if it names none. */
export function parseLockHolder(answer: string): Pick<Lock, 'owner' | 'token'> | null {
  const { code, data = {} } = parseResult(answer) ?? {};
  if (code !== 'held' && code !== 'heldFor') return null;
  return { owner: data.owner ?? '', token: Number(data.token) };
}

/** Parses the answer to a `lock` query; null if it describes no lock. */
export function parseHeldLock(answer: string): Lock | null {
  const holder = parseLockHolder(answer);
  const { ms, since } = parseResult(answer)?.data ?? {};
  return holder === null || ms === undefined
    ? null
    : { ...holder, forMs: Number(ms), since: Number(since) };
}

/** The expiry of the lock `name`, which was acquired or last renewed in instance `since`. */
export interface Expiry {
  readonly name: string;
  readonly since: number;
}

/** Formats an `expire` command. */
export function formatExpireCommand({ name, since }: Expiry): string {
  return `expire ${name} ${since}`;
}

/** Parses an `expire` command. Returns null for any other line. */
export function parseExpireCommand(line: string): Expiry | null {
  if (!line.startsWith('expire ')) return null;
  const [, name = '', since = '', ...extra] = splitWords(line) ?? [];
  if (extra.length > 0 || !isLockName(name) || !isToken(since)) return null;
  return { name, since: Number(since) };
}

function heldBy({ owner, token }: Lock): string {
  return formatResult('held', { owner, token });
}

/** A lock in a snapshot. The field `lock` holds its name. */
export type LockPiece = Lock & { readonly lock: string };

function* toPieces(locks: Tree<Lock>): Generator<LockPiece> {
  for (const [lock, details] of entriesFrom(locks)) yield { lock, ...details };
}

/** Checks whether a snapshot piece is a valid lock. */
export function isLockPiece(piece: unknown): piece is LockPiece {
  if (typeof piece !== 'object' || piece === null || !('lock' in piece)) return false;
  const { lock, owner, token, since, forMs, ...extra } = piece as Record<keyof LockPiece, unknown>;
  const hasValidNames = [lock, owner].every((name) => typeof name === 'string' && isLockName(name));
  const hasValidNumbers = [token, since, forMs].every(
    (value) => Number.isSafeInteger(value) && Number(value) > 0,
  );
  return hasValidNames && hasValidNumbers && Object.keys(extra).length === 0;
}

/**
 * Returns the text that represents a lock in the digest. The prefix `lock` keeps it distinct from
 * the text for a key, which begins with a version number.
 */
function formatForDigest({ owner, token, since, forMs }: Lock): string {
  return `lock ${owner} ${token} ${since} ${forMs}`;
}
