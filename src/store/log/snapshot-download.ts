/**
 * Tracks the download of a snapshot from a peer. The key-value store uses this class with and
 * without leaderless mode.
 *
 * The download is saved incrementally, so that installing the snapshot does not need one long write
 * to disk.
 */

import type { Uid } from '../../composable-paxos.ts';
import { isError } from '../../validation/built-ins.ts';
import type { KnownServers } from '../../validation/shapes.ts';
import type { SnapshotChunk } from '../messages/messages.ts';
import { IncomingSnapshot } from './incoming-snapshot.ts';
import type { Snapshot, SnapshotHeader, StateBuilder } from './snapshot.ts';

/** The outcome of adding a part. Neither field is set if more parts are needed. */
interface ChunkOutcome {
  /** The snapshot's header, once the download is complete. */
  readonly head?: SnapshotHeader;
  /** The error message, if the snapshot is invalid. */
  readonly wrong?: string;
}

export class SnapshotDownload<State extends StateBuilder = StateBuilder> {
  #incoming: IncomingSnapshot<State> | null = null;
  #prefixToSave: Snapshot | null = null;

  /** The snapshot that is being downloaded; null if there is none. */
  get incoming(): IncomingSnapshot<State> | null {
    return this.#incoming;
  }

  /** The downloaded part that the server must save with its state; null if there is none. */
  get prefixToSave(): Snapshot | null {
    return this.#prefixToSave;
  }

  /**
   * Starts a new download, discarding any other. `stateBuilder` is empty, and receives the
   * snapshot's contents. The caller must still pass `firstChunk` to `addChunk`.
   */
  begin(
    from: Uid,
    firstChunk: SnapshotChunk,
    stateBuilder: State,
    knownServers: KnownServers,
  ): IncomingSnapshot<State> {
    this.discard();
    this.#incoming = new IncomingSnapshot(from, firstChunk, stateBuilder, knownServers);
    return this.#incoming;
  }

  /** Discards the current download, if any. */
  discard(): void {
    this.#incoming = null;
    this.#prefixToSave = null;
  }

  /** Adds a part. Returns null if it was not requested from `from`, or is a duplicate. */
  addChunk(from: Uid, chunk: SnapshotChunk): ChunkOutcome | null {
    const incoming = this.#incoming;
    if (incoming?.from !== from || !incoming.isExpected(chunk)) return null;
    try {
      const head = incoming.add(chunk);
      return head === null ? {} : { head };
    } catch (error) {
      this.discard();
      return { wrong: isError(error) ? error.message : String(error) };
    }
  }

  /**
   * If at least `minCharacters` characters have arrived since the last save, updates `prefixToSave`
   * and returns true. The caller must then save the server's state.
   */
  markForSaveIfDue(minCharacters: number): boolean {
    const snapshot = this.#incoming?.takePrefixToSave(minCharacters) ?? null;
    this.#prefixToSave = snapshot ?? this.#prefixToSave;
    return snapshot !== null;
  }
}
