/**
 * Connects the storage id check (`trouble/storage-ids.ts`) to real datagrams.
 *
 * Every message between servers carries a `Claim`. There are also two datagrams that no replica
 * sees:
 *
 *   - A `storage_query` asks "have you recorded a state for me?". A server without a state sends it
 *     when it starts. A server that has lost its disk therefore finds out at once, rather than at
 *     its first vote.
 *   - A `storage_report` answers a query, and has a claim if the answer is yes. It is also sent to
 *     a server whose message carries the wrong storage id.
 */
import type { Uid } from '../../composable-paxos.ts';
import {
  type Claim,
  type Conflict,
  type IdStorage,
  type StorageIdCheck,
  WrongStorageError,
} from '../../trouble/storage-ids.ts';
import type { DatagramFields } from '../../wire/datagrams.ts';
import { readClaim, STORAGE_QUERY, STORAGE_REPORT } from '../../wire/storage-id-claims.ts';

const QUERY_INTERVAL_MS = 100;
/** A new server starts after this time even if some peers have not replied: they may be down. */
const MAX_START_DELAY_MS = 500;
/** After the server has started, it repeats the query at doubling intervals, up to this one. */
const MAX_QUERY_INTERVAL_MS = 8_000;

/** The check that the messenger applies to datagrams between servers. */
export interface PeerCheck {
  /** Returns this server's claim, for an outgoing message. */
  claim(): Claim;
  /** Handles a query or a report. Returns false if the datagram is neither. */
  receiveControl(from: Uid, fields: DatagramFields): boolean;
  /** Returns why a message must be dropped, or null. Throws if this server must stop. */
  admit(from: Uid, fields: DatagramFields): string | null;
}

export interface ExchangeOptions {
  readonly check: StorageIdCheck;
  readonly storage: IdStorage;
  /** The name of the cluster. */
  readonly cluster: string;
  /** Sends a datagram, which may be lost. */
  readonly send: (to: Uid, fields: DatagramFields) => void;
  /** Called when `peer` and this server have recorded different ids for server `uid`. */
  readonly onDisagreement: (peer: Uid, uid: Uid) => void;
}

export class StorageIdExchange implements PeerCheck {
  readonly #options: ExchangeOptions;
  /** The peers that have not replied to the query. */
  readonly #unanswered = new Set<Uid>();
  /** Ends the wait for replies in `queryPeers`; null if the server is not waiting. */
  #finishWaiting: ((error: WrongStorageError | null) => void) | null = null;
  #nextQuery: NodeJS.Timeout | undefined;

  constructor(options: ExchangeOptions) {
    this.#options = options;
  }

  /**
   * Queries the peers if this server has no state. Resolves when all have replied, or after half a
   * second. Rejects with a `WrongStorageError` if one of them has recorded a state for this server.
   */
  async queryPeers(peers: readonly Uid[]): Promise<void> {
    if (this.#options.storage.hasState || peers.length === 0) return;
    for (const peer of peers) this.#unanswered.add(peer);
    const error = await new Promise<WrongStorageError | null>((resolve) => {
      // If the process has stalled, `setImmediate` lets it read waiting replies before it times
      // out.
      const timeout = setTimeout(() => setImmediate(resolve, null), MAX_START_DELAY_MS);
      this.#finishWaiting = (result) => {
        clearTimeout(timeout);
        resolve(result);
      };
      this.#query(QUERY_INTERVAL_MS);
    });
    // After an error `#finishWaiting` stays set, so that later replies do not throw the error
    // again.
    if (error !== null) throw error;
    this.#finishWaiting = null;
  }

  /** Stops querying the peers, and ends the wait in `queryPeers`. */
  close(): void {
    clearTimeout(this.#nextQuery);
    this.#finishWaiting?.(null);
  }

  claim(): Claim {
    return this.#options.check.claim();
  }

  receiveControl(from: Uid, fields: DatagramFields): boolean {
    if (fields['type'] === STORAGE_QUERY) this.#sendReport(from);
    else if (fields['type'] === STORAGE_REPORT) this.#receiveReport(from, fields);
    else return false;
    return true;
  }

  admit(from: Uid, fields: DatagramFields): string | null {
    const { check } = this.#options;
    const claim = readClaim(fields);
    if (claim === null || typeof claim === 'string') return claim;
    const conflict = check.admit(from, claim);
    if (conflict !== null) this.#handleConflict(from, conflict);
    return conflict?.why ?? null;
  }

  /** Sends the query to the peers that have not replied, and schedules its repetition. */
  #query(intervalMs: number): void {
    if (this.#options.storage.hasState || this.#unanswered.size === 0) return;
    for (const peer of this.#unanswered) this.#send(peer, STORAGE_QUERY);
    if (intervalMs > MAX_QUERY_INTERVAL_MS) return;
    const next = () => this.#query(this.#finishWaiting === null ? 2 * intervalMs : intervalMs);
    this.#nextQuery = setTimeout(next, intervalMs).unref();
  }

  #receiveReport(from: Uid, fields: DatagramFields): void {
    const claim = readClaim(fields);
    if (typeof claim === 'string') return; // an invalid report is no answer
    this.#unanswered.delete(from);
    try {
      if (claim !== null) this.#options.check.verify(from, claim);
    } catch (error) {
      if (this.#finishWaiting === null || !(error instanceof WrongStorageError)) throw error;
      this.#finishWaiting(error);
    }
    if (this.#unanswered.size === 0) this.#finishWaiting?.(null);
  }

  #sendReport(to: Uid): void {
    this.#send(to, STORAGE_REPORT, this.#options.check.claimAbout(to) ?? undefined);
  }

  /** Adds the two fields that a reader's server may expect in every message. */
  #send(to: Uid, type: string, storageIds?: Claim): void {
    const { cluster, send } = this.#options;
    send(to, { type, cluster, instanceNumber: 1, storageIds });
  }

  /** Tells the sender if the conflict is about its own id, and otherwise the operator. */
  #handleConflict(from: Uid, { uid }: Conflict): void {
    if (uid === from) this.#sendReport(from);
    else if (uid !== null) this.#options.onDisagreement(from, uid);
  }
}
