/**
 * `Log`: what if a server must not jump?
 *
 * In part I only the latest value counts, so a server that is behind may jump to where the others
 * are. Where every link counts, it needs those that it has missed. So every server keeps the latest
 * links: `log-sender.ts` sends them to a laggard, and `log-receiver.ts` closes instances with them.
 *
 * A log that is never cut grows for ever. But what all links up to some instance have made is a
 * state, and that does not grow with the number of links. A *snapshot* is that state, together with
 * what the chain remembers there: the lease, and which requests have had their effect. A server
 * that has a snapshot needs no link before it. So from time to time it takes one, and forgets the
 * oldest links. "From time to time" is a number of links, or of bytes, whichever comes first: a
 * few large values fill a memory as well as many small ones.
 *
 * Taking a snapshot takes no time: the data of the state never changes, so a reference to it is
 * enough. Writing it takes time. The server writes a few lines in each turn, and does its other
 * work in between (see `snapshot.ts`). So no turn is long, however large the state is.
 *
 * Two rules:
 *
 *   1. *An older snapshot is never installed.* A server has told clients what it has applied.
 *   2. *Nothing is cut before the snapshot is durable.* Snapshot and links are one state on disk,
 *      and one save replaces both. After a crash the disk has the old snapshot with all links
 *      since, or the new one with the rest. A large snapshot would make that save long. So its text
 *      is saved next to the old one while it is written, and the last save only says which of them
 *      counts.
 */

import { type ChainState, EMPTY_CHAIN, type Link, type RequestId } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Timer } from '../../environment.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import { MustStop } from '../../trouble/other-cluster.ts';
import { isLink } from '../../wire/fields.ts';
import { isRecord } from '../../wire/shapes.ts';
import type {} from './events.ts'; // declares the events that it traces
import { type LinkBlocks, LinkList } from './link-list.ts';
import { applyLink } from './links.ts';
import { bytesFor, SHARES } from './memory.ts';
import { MAX_PART } from './messages.ts';
import {
  isSnapshot,
  lengthOf,
  mixedDigest,
  type NewState,
  type Snapshot,
  SnapshotReader,
  type SnapshotSource,
  SnapshotWriter,
} from './snapshot.ts';

/**
 * The number of latest links to keep. When there are twice as many, a snapshot is taken, or when
 * they take twice their share of the memory.
 */
export const KEEP_LINKS = 10_000;

/**
 * The number of blocks of links: see `link-list.ts`. A full block is written a second time, as a
 * whole, so blocks are short.
 */
const BLOCKS = 400;

/** How many characters of a snapshot are written in one turn: about a millisecond's work. */
const STEP_LENGTH = 64_000;
/** Between two steps the server handles the messages that have arrived. */
const WRITE_ON_AFTER_MS = 1;

/** On disk: a snapshot, and all links from there, or from earlier, up to the open instance. */
export interface LogOnDisk extends LinkBlocks {
  readonly snapshot: Snapshot;
  /** Parts of the next snapshot, and of one that is being read from another server: see rule 2. */
  readonly written?: Snapshot;
  readonly read?: Snapshot;
  /** The instance of the first link; it may be before that of the snapshot. */
  readonly first: number;
}

/** Keeps the links since a snapshot, and takes a new one when they have become too many. */
export function Log<TBase extends Constructor<ReplicatedValue>>(Base: TBase) {
  return class Log extends Base {
    #snapshot!: Snapshot; // from `start` on
    /** The links before the open instance, without a gap. */
    #links!: LinkList; // the same
    /** Runs while a new snapshot is being written. */
    #writing: Timer | null = null;
    /**
     * The part of the new snapshot that is on disk, next to the valid one; null if there is none.
     */
    #written: Snapshot | null = null;
    #isRunning = false;

    /** The number of latest links to keep, if they are short. */
    protected get keepLinks(): number {
      return KEEP_LINKS;
    }

    /** The number of bytes of links to keep, if that is less. */
    protected get keepBytes(): number {
      return bytesFor(SHARES.links, this.environment);
    }

    /** The number of characters of a snapshot in one datagram. */
    protected get partLength(): number {
      return MAX_PART;
    }

    /** The number of characters of a snapshot to write in one turn. */
    protected get stepLength(): number {
      return STEP_LENGTH;
    }

    /** The instance of the oldest link that is kept. */
    get firstKept(): number {
      return this.instanceNumber - this.#links.length;
    }

    /** At most this many links from this instance on; null: the first of them is no longer kept. */
    linksFrom(instanceNumber: number, most: number): readonly Link[] | null {
      const start = instanceNumber - this.firstKept;
      return start < 0 ? null : this.#links.slice(start, most);
    }

    /** The snapshot that a laggard would get. */
    protected get snapshot(): Snapshot {
      return this.#snapshot;
    }

    /** The instance before which it ends. */
    get snapshotAt(): number {
      return this.#snapshot.instanceNumber;
    }

    /** Servers with the same open instance must have the same digest. */
    override get digest(): string {
      return mixedDigest(super.digest, this.stateDigest);
    }

    /** False while the state is rebuilt from the links on disk. */
    protected get isRunning(): boolean {
      return this.#isRunning;
    }

    // The state that the layers above build from the links.

    /** This link is chosen in this instance. */
    protected apply(_link: Link, _instanceNumber: number): void {}

    /** Requests have had these answers there; null: their clients do not wait. */
    protected applied(
      instanceNumber: number,
      requests: readonly (RequestId | null)[],
      answers: readonly string[],
    ): void {
      if (!this.isRunning) return; // it was traced before the restart
      const digest = this.stateDigest;
      this.environment.trace({ event: 'apply', instanceNumber, requests, answers, digest });
    }

    /** The present state, in pieces of JSON data. They describe it even if they are read later. */
    protected takeState(): Iterable<unknown> {
      return [];
    }

    /** An empty state, to be built from the pieces of `takeState`. */
    protected newState(): NewState {
      return NO_STATE;
    }

    /** The state in eight hexadecimal digits. */
    protected get stateDigest(): string {
      return NO_STATE.digest;
    }

    /** The source of a snapshot of the present state. */
    protected takeSnapshot(): SnapshotSource {
      const { instanceNumber, chain, digest } = this;
      return { head: { instanceNumber, chain, digest }, pieces: this.takeState() };
    }

    override start(): void {
      super.start();
      this.#isRunning = true;
      this.traceSnapshot('restored', this.instanceNumber, null, this.stateDigest);
    }

    override stop(): void {
      this.#writing?.cancel();
      super.stop();
    }

    protected override get kept(): LogOnDisk {
      return {
        snapshot: this.#snapshot,
        ...(this.#written === null ? {} : { written: this.#written }),
        first: this.firstKept,
        ...this.#links.kept,
      };
    }

    /** Applies all links since the snapshot again. Does not call `super`, which has no log. */
    protected override restore(kept: unknown): void {
      if (kept === undefined) {
        if (this.instanceNumber > 1) throw new MustStop(NOT_OF_A_STORE);
        this.#links = new LinkList(this.#blockLength);
        const head = { instanceNumber: 1, chain: EMPTY_CHAIN, digest: this.digest };
        const writer = new SnapshotWriter({ head, pieces: this.takeState() }, this.partLength);
        this.#snapshot = writer.write(Number.POSITIVE_INFINITY) as Snapshot;
        return;
      }
      const { snapshot, first, blocks, links } = this.#checked(kept);
      const state = this.newState();
      const reader = new SnapshotReader(this.knownServers, state);
      for (const part of snapshot.parts) reader.add(part);
      let { chain, instanceNumber } = reader.end();
      if (instanceNumber !== snapshot.instanceNumber) throw new Error(OF_ANOTHER_INSTANCE);
      state.use();
      this.#snapshot = snapshot;
      this.#links = new LinkList(this.#blockLength, { blocks, links });
      for (const link of [...blocks, links].flat().slice(instanceNumber - first)) {
        chain = applyLink(chain, link, instanceNumber);
        this.apply(link, instanceNumber);
        instanceNumber += 1;
      }
    }

    protected override advanced(link: Link | null): void {
      super.advanced(link);
      if (link === null) return;
      this.#links.push(link);
      this.apply(link, this.instanceNumber - 1);
      if (this.#isTooLong) this.#take();
    }

    /** Replaces the state and the links with this snapshot. */
    protected install(snapshot: Snapshot, state: NewState, chain: ChainState): void {
      this.#writing?.cancel();
      this.#writing = this.#written = null;
      state.use();
      this.#snapshot = snapshot;
      this.#links = new LinkList(this.#blockLength);
      this.jump(snapshot.instanceNumber, chain);
    }

    /** Whether a laggard is reading the snapshot. */
    protected get isBeingRead(): boolean {
      return false;
    }

    /**
     * Whether there are enough links for the next snapshot. While a laggard reads the present one,
     * it is kept longer, because otherwise the laggard could never finish a large one. And a large
     * state is not written again after only a few large values.
     */
    get #isTooLong(): boolean {
      const times = this.isBeingRead ? 4 : 2;
      const { length, bytes } = this.#links;
      if (length >= times * this.keepLinks) return true;
      return bytes >= times * this.#usualBytes;
    }

    get #isFarTooLong(): boolean {
      return this.#links.bytes >= 3 * this.#usualBytes;
    }

    get #usualBytes(): number {
      return Math.max(this.keepBytes, lengthOf(this.#snapshot) / 2);
    }

    /** Takes a snapshot, which is written in later turns. */
    #take(): void {
      if (this.#writing !== null) return;
      const { stateDigest } = this;
      this.#writeOn(new SnapshotWriter(this.takeSnapshot(), this.partLength), stateDigest);
    }

    #writeOn(writer: SnapshotWriter, digest: string): void {
      const bytesBefore = this.#links.bytes;
      this.#writing = this.environment.clock.after(WRITE_ON_AFTER_MS, () => {
        // Long links may arrive faster than short steps write, and would fill the memory.
        const newBytes = this.#isFarTooLong ? this.#links.bytes - bytesBefore : 0;
        const snapshot = writer.write(Math.max(this.stepLength, 2 * newBytes));
        if (snapshot === null || this.#written !== null) {
          this.#written = snapshot ?? writer.soFar;
          this.save();
        }
        if (snapshot === null) return this.#writeOn(writer, digest);
        this.#writing = this.#written = null;
        this.#cut(snapshot);
        this.traceSnapshot('taken', snapshot.instanceNumber, null, digest);
      });
    }

    /** Forgets the oldest links, but none since the snapshot. Rule 2 explains why that is safe. */
    #cut(snapshot: Snapshot): void {
      this.#snapshot = snapshot;
      const since = this.instanceNumber - snapshot.instanceNumber;
      const few = Math.min(this.keepLinks, this.#links.latestWithin(this.keepBytes));
      this.#links.forget(this.#links.length - Math.max(few, since));
    }

    get #blockLength(): number {
      return Math.ceil(this.keepLinks / BLOCKS);
    }

    /** Throws an error of one sentence if this is not a log, or not the log of this chain. */
    #checked(kept: unknown): LogOnDisk {
      const { knownServers: uids } = this;
      const { snapshot, first, blocks, links } = isRecord(kept) ? kept : {};
      const isListOfLinks = (list: unknown) =>
        Array.isArray(list) && list.every((link) => isLink(link, uids));
      const isWhole =
        isSnapshot(snapshot) &&
        Array.isArray(blocks) &&
        [...blocks, links].every(isListOfLinks) &&
        first === this.instanceNumber - [...blocks, links].flat().length &&
        first <= snapshot.instanceNumber &&
        snapshot.instanceNumber <= this.instanceNumber;
      if (!isWhole) throw new Error('its log is not what it must be');
      return kept as LogOnDisk;
    }

    protected traceSnapshot(
      what: 'taken' | 'restored' | 'reading' | 'installed',
      instanceNumber: number,
      from: Uid | null,
      digest: string | null,
    ): void {
      this.environment.trace({ event: 'snapshot', what, instanceNumber, from, digest });
    }
  };
}

export type Log = InstanceType<ReturnType<typeof Log<Constructor<ReplicatedValue>>>>;

const NOT_OF_A_STORE =
  'it was made without --store, and its values are no commands: start it without';

export const OF_ANOTHER_INSTANCE = 'it is of another instance than it says';

/** The state of a log without a layer above it that builds one. */
const NO_STATE: NewState = {
  digest: '00000000',
  add() {
    throw new Error('it holds a state, and there is none here');
  },
  use() {},
};
