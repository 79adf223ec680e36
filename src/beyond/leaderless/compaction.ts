/**
 * `Forgetting`: compaction for EPaxos. Snapshots replace old instances.
 *
 * Instances cannot be kept until every server has executed them, because a server may never come
 * back. So from time to time a server proposes a *barrier*, a command that depends
 * on all instances known so far. All servers execute exactly the same commands before a barrier, so
 * they have the same state there. A snapshot of this state replaces all earlier instances, at any
 * server.
 *
 * A server that lacks these instances fetches the snapshot from a peer: see `catch-up.ts`. It loses
 * nothing: it has not executed the barrier yet, so everything that it did execute comes before the
 * barrier, and is in the snapshot.
 *
 * A snapshot is written incrementally, as in part II, and in the same format. The instances between
 * the last two snapshots are kept for servers that are only a little behind.
 */

import { EMPTY_CHAIN } from '../../chain.ts';
import type { Timer } from '../../environment.ts';
import type { Constructor } from '../../replicated-value.ts';
import { MustStop } from '../../trouble/cluster-check.ts';
import { isCount, MAX_NUMBER } from '../../wire/fields.ts';
import { isListOf, isObjectOf, isRecord, isWhole } from '../../wire/shapes.ts';
import type {} from '../store/events.ts'; // declares the events that it traces
import { digestOf } from '../store/links.ts';
import { bytesFor, linkBytes, SHARES } from '../store/memory.ts';
import { MAX_PART, MAX_VOTERS } from '../store/messages.ts';
import {
  isSnapshot,
  lengthOf,
  mixedDigest,
  type NewState,
  type Snapshot,
  SnapshotReader,
  SnapshotWriter,
} from '../store/snapshot.ts';
import { isStates, type States } from './instance.ts';
import { type Floor, isMoment } from './interference.ts';
import type { Leaderless } from './leaderless.ts';
import type { Command } from './links.ts';
import { Done } from './order.ts';

/** The number of executed instances between two barriers, unless the byte limit comes first. */
const MOMENT_EVERY = 2_000;
/** The minimum number of characters of a snapshot that one step writes. */
const STEP = 64_000;
/** The pause between two such steps. */
const STEP_PAUSE_MS = 1;
/** Compaction stops waiting for a lagging server at this many instances: it may never catch up. */
const MAX_KEPT = 100_000;
/** It also stops waiting when commands use this many times the byte limit between barriers. */
const MAX_BYTES_FACTOR = 4;
/** An instance holds its command up to three times: as seen, as accepted and as chosen. */
const COPIES = 3;

/** The saved state, apart from the chain, which stays empty. */
export interface KeptInstances {
  readonly snapshot: Snapshot | null;
  /** The incomplete snapshot that is being written or received. */
  readonly next: Snapshot | null;
  readonly instances: States;
}

/** A state that is being built, and the instances that it includes. */
export interface MadeState extends NewState {
  /** The executed instances. */
  done: Done['piece'];
  /** The barrier at which the snapshot was taken. */
  floor: Floor;
}

export function Forgetting<TBase extends Constructor<Leaderless>>(Base: TBase) {
  return class Compaction extends Base {
    #snapshot: Snapshot | null = null;
    /** The incomplete snapshot that is being written. */
    #next: Snapshot | null = null;
    /**
     * The instances that every server has executed once it has passed this server's last barrier.
     * This can be fewer than `finished`: a no-op is not ordered, so peers may not know of it unless
     * the barrier depends on it.
     */
    readonly #shared = new Done(this.uids.length);
    /** The instances that the current snapshot replaces: `#shared` at the time of its barrier. */
    readonly #replaced = new Done(this.uids.length);
    #sinceMoment = 0;
    #bytesSinceMoment = 0;
    /** The memory used by the commands executed since the snapshot, in bytes. */
    #bytesSinceSnapshot = 0;
    /** The barrier just executed, until the rest of its strongly connected component is done. */
    #passed: number | null = null;
    #hasBegunMoment = false;
    #writing: Timer | null = null;

    /** The number of executed instances between two barriers. */
    protected get momentEvery(): number {
      return MOMENT_EVERY;
    }

    /**
     * The byte limit for the commands between two barriers. It grows with the snapshot, so that a
     * large state is not rewritten after only a few large values.
     */
    get #bytesFromMomentToMoment(): number {
      const written = this.#snapshot === null ? 0 : lengthOf(this.#snapshot);
      return Math.max(bytesFor(SHARES.links, this.environment), written / 2);
    }

    /** The progress towards the next barrier, which is due at 1. */
    get #progress(): number {
      const bytes = this.#bytesSinceMoment / this.#bytesFromMomentToMoment;
      return Math.max(this.#sinceMoment / this.momentEvery, bytes);
    }

    /** Maximum number of instances that are kept for a lagging server. */
    protected get mostKept(): number {
      return MAX_KEPT;
    }

    /** The length of the parts of a snapshot, in characters. */
    protected get partLength(): number {
      return MAX_PART;
    }

    /** The latest complete snapshot, or null if there is none yet. */
    protected get snapshot(): Snapshot | null {
      return this.#snapshot;
    }

    /** The instance number of the snapshot's barrier, or 0 if there is no snapshot. */
    protected get snapshotAt(): number {
      return this.#snapshot?.instanceNumber ?? 0;
    }

    /** The instances that a snapshot taken now would replace: see `#shared`. */
    protected get shared(): Done['piece'] {
      return this.#shared.piece;
    }

    /** The instances that the current snapshot replaces. */
    protected get replaced(): Done['piece'] {
      return this.#replaced.piece;
    }

    /** Whether the present snapshot includes this instance. */
    protected isReplaced(number: number): boolean {
      return this.#replaced.has(number);
    }

    /** Captures the current state as snapshot pieces. Later commands must not change them. */
    protected takeState(): Iterable<unknown> {
      return [];
    }

    /** Returns an empty builder, which a snapshot's pieces are added to. `Store` overrides it. */
    protected newState(): NewState {
      return { digest: this.stateDigest, add: () => {}, use: () => {} };
    }

    /** A digest of the state, as eight hexadecimal digits. */
    protected get stateDigest(): string {
      return '00000000';
    }

    override get digest(): string {
      return this.stateDigest;
    }

    /** Proposes a barrier. Returns false if it would have too many dependencies. */
    protected beginMoment(): boolean {
      return this.begin({ read: null, id: this.newLinkId() }) !== null;
    }

    // Persistence.

    /** The state that this layer saves to disk. */
    protected override get kept(): KeptInstances {
      return { snapshot: this.#snapshot, next: this.#next, instances: this.states };
    }

    protected override restore(kept: unknown): void {
      if (kept === undefined) return;
      if (!isKept(kept)) throw new MustStop(WHY_NOT_OURS);
      const { snapshot, instances } = kept;
      if (!isStates(instances, this.knownServers)) {
        throw new Error('its stored instances are invalid');
      }
      if (snapshot !== null) {
        const made = this.newMadeState();
        const reader = new SnapshotReader(this.knownServers, made);
        for (const part of snapshot.parts) reader.add(part);
        reader.end();
        this.use(made, snapshot);
      }
      this.restoreStates(instances);
    }

    override start(): void {
      super.start();
      const hasChain = this.instanceNumber > 1 || this.acceptorState.promisedId !== null;
      if (hasChain || !this.votes) throw new MustStop(WHY_NOT_OURS);
    }

    override stop(): void {
      this.#writing?.cancel();
      super.stop();
    }

    // Barriers and snapshots.

    /** Executes a command, and counts it towards the next barrier. */
    protected override carryOut(number: number, command: Command, version: number): void {
      super.carryOut(number, command, version);
      const bytes = COPIES * linkBytes(command);
      this.#sinceMoment += 1;
      this.#bytesSinceMoment += bytes;
      this.#bytesSinceSnapshot += bytes;
      this.#shared.add(number);
      if (!isMoment(command)) return;
      for (const last of this.known(number)?.chosen?.after ?? []) this.#shared.addUpTo(last);
      this.#passed = number;
    }

    /** After each executed component: takes a snapshot or proposes a barrier, if one is due. */
    protected override circleIsDone(): void {
      super.circleIsDone();
      if (this.#passed !== null) this.#passMoment(this.#passed);
      this.#passed = null;
      if (this.#isItsTurn) this.#hasBegunMoment = this.beginMoment();
    }

    /**
     * Whether this server should propose a barrier now. The servers' thresholds are staggered, so
     * normally one proposes it, and the others step in only if it does not.
     */
    get #isItsTurn(): boolean {
      const servers = this.uids.length;
      const rank = (this.index - (this.places.floor.number % servers) + servers) % servers;
      return this.#progress >= 1 + rank / 2 && !this.#hasBegunMoment;
    }

    #passMoment(instanceNumber: number): void {
      const isEarly = this.#progress < 1 / 2; // the barrier is for a query of all keys
      if (!isEarly) {
        this.#sinceMoment = 0;
        this.#bytesSinceMoment = 0;
      }
      this.#hasBegunMoment = false;
      // Only one snapshot is written or received at a time. A later barrier will take the next.
      if (isEarly || this.#next !== null || this.isReading) return;
      const { digest } = this;
      const head = {
        instanceNumber,
        chain: EMPTY_CHAIN,
        digest: mixedDigest(digestOf(EMPTY_CHAIN), digest),
      };
      const done = this.shared;
      const pieces = piecesOf(done, this.places.floor, this.takeState());
      const writer = new SnapshotWriter({ head, pieces }, this.partLength);
      this.#next = writer.soFar;
      this.#write(writer, done, this.#bytesSinceSnapshot);
    }

    /** Writes the snapshot in steps. `bytes` is the memory of the commands that it replaces. */
    #write(writer: SnapshotWriter, done: Done['piece'], bytes: number): void {
      const bytesBefore = this.#bytesSinceSnapshot;
      this.#writing = this.environment.clock.after(STEP_PAUSE_MS, () => {
        if (this.#mustKeepSnapshot) {
          this.#next = null; // try again at a later barrier
          return;
        }
        // The step grows with the load. Otherwise large values could outpace it and fill the
        // memory.
        const snapshot = writer.write(Math.max(STEP, 2 * (this.#bytesSinceSnapshot - bytesBefore)));
        this.#next = snapshot ?? writer.soFar;
        this.save();
        if (snapshot === null) return this.#write(writer, done, bytes);
        this.#bytesSinceSnapshot -= bytes;
        this.#keep(snapshot, done);
        this.save();
      });
    }

    /**
     * Abandons the snapshot being written, because a newer one is arriving. If the older one
     * replaced it, this server would lose track of executed instances and could vote in them again.
     */
    protected stopWriting(): void {
      this.#writing?.cancel();
      this.#next = null;
    }

    /** Whether to keep the current snapshot, and all instances since, for a lagging server. */
    get #mustKeepSnapshot(): boolean {
      if (this.all.size >= this.mostKept) return false;
      const maxBytes = MAX_BYTES_FACTOR * this.#bytesFromMomentToMoment;
      return this.#bytesSinceSnapshot < maxBytes && this.isBeingRead;
    }

    /** Whether a lagging server still needs the current snapshot, or instances before it. */
    protected get isBeingRead(): boolean {
      return false;
    }

    /** Whether this server is receiving a snapshot from a peer. */
    protected get isReading(): boolean {
      return false;
    }

    /** Makes this the current snapshot, and discards the instances that the previous one covers. */
    #keep(snapshot: Snapshot, done: Done['piece']): void {
      this.#snapshot = snapshot;
      this.#next = null;
      this.forget((number) => this.isReplaced(number));
      this.#replaced.include(done);
      const { instanceNumber } = snapshot;
      const { digest } = this;
      this.environment.trace({
        event: 'snapshot',
        what: 'taken',
        instanceNumber,
        from: null,
        digest,
      });
    }

    /** Installs a snapshot: replaces the state, and marks the instances it covers as executed. */
    protected use(made: MadeState, snapshot: Snapshot): void {
      this.finish(made.done);
      this.places.restore(made.floor);
      this.#snapshot = snapshot;
      this.#shared.include(made.done);
      this.#replaced.include(made.done);
      this.#sinceMoment = 0;
      this.#bytesSinceMoment = 0;
      this.#bytesSinceSnapshot = 0;
      this.#hasBegunMoment = false;
      made.use();
    }

    /** Returns a builder for a snapshot's state. The first two pieces describe the barrier. */
    protected newMadeState(): MadeState {
      const state = this.newState();
      return {
        done: this.finished.piece,
        floor: this.places.floor,
        get digest() {
          return state.digest;
        },
        add(piece) {
          const [of, what] = Array.isArray(piece) ? piece : [];
          if (of === 'done' && isDone(what)) this.done = what;
          else if (of === 'floor' && isFloor(what)) this.floor = what;
          else state.add(piece); // rejects unknown pieces
        },
        use: () => state.use(),
      };
    }
  };
}

export type Forgetting = InstanceType<ReturnType<typeof Forgetting<Constructor<Leaderless>>>>;

const WHY_NOT_OURS =
  'it was written without --leaderless: omit that flag, or choose another --state-dir';

function isKept(kept: unknown): kept is KeptInstances {
  if (!isRecord(kept)) return false;
  const { snapshot, instances } = kept;
  return (snapshot === null || isSnapshot(snapshot)) && isRecord(instances);
}

const isNumbers = isListOf(isWhole(-MAX_VOTERS, MAX_NUMBER));

function isDone(value: unknown): value is Done['piece'] {
  return Array.isArray(value) && value.length === 2 && value.every((one) => isNumbers(one, []));
}

function isFloor(value: unknown): value is Floor {
  return isObjectOf({ number: isCount, version: isCount })(value, []);
}

function* piecesOf(
  done: Done['piece'],
  floor: Floor,
  state: Iterable<unknown>,
): Generator<unknown> {
  yield ['done', done];
  yield ['floor', floor];
  yield* state;
}
