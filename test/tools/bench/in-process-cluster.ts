/**
 * Runs several stores in one process. They encode and validate their datagrams, and use real
 * timers. Their work takes real time; the network delay is configurable.
 */

import { performance } from 'node:perf_hooks';
import type { Link } from '../../../src/chain.ts';
import type { Uid } from '../../../src/composable-paxos.ts';
import type { Environment, Storage } from '../../../src/environment.ts';
import { Turns } from '../../../src/io/turns.ts';
import type { PeerMessage } from '../../../src/messages.ts';
import type { ServerState } from '../../../src/state.ts';
import { keeping, StoreReplica } from '../../../src/store/replicas.ts';
import { decodeDatagram, encodeDatagram, isPeerMessage } from '../../../src/trace/all-datagrams.ts';
import type { ReplicaEvent } from '../../../src/trace/events.ts';

export const UIDS: readonly Uid[] = ['A', 'B', 'C'];
/** The cluster description that every datagram is encoded with and checked against. */
export const CLUSTER = 'A B C with a store';
const LINKS_PER_MESSAGE = 50;

/** Records the duration of turns: elapsed time or CPU time, whichever is less, in milliseconds. */
export class Stopwatch {
  readonly #durationsMs: number[] = [];

  time(action: () => void): void {
    const cpuBefore = process.cpuUsage();
    const startMs = performance.now();
    action();
    const tookMs = performance.now() - startMs;
    const { user, system } = process.cpuUsage(cpuBefore);
    this.add(Math.min(tookMs, (user + system) / 1_000));
  }

  add(tookMs: number): void {
    this.#durationsMs.push(tookMs);
  }

  get longestMs(): number {
    return this.#durationsMs.reduce((a, b) => Math.max(a, b), 0);
  }

  /** Formats the count, p50, p99.9 and maximum of the recorded turns, and clears them. */
  take(): string {
    const sorted = this.#durationsMs.splice(0).toSorted((a, b) => a - b);
    const quantile = (fraction: number) => sorted[Math.ceil(fraction * sorted.length) - 1] ?? 0;
    const columns = [quantile(0.5), quantile(0.999), quantile(1)].map((ms) =>
      ms.toFixed(2).padStart(8),
    );
    return `${String(sorted.length).padStart(8)} ${columns.join(' ')}`;
  }
}

/** A store whose turns are timed. */
export class TimedStore {
  readonly replica: StoreReplica;
  /** Times this store's turns. */
  readonly watch = new Stopwatch();
  readonly #turns: Turns;
  #onDecision: (decision: ReplicaEvent) => void = () => {};
  #onReply: () => void = () => {};

  constructor(
    uid: Uid,
    keepLinks: number,
    storage: Storage,
    send: (to: readonly Uid[], bytes: Uint8Array) => void,
    window: number | null,
  ) {
    this.#turns = new Turns(uid, [], (error) => {
      throw error;
    });
    const environment: Environment = {
      clock: {
        now: () => performance.now(),
        wallNow: () => Date.now(),
        after: (delayMs, action) => this.#turns.after(delayMs, () => this.watch.time(action)),
      },
      random: () => Math.random(),
      messenger: {
        send: (to, message) => send(to, encodeDatagram(1, message, CLUSTER)),
        reply: () => this.#onReply(),
        canCarry: () => true,
      },
      storage,
      trace: (decision) => this.#onDecision(decision),
    };
    this.replica = new (createStoreClass(keepLinks, window))(uid, UIDS, environment);
    this.run(() => this.replica.start());
  }

  run(action: () => void): void {
    this.#turns.run(() => this.watch.time(action));
  }

  /** Delivers a datagram from a peer. */
  hear(from: Uid, bytes: Uint8Array): void {
    this.run(() => {
      const decoded = decodeDatagram(bytes, UIDS, CLUSTER);
      if ('rejected' in decoded) throw new Error(decoded.rejected);
      if (isPeerMessage(decoded.message)) this.replica.receive(from, decoded.message);
    });
  }

  /** Waits until the store traces a decision that `predicate` accepts. */
  async until(predicate: (decision: ReplicaEvent) => boolean): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#onDecision = (decision) => predicate(decision) && resolve();
    });
    this.#onDecision = () => {};
  }

  /** Sends a client request to the store. */
  ask(client: number, number: number, value: string, onReply: () => void): void {
    this.#onReply = onReply;
    const requestId = `${client.toString(16).padStart(16, '0')}-1-${number}`;
    this.run(() => this.replica.receiveFromClient('', { type: 'request', requestId, value }));
  }

  stop(): void {
    this.run(() => this.replica.stop());
    this.#turns.end();
  }
}

/**
 * Returns a store class that keeps `keepLinks` links, and allows `window` catch-up datagrams in
 * flight (null for the default).
 */
function createStoreClass(keepLinks: number, window: number | null) {
  return class extends keeping(StoreReplica, keepLinks) {
    protected override get maxDatagramsInFlight(): number {
      return window ?? super.maxDatagramsInFlight;
    }
  };
}

/** Several stores, and the network between them. */
export class InProcessCluster {
  readonly #delayMs: number;
  readonly #stores = new Map<Uid, TimedStore>();
  readonly #bytesReceived = new Map<Uid, number>();
  /** The directions in which the network is partitioned, such as `A->B`. */
  readonly #cuts = new Set<string>();

  constructor(delayMs = 0) {
    this.#delayMs = delayMs;
  }

  start(uid: Uid, keepLinks: number, storage: Storage, window: number | null = null): TimedStore {
    const send = (to: readonly Uid[], bytes: Uint8Array) => {
      for (const peer of to) this.#afterDelay(() => this.#deliver(uid, peer, bytes));
    };
    const store = new TimedStore(uid, keepLinks, storage, send, window);
    this.#stores.set(uid, store);
    return store;
  }

  /** Returns the bytes that a store has received since the last call. */
  bytesTo(uid: Uid): number {
    const bytes = this.#bytesReceived.get(uid) ?? 0;
    this.#bytesReceived.set(uid, 0);
    return bytes;
  }

  /** From now on nothing that `from` sends reaches `to`. */
  cut(from: Uid, to: Uid): void {
    this.#cuts.add(`${from}->${to}`);
  }

  stop(uid: Uid): void {
    this.#stores.get(uid)?.stop();
    this.#stores.delete(uid);
  }

  #afterDelay(action: () => void): void {
    if (this.#delayMs === 0) setImmediate(action);
    else setTimeout(action, this.#delayMs);
  }

  #deliver(from: Uid, to: Uid, bytes: Uint8Array): void {
    if (this.#cuts.has(`${from}->${to}`)) return;
    this.#bytesReceived.set(to, (this.#bytesReceived.get(to) ?? 0) + bytes.length);
    this.#stores.get(to)?.hear(from, bytes);
  }
}

/** A disk that takes no time. */
export class InMemoryStorage implements Storage {
  #state: ServerState | null = null;

  load(): unknown {
    return this.#state;
  }

  save(state: ServerState): void {
    this.#state = state;
  }
}

/** Builds the sync request of a server that has this instance open. */
export function syncRequest(instanceNumber: number): PeerMessage {
  return { type: 'sync_request', instanceNumber, digest: '00000000' };
}

/** Sets `keys` keys, by delivering the links to the store in order, as if B had sent them. */
export function fillWithKeys(store: TimedStore, keys: number, valueLength: number): void {
  const value = 'x'.repeat(valueLength);
  for (let first = 1; first <= keys; first += LINKS_PER_MESSAGE) {
    const links: Link[] = [];
    for (
      let instance = first;
      instance < first + LINKS_PER_MESSAGE && instance <= keys;
      instance += 1
    ) {
      links.push({ update: `set key-${instance} ${value}`, id: `B-0123abcd-${instance}` });
    }
    const instanceNumber = first + links.length;
    store.run(() => store.replica.receive('B', { type: 'links', instanceNumber, first, links }));
  }
}
