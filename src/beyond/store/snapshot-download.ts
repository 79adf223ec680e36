/**
 * Tracks the download of a snapshot from a peer. Used in both log-based and leaderless stores.
 *
 * The download is saved incrementally, so that the last save is short: see rule 2 in `log.ts`.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { KnownServers } from '../../wire/shapes.ts';
import { IncomingSnapshot } from './incoming-snapshot.ts';
import type { SnapshotChunk } from './messages.ts';
import type { Snapshot, SnapshotHeader, StateBuilder } from './snapshot.ts';

/**
 * The outcome of a part: `head` if the snapshot is complete, `wrong` if it is invalid, or neither.
 */
interface ChunkOutcome {
  readonly head?: SnapshotHeader;
  /** The error message. */
  readonly wrong?: string;
}

export class SnapshotDownload<State extends StateBuilder = StateBuilder> {
  #incoming: IncomingSnapshot<State> | null = null;
  #onDisk: Snapshot | null = null;

  /** The snapshot that is being downloaded; null if there is none. */
  get incoming(): IncomingSnapshot<State> | null {
    return this.#incoming;
  }

  /** The prefix of the download to include in the saved state; null if there is none. */
  get prefixToSave(): Snapshot | null {
    return this.#onDisk;
  }

  /** Starts a new download, discarding any other. The caller must still pass `first` to `addChunk`. */
  begin(
    from: Uid,
    first: SnapshotChunk,
    state: State,
    knownServers: KnownServers,
  ): IncomingSnapshot<State> {
    this.discard();
    this.#incoming = new IncomingSnapshot(from, first, state, knownServers);
    return this.#incoming;
  }

  /** Discards the current download, if any. */
  discard(): void {
    this.#incoming = null;
    this.#onDisk = null;
  }

  /** Adds a part. Returns null if it was not requested from that server, or is a duplicate. */
  addChunk(from: Uid, chunk: SnapshotChunk): ChunkOutcome | null {
    const incoming = this.#incoming;
    if (incoming?.from !== from || !incoming.isExpected(chunk)) return null;
    try {
      const head = incoming.add(chunk);
      return head === null ? {} : { head };
    } catch (error) {
      this.discard();
      return { wrong: error instanceof Error ? error.message : String(error) };
    }
  }

  /** Returns whether `characters` have arrived since the last save, and if so updates `prefixToSave`. */
  markForSaveIfDue(characters: number): boolean {
    const snapshot = this.#incoming?.takePrefixToSave(characters) ?? null;
    this.#onDisk = snapshot ?? this.#onDisk;
    return snapshot !== null;
  }
}
