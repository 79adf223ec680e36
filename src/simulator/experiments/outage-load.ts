/** The load of an outage run: a pool of clients, and the operations that wait for an idle one. */

import type { ClientSession, SessionRequest } from '../../layers/clients/session.ts';
import { createClientSession } from '../clients/clients.ts';
import { Random } from '../world/random.ts';
import type { World } from '../world/world.ts';

/** What the clients do. */
export interface Workload {
  /** The size of the pool. Each client has one operation in flight at most. */
  readonly clients: number;
  /** The number of keys in the key-value store, or null if the servers keep a single value. */
  readonly keys: number | null;
  /**
   * Whether reads are mixed in with the writes. With a key-value store, the clients then also query
   * its size, and take locks that expire.
   */
  readonly isMixed: boolean;
}

/** The clients' timeout. It outlasts any run: a client that gave up would hide some backlog. */
const TIMEOUT_MS = 3_600_000;
/** The probability of each kind of operation in a mixed workload. The others are writes. */
const READ_SHARE = 0.1;
const SIZE_QUERY_SHARE = 0.05;
const LOCK_SHARE = 0.05;
const LOCK_COUNT = 20;
const LOCK_MS = 1_000;
/**
 * A request carries a recent instance number, so that a server can reject a late retry after it has
 * evicted the client. A client normally asks a server for that number first. This pool is too small
 * to cause evictions, so a constant saves the round trip.
 */
const KNOWN_INSTANCE = 1;

/** Sends operations to random servers through real `ClientSession`s, which retry and fail over. */
export class Load {
  /** The number of operations that were answered. */
  answeredCount = 0;
  /**
   * The highest index of a confirmed write. Operations are indexed from 0, in the order in which
   * `offer` added them.
   */
  lastConfirmedWriteIndex = -1;
  readonly #world: World;
  readonly #workload: Workload;
  readonly #random: Random;
  readonly #onFailure: (why: string) => void;
  readonly #idleSessions: ClientSession[];
  /** The indexes of the operations in flight, oldest first. */
  readonly #inFlight = new Set<number>();
  #offeredCount = 0;
  #startedCount = 0;

  /** `onFailure` is called if an operation ends unanswered. */
  constructor(world: World, workload: Workload, onFailure: (why: string) => void) {
    this.#world = world;
    this.#workload = workload;
    this.#random = new Random(world.seed, 'load');
    this.#onFailure = onFailure;
    this.#idleSessions = Array.from({ length: workload.clients }, (_, index) =>
      createClientSession(world, (index + 1).toString(16)),
    );
  }

  /** The number of operations added by `offer` so far. */
  get offeredCount(): number {
    return this.#offeredCount;
  }

  /** The number of operations without an answer, including those that wait for a client. */
  get backlog(): number {
    return this.#offeredCount - this.answeredCount;
  }

  /** Whether an operation from among the first `count` still has no answer. */
  hasUnansweredBefore(count: number): boolean {
    const [oldest = this.#startedCount] = this.#inFlight;
    return oldest < count;
  }

  /** Adds operations. Each starts as soon as a client is idle. */
  offer(count: number): void {
    this.#offeredCount += count;
    this.#startWaitingOperations();
  }

  #startWaitingOperations(): void {
    while (this.#startedCount < this.#offeredCount) {
      const session = this.#idleSessions.pop();
      if (session === undefined) return;
      this.#start(session);
    }
  }

  #start(session: ClientSession): void {
    const index = this.#startedCount;
    this.#startedCount += 1;
    this.#inFlight.add(index);
    const request = this.#generateOperation(index);
    const server = this.#random.pick(this.#world.uids);
    const options = { server, timeoutMs: TIMEOUT_MS, mayMove: true, reached: KNOWN_INSTANCE };
    session.inquire(request, options, (outcome) => {
      if (outcome.outcome !== 'answered') {
        return this.#onFailure(outcome.lastWord);
      }
      this.#inFlight.delete(index);
      this.answeredCount += 1;
      const isWrite = request.type === 'request';
      if (isWrite) this.lastConfirmedWriteIndex = Math.max(this.lastConfirmedWriteIndex, index);
      this.#idleSessions.push(session);
      this.#startWaitingOperations();
    });
  }

  #generateOperation(index: number): SessionRequest {
    const { keys, isMixed } = this.#workload;
    const random = this.#random;
    const isPicked = (share: number) => isMixed && random.chance(share);
    if (keys === null) {
      if (isPicked(READ_SHARE)) return { type: 'read', isLocal: false };
      return { type: 'request', value: `v${index}` };
    }
    const key = `k${random.below(keys)}`;
    if (isPicked(READ_SHARE)) return { type: 'query', query: `get ${key}`, isLocal: false };
    if (isPicked(SIZE_QUERY_SHARE)) return { type: 'query', query: 'size', isLocal: false };
    if (!isPicked(LOCK_SHARE)) return { type: 'request', value: `set ${key} v${index}` };
    return { type: 'request', value: `lock l${random.below(LOCK_COUNT)} c${index} ${LOCK_MS}` };
  }
}
