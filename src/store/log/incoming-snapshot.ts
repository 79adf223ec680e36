/**
 * Reassembles a snapshot that another server sends in parts, one per `SnapshotChunk` message.
 *
 * Parts may be lost, duplicated or reordered. A part is parsed as soon as all earlier parts have
 * arrived. The result goes into a new state, separate from the live one. So a snapshot that turns
 * out to be invalid, even in its last line, changes nothing. Offsets and lengths are in characters.
 *
 * The caller saves the parsed parts to disk incrementally, so that installing the snapshot does
 * not need one long write.
 */

import type { Uid } from '../../composable-paxos.ts';
import type { KnownServers } from '../../validation/shapes.ts';
import type { SnapshotChunk } from '../messages/messages.ts';
import { WRONG_INSTANCE_MESSAGE } from './log.ts';
import {
  type Snapshot,
  type SnapshotHeader,
  SnapshotReader,
  type StateBuilder,
} from './snapshot.ts';

export class IncomingSnapshot<State extends StateBuilder = StateBuilder> {
  /** The server that sends the snapshot. */
  readonly from: Uid;
  /**
   * In Multi-Paxos, the snapshot is the state after all links before this instance. In leaderless
   * mode, this is the instance of the barrier at which the snapshot was taken.
   */
  readonly instanceNumber: number;
  /** The new state that the parts are parsed into. */
  readonly state: State;
  /** The number of characters in all parts. */
  readonly total: number;
  readonly #partLength: number;
  readonly #reader: SnapshotReader;
  /** The parts that have been parsed, in order and without a gap. */
  readonly #parts: string[] = [];
  /** Parts that arrived out of order, by offset. */
  readonly #outOfOrder = new Map<number, string>();
  /** All parts before this offset have been requested. */
  #requestedUntil: number;
  /** The number of parts that `takePrefixToSave` has handed to the caller to save to disk. */
  #savedParts = 0;

  /** Takes the part length and the total from `first`. The caller must still call `add(first)`. */
  constructor(from: Uid, first: SnapshotChunk, state: State, knownServers: KnownServers) {
    this.from = from;
    this.instanceNumber = first.instanceNumber;
    this.state = state;
    this.total = first.total;
    this.#partLength = first.text.length;
    this.#requestedUntil = first.text.length;
    this.#reader = new SnapshotReader(knownServers, state);
  }

  /** The number of characters parsed so far. */
  get parsedLength(): number {
    return Math.min(this.total, this.#parts.length * this.#partLength);
  }

  /** Returns whether this part was requested and has not arrived yet. */
  isExpected({ instanceNumber, total, offset, text }: SnapshotChunk): boolean {
    return (
      instanceNumber === this.instanceNumber &&
      total === this.total &&
      offset >= this.parsedLength &&
      offset < this.#requestedUntil &&
      offset % this.#partLength === 0 &&
      text.length === Math.min(this.#partLength, total - offset) &&
      !this.#outOfOrder.has(offset)
    );
  }

  /**
   * Adds a part for which `isExpected` is true, and parses up to the first missing part. Returns
   * the snapshot's header once all parts are parsed, and null before. Throws if the snapshot is
   * invalid.
   */
  add({ offset, text }: SnapshotChunk): SnapshotHeader | null {
    this.#outOfOrder.set(offset, text);
    for (;;) {
      const next = this.#outOfOrder.get(this.parsedLength);
      if (next === undefined) break;
      this.#outOfOrder.delete(this.parsedLength);
      this.#reader.add(next);
      this.#parts.push(next);
    }
    if (this.parsedLength < this.total) return null;
    const header = this.#reader.end();
    if (header.instanceNumber === this.instanceNumber) return header;
    throw new Error(WRONG_INSTANCE_MESSAGE);
  }

  /**
   * Returns the offsets to request now, and marks them as requested. Keeps at most
   * `maxPartsInFlight` requests open.
   */
  takeOffsetsToRequest(maxPartsInFlight: number): readonly number[] {
    const offsets: number[] = [];
    const until = Math.min(this.total, this.parsedLength + maxPartsInFlight * this.#partLength);
    for (; this.#requestedUntil < until; this.#requestedUntil += this.#partLength)
      offsets.push(this.#requestedUntil);
    return offsets;
  }

  /** The offsets of the parts that were requested and have not arrived. */
  get missingOffsets(): readonly number[] {
    const offsets: number[] = [];
    for (
      let offset = this.parsedLength;
      offset < this.#requestedUntil;
      offset += this.#partLength
    ) {
      if (!this.#outOfOrder.has(offset)) offsets.push(offset);
    }
    return offsets;
  }

  /** The prefix of the snapshot that has been parsed so far. */
  get parsedPrefix(): Snapshot {
    return { instanceNumber: this.instanceNumber, parts: [...this.#parts] };
  }

  /** Whether any part has been saved. */
  get isPartlySaved(): boolean {
    return this.#savedParts > 0;
  }

  /**
   * Returns `parsedPrefix` and marks it as saved, if at least `minCharacters` have been parsed
   * since the last save. Otherwise returns null.
   */
  takePrefixToSave(minCharacters: number): Snapshot | null {
    if ((this.#parts.length - this.#savedParts) * this.#partLength < minCharacters) return null;
    this.#savedParts = this.#parts.length;
    return this.parsedPrefix;
  }
}
