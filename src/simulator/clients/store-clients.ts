/**
 * The workload of simulated clients of the key-value store, and the reference model that checks
 * their answers.
 *
 * A schedule lists the values that clients write, as if to a single register. Here those values
 * become store commands. A fire-and-forget value sets a key. Clients that wait for the answer also
 * add, delete, and compare-and-swap. They acquire, renew and release locks, with the current
 * fencing token or a stale one. The resulting history must be linearizable. The answers must also
 * match those of a separate state machine, which applies each chosen command once.
 */

import type { Link, RequestId, UpdateLink, UpdateWithRequestId } from '../../chain.ts';
import type { SessionRequest } from '../../layers/clients/session.ts';
import { ClientTable } from '../../store/client-table.ts';
import { KeyValue } from '../../store/machine/key-value.ts';
import { parseLockHolder, parseLockToken } from '../../store/machine/locks.ts';
import { quoteWord, splitWords } from '../../store/machine/state-machine.ts';
import { applyNewWrites } from '../../trace/checker/deduplicate.ts';
import { parseLockLine } from '../../trace/checker/lock-history.ts';
import type { StoreOperation } from '../../trace/checker/store-history.ts';
import { hashText, type Random } from '../world/random.ts';
import { SMALL_CLIENT_TABLE_SIZE } from '../world/replicas.ts';

/** A register operation from a schedule. For a store, it is translated to a command or query. */
export type RegisterOperation = Extract<SessionRequest, { type: 'request' | 'read' }>;

/** Keys that are only set and read. */
const REGISTER_KEYS = ['r0', 'r1', 'r2'] as const;
/** Keys that hold texts. Clients set, read, compare-and-swap and delete them. */
const TEXT_KEYS = ['s0', 's1'] as const;
/** Keys that hold numbers. Clients increment, read, compare-and-swap and delete them. */
const NUMBER_KEYS = ['n0', 'n1'] as const;
/**
 * The locks. Their lifetimes are so short that many expire during a run. A write to `FENCED_KEY`
 * must carry the fencing token of one of them.
 */
const LOCK_NAMES = ['l0', 'l1'] as const;
const MIN_LOCK_MS = 300;
/** A lock's lifetime exceeds the minimum by a random amount below this. */
const LOCK_SPREAD_MS = 12_000;
const FENCED_KEY = 'w0';
/**
 * Keys for conditional writes, which depend on the key's version: the instance of its last change.
 */
const VERSIONED_KEYS = ['v0', 'v1'] as const;
const KEYS = [...REGISTER_KEYS, ...TEXT_KEYS, ...NUMBER_KEYS];

/** A command that every store refuses. */
export const INVALID_COMMAND = 'nonsense';

/** Returns the store command for a fire-and-forget value of a schedule. */
export function toStoreCommand(value: string): string {
  const hash = hashText(value) >>> 0;
  // Three values in four set a register key. The rest test conditions, quoting and non-ASCII text.
  if (hash % 4 > 0) return `set ${REGISTER_KEYS[hash % 3]} ${quoteWord(value)}`;
  // Half of the remaining values, one in eight overall, become conditional writes.
  if (hash % 8 > 0) {
    const key = pick(VERSIONED_KEYS, hash);
    return `set ${key} ${JSON.stringify(`${value} é`)} if ${pickCondition(hash)}`;
  }
  return `set "${pick(TEXT_KEYS, hash)}" ${JSON.stringify(`${value} é`)}`;
}

/** Translates a schedule's operation into a `set` or a `get` of this key. */
export function toRequestForKey(
  operation: RegisterOperation,
  key: string,
  seed: string,
  hasQuorumReads: boolean,
): SessionRequest {
  if (operation.type === 'request') return { ...operation, value: `set ${key} ${operation.value}` };
  const query = `get ${key}`;
  if (hasQuorumReads && hashText(seed) % 2 === 0) return { type: 'quorum_query', query };
  return { type: 'query', query, isLocal: false };
}

/**
 * Picks the condition of a write, so that some writes succeed and some fail: the key must exist
 * (`any`), must not exist (`none`), or must have one of the listed versions.
 */
function pickCondition(hash: number): string {
  const acceptableVersions = '1,2,3,4,5,6,7,8,9';
  return ['any', 'none', acceptableVersions][hash % 3] ?? 'any';
}

/** After this many operations, clients move to new keys, so that no key's history grows long. */
const OPERATIONS_PER_KEY = 60;

/** A generator of store operations, which builds on the answers that clients have received. */
export class StoreWorkload {
  /** The last value that any client saw for each key. */
  readonly #lastSeenValues = new Map<string, string>();
  /** All tokens that clients have seen for each lock. */
  readonly #tokens = new Map<string, number[]>();
  #operationCount = 0;

  /**
   * Translates a schedule's operation into a store command or query. `seed` determines the random
   * choices, such as the key. If `hasQuorumReads` is true, some reads are quorum reads. If `owner`
   * names a lock owner, the result may be a lock operation. The caller's history must then also
   * include the commands with which the servers expire locks.
   */
  toStoreRequest(
    operation: RegisterOperation,
    seed: string,
    hasQuorumReads: boolean,
    owner: string | null = null,
  ): SessionRequest {
    this.#operationCount += 1;
    const hash = hashText(seed) >>> 0;
    if (operation.type === 'request') {
      // One write in five concerns a lock. `#keyCommand` also selects by `hash % 10`, and has no
      // case of its own for 7 or 8, so locks do not make `add`, `swap` or `delete` any rarer.
      const isLockOperation = owner !== null && (hash % 10 === 7 || hash % 10 === 8);
      const { value } = operation;
      const command = isLockOperation
        ? this.#lockCommand(owner, value)
        : this.#keyCommand(value, hash);
      // Half of the requests for a lock are create-only.
      const isCreateOnly = command.startsWith('lock ') && hash % 10 === 7;
      return { type: 'request', value: command, ...(isCreateOnly && { isCreateOnly }) };
    }
    const { isLocal } = operation;
    const isLockOperation = owner !== null && hash % 5 === 0;
    const query = isLockOperation
      ? `lock ${this.#pickKey(LOCK_NAMES, hash)}`
      : `get ${this.#pickKey(KEYS, hash)}`;
    if (hasQuorumReads && !isLocal && hash % 2 === 0) return { type: 'quorum_query', query };
    return { type: 'query', query, isLocal };
  }

  /**
   * Translates a schedule's write into the commands of a group. Many groups repeat a command, whose
   * answer then depends on the order. Some have an invalid one, so that they are refused.
   */
  toGroup(value: string, owner: string, random: Random): string[] {
    const commands = Array.from({ length: 2 + random.below(3) }, (_, index) => {
      this.#operationCount += 1;
      const ownValue = `${value}.${index + 1}`;
      return random.chance(0.15)
        ? this.#lockCommand(owner, ownValue)
        : this.#keyCommand(ownValue, random.below(2 ** 32));
    });
    if (random.chance(0.4)) commands.push(random.pick(commands));
    if (random.chance(0.15)) commands.splice(random.below(commands.length), 0, INVALID_COMMAND);
    return commands;
  }

  /** Records the answer to an operation. */
  recordAnswer({ line, answer }: StoreOperation): void {
    const lockOperation = parseLockLine(line);
    if (lockOperation !== null) return this.#recordToken(lockOperation.name, answer ?? '');
    const [verb, key = '', ...values] = splitWords(line) ?? [];
    if (verb === 'get' || verb === 'add') this.#lastSeenValues.set(key, answer ?? '');
    else if (answer?.startsWith('ok') === true) this.#lastSeenValues.set(key, values.at(-1) ?? '');
  }

  #recordToken(name: string, answer: string): void {
    const token = parseLockToken(answer) ?? parseLockHolder(answer)?.token;
    if (token === undefined) return;
    const tokens = this.#tokens.get(name) ?? [];
    if (tokens.at(-1) !== token) this.#tokens.set(name, [...tokens, token]);
  }

  /** Returns a command that acquires a lock, or that uses its latest token or a stale one. */
  #lockCommand(owner: string, value: string): string {
    const hash = hashText(`${owner} ${this.#operationCount} lock`) >>> 0;
    const name = this.#pickKey(LOCK_NAMES, hash);
    const tokens = this.#tokens.get(name) ?? [];
    // Use the latest token three times in four, and otherwise the oldest.
    const token = tokens.at(hash % 64 < 48 ? -1 : 0);
    const forMs = MIN_LOCK_MS + (hash % LOCK_SPREAD_MS);
    if (token === undefined) return `lock ${name} ${owner} ${forMs}`;
    switch (Math.floor(hash / 64) % 6) {
      case 0:
        return `renew ${name} ${token} ${forMs}`;
      case 1:
        return `unlock ${name} ${token}`;
      case 2:
        return `set ${FENCED_KEY} ${quoteWord(value)} if-token ${name} ${token}`;
      default:
        return `lock ${name} ${owner} ${forMs}`;
    }
  }

  /** Returns an `add`, `swap` (compare-and-swap), `delete` or `set` command, selected by `hash`. */
  #keyCommand(value: string, hash: number): string {
    const textKey = this.#pickKey(TEXT_KEYS, hash);
    const numberKey = this.#pickKey(NUMBER_KEYS, hash);
    const lastSeen = (key: string) => quoteWord(this.#lastSeenValues.get(key) ?? value);
    switch (hash % 10) {
      case 0:
      case 1:
        return `add ${numberKey} ${hash % 1_000}`;
      case 2:
      case 3:
        return `swap ${textKey} ${lastSeen(textKey)} ${quoteWord(value)}`;
      case 4:
        return `swap ${numberKey} ${lastSeen(numberKey)} ${hash}`;
      case 5:
        return `delete ${hash % 16 < 8 ? textKey : numberKey}`;
      case 6:
        return `set ${textKey} ${quoteWord(value)}`;
      default:
        return toStoreCommand(value);
    }
  }

  #pickKey(keys: readonly string[], hash: number): string {
    const key = pick(keys, hash);
    const generation = Math.floor(this.#operationCount / OPERATIONS_PER_KEY);
    const isRegister = REGISTER_KEYS.some((register) => register === key);
    return isRegister || generation === 0 ? key : `${key}.${generation}`;
  }
}

/** Picks a key by the higher bits of the hash; the lower ones select the operation. */
function pick(keys: readonly string[], hash: number): string {
  return keys[Math.floor(hash / 16) % keys.length] ?? '';
}

/** The reference model of a store, computed from the chosen links. */
export class StoreModel {
  readonly #machine = new KeyValue();
  readonly #clientTable = new ClientTable(SMALL_CLIENT_TABLE_SIZE);
  readonly #answers = new Map<RequestId, string>();
  /** The state before each instance, as a snapshot of the machine. */
  readonly #states = new Map<number, readonly unknown[]>();

  /**
   * Applies a chosen link and returns the commands that took effect. Call it once for each link, in
   * order. Like a real store, it deduplicates requests with a client table.
   */
  apply(link: Link, instanceNumber: number): readonly (UpdateLink | UpdateWithRequestId)[] {
    if (!this.#states.has(1)) this.#states.set(1, [...this.#machine.snapshot()]);
    const effects: (UpdateLink | UpdateWithRequestId)[] = [];
    applyNewWrites(link, instanceNumber, this.#clientTable, (write) => {
      const answer = this.#machine.apply(write.update, instanceNumber);
      if ('request' in write) this.#answers.set(write.request, answer);
      effects.push(write);
      return answer;
    });
    this.#states.set(instanceNumber + 1, [...this.#machine.snapshot()]);
    return effects;
  }

  /** Returns the answer to a request, if it has taken effect. */
  answerTo(request: RequestId): string | undefined {
    return this.#answers.get(request);
  }

  /** Returns the result of a query on the state before this instance. */
  queryAt(query: string, instanceNumber: number): string | null {
    const machine = new KeyValue();
    const snapshot = this.#states.get(instanceNumber) ?? [];
    for (const piece of snapshot) machine.restore(piece);
    return machine.query(query);
  }
}
