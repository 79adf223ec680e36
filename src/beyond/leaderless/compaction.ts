/**
 * `Compaction`: compaction for EPaxos. Snapshots replace old instances.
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
 *
 * A snapshot is a sequence of *pieces*, each one line of JSON, and an `ExecutedSet` serializes as
 * its `piece`. From the layers below, `executedInstances` is the set of executed instances, and
 * `conflictIndex.floor` is the last executed barrier. A *component* is a group of commands that depend on
 * each other and are executed together.
 */

import { EMPTY_CHAIN } from '../../chain.ts';
import type { Timer } from '../../environment.ts';
import type { Constructor } from '../../replicated-value.ts';
import { FatalStateError } from '../../trouble/cluster-check.ts';
import { isCount, MAX_NUMBER } from '../../wire/fields.ts';
import { isIntegerBetween, isListOf, isObjectOf, isRecord } from '../../wire/shapes.ts';
import type {} from '../store/events.ts'; // declares the events that it traces
import { digestOf } from '../store/links.ts';
import { budgetBytes, linkBytes, MEMORY_BUDGETS } from '../store/memory.ts';
import { MAX_PART_BYTES, MAX_VOTERS } from '../store/messages.ts';
import {
  combineDigests,
  isSnapshot,
  type Snapshot,
  SnapshotReader,
  SnapshotWriter,
  type StateBuilder,
  snapshotTextLength,
} from '../store/snapshot.ts';
import { type InstancePages, isInstancePages } from './instance.ts';
import { isBarrier, type LastBarrier } from './interference.ts';
import type { Leaderless } from './leaderless.ts';
import type { Command } from './links.ts';
import { ExecutedSet } from './order.ts';

/** The number of executed instances between two barriers, unless the byte limit comes first. */
const INSTANCES_PER_BARRIER = 2_000;
/** The minimum number of characters of a snapshot that one step writes. */
const MIN_STEP_CHARACTERS = 64_000;
/** The pause between two such steps. */
const STEP_PAUSE_MS = 1;
/** Compaction stops waiting for a lagging server at this many instances: it may never catch up. */
const MAX_RETAINED_INSTANCES = 100_000;
/** It also stops waiting when commands use this many times the byte limit between barriers. */
const MAX_BYTES_FACTOR = 4;
/** An instance holds its command up to three times: as seen, as accepted and as chosen. */
const COPIES_PER_COMMAND = 3;

/** The saved state, apart from the chain, which stays empty. */
export interface SavedInstances {
  readonly snapshot: Snapshot | null;
  /** The incomplete snapshot that is being written or received. */
  readonly next: Snapshot | null;
  readonly instances: InstancePages;
}

/** A state that is being built, and the instances that it includes. */
export interface LeaderlessStateBuilder extends StateBuilder {
  /** The executed instances. */
  done: ExecutedSet['serialized'];
  /** The barrier at which the snapshot was taken. */
  floor: LastBarrier;
}

export function Compaction<TBase extends Constructor<Leaderless>>(Base: TBase) {
  return class Compaction extends Base {
    #snapshot: Snapshot | null = null;
    /** The incomplete snapshot that is being written. */
    #partialSnapshot: Snapshot | null = null;
    /**
     * The instances that every server has executed once it has passed this server's last barrier.
     * This can be fewer than `executedInstances`: a no-op is not ordered, so peers may not know of it unless
     * the barrier depends on it.
     */
    readonly #shared = new ExecutedSet(this.uids.length);
    /** The instances that the current snapshot replaces: `#shared` at the time of its barrier. */
    readonly #replaced = new ExecutedSet(this.uids.length);
    #instancesSinceBarrier = 0;
    #bytesSinceBarrier = 0;
    /** The memory used by the commands executed since the snapshot, in bytes. */
    #bytesSinceSnapshot = 0;
    /** The barrier just executed, until the rest of its strongly connected component is done. */
    #executedBarrier: number | null = null;
    #hasProposedBarrier = false;
    #writeTimer: Timer | null = null;

    /** The number of executed instances between two barriers. */
    protected get instancesPerBarrier(): number {
      return INSTANCES_PER_BARRIER;
    }

    /**
     * The byte limit for the commands between two barriers. It grows with the snapshot, so that a
     * large state is not rewritten after only a few large values.
     */
    get #maxBytesPerBarrier(): number {
      const snapshotLength = this.#snapshot === null ? 0 : snapshotTextLength(this.#snapshot);
      return Math.max(budgetBytes(MEMORY_BUDGETS.links, this.environment), snapshotLength / 2);
    }

    /** The progress towards the next barrier, which is due at 1. */
    get #barrierProgress(): number {
      const bytes = this.#bytesSinceBarrier / this.#maxBytesPerBarrier;
      return Math.max(this.#instancesSinceBarrier / this.instancesPerBarrier, bytes);
    }

    /** Maximum number of instances that are kept for a lagging server. */
    protected get maxRetainedInstances(): number {
      return MAX_RETAINED_INSTANCES;
    }

    /** The length of the parts of a snapshot, in characters. */
    protected get partLength(): number {
      return MAX_PART_BYTES;
    }

    /** The latest complete snapshot, or null if there is none yet. */
    protected get snapshot(): Snapshot | null {
      return this.#snapshot;
    }

    /** The instance number of the snapshot's barrier, or 0 if there is no snapshot. */
    protected get snapshotInstance(): number {
      return this.#snapshot?.instanceNumber ?? 0;
    }

    /** The instances that a snapshot taken now would replace: see `#shared`. */
    protected get executedUpToBarrier(): ExecutedSet['serialized'] {
      return this.#shared.serialized;
    }

    /** The instances that the current snapshot replaces. */
    protected get instancesInSnapshot(): ExecutedSet['serialized'] {
      return this.#replaced.serialized;
    }

    /** Whether the present snapshot includes this instance. */
    protected isInSnapshot(number: number): boolean {
      return this.#replaced.has(number);
    }

    /** Captures the current state as snapshot pieces. Later commands must not change them. */
    protected captureStatePieces(): Iterable<unknown> {
      return [];
    }

    /** Returns an empty builder, which a snapshot's pieces are added to. `Store` overrides it. */
    protected createStateBuilder(): StateBuilder {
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
    protected proposeBarrier(): boolean {
      return this.proposeCommand({ read: null, id: this.newLinkId() }) !== null;
    }

    // Persistence.

    /** The state that this layer saves to disk. */
    protected override get kept(): SavedInstances {
      return {
        snapshot: this.#snapshot,
        next: this.#partialSnapshot,
        instances: this.instancePages,
      };
    }

    protected override restore(saved: unknown): void {
      if (saved === undefined) return;
      if (!isSavedInstances(saved)) throw new FatalStateError(NOT_LEADERLESS_MESSAGE);
      const { snapshot, instances } = saved;
      if (!isInstancePages(instances, this.knownServers)) {
        throw new Error('its stored instances are invalid');
      }
      if (snapshot !== null) {
        const builder = this.createSnapshotBuilder();
        const reader = new SnapshotReader(this.knownServers, builder);
        for (const part of snapshot.parts) reader.add(part);
        reader.end();
        this.installSnapshot(builder, snapshot);
      }
      this.restoreInstancePages(instances);
    }

    override start(): void {
      super.start();
      // A leaderless server never uses the chain of part I, so this state is from another mode.
      const hasChain = this.instanceNumber > 1 || this.acceptorState.promisedId !== null;
      if (hasChain || !this.canVote) throw new FatalStateError(NOT_LEADERLESS_MESSAGE);
    }

    override stop(): void {
      this.#writeTimer?.cancel();
      super.stop();
    }

    // Barriers and snapshots.

    /** Executes a command, and counts it towards the next barrier. */
    protected override executeCommand(number: number, command: Command, version: number): void {
      super.executeCommand(number, command, version);
      const bytes = COPIES_PER_COMMAND * linkBytes(command);
      this.#instancesSinceBarrier += 1;
      this.#bytesSinceBarrier += bytes;
      this.#bytesSinceSnapshot += bytes;
      this.#shared.add(number);
      if (!isBarrier(command)) return;
      // A barrier's dependencies (`after`) stand for all instances of each owner up to that one.
      for (const last of this.findInstance(number)?.chosen?.after ?? []) this.#shared.addUpTo(last);
      this.#executedBarrier = number;
    }

    /** After each executed component: takes a snapshot or proposes a barrier, if one is due. */
    protected override onComponentExecuted(): void {
      super.onComponentExecuted();
      if (this.#executedBarrier !== null) this.#startSnapshotAt(this.#executedBarrier);
      this.#executedBarrier = null;
      if (this.#shouldProposeBarrier) this.#hasProposedBarrier = this.proposeBarrier();
    }

    /**
     * Whether this server should propose a barrier now. The servers' thresholds are staggered, so
     * normally one proposes it, and the others step in only if it does not.
     */
    get #shouldProposeBarrier(): boolean {
      const servers = this.uids.length;
      // This server's position in a rotation that depends on the last barrier.
      const rank =
        (this.ownIndex - (this.conflictIndex.lastBarrier.number % servers) + servers) % servers;
      return this.#barrierProgress >= 1 + rank / 2 && !this.#hasProposedBarrier;
    }

    #startSnapshotAt(instanceNumber: number): void {
      const isEarly = this.#barrierProgress < 1 / 2; // the barrier is for a query of all keys
      if (!isEarly) {
        this.#instancesSinceBarrier = 0;
        this.#bytesSinceBarrier = 0;
      }
      this.#hasProposedBarrier = false;
      // Only one snapshot is written or received at a time. A later barrier will take the next.
      if (isEarly || this.#partialSnapshot !== null || this.isReceivingSnapshot) return;
      const { digest } = this;
      const head = {
        instanceNumber,
        chain: EMPTY_CHAIN,
        digest: combineDigests(digestOf(EMPTY_CHAIN), digest),
      };
      const executed = this.executedUpToBarrier;
      const pieces = snapshotPieces(
        executed,
        this.conflictIndex.lastBarrier,
        this.captureStatePieces(),
      );
      const writer = new SnapshotWriter({ head, pieces }, this.partLength);
      this.#partialSnapshot = writer.writtenPrefix; // the text written so far
      this.#writeSnapshot(writer, executed, this.#bytesSinceSnapshot);
    }

    /** Writes the snapshot in steps. `bytes` is the memory of the commands that it replaces. */
    #writeSnapshot(
      writer: SnapshotWriter,
      executed: ExecutedSet['serialized'],
      bytes: number,
    ): void {
      const bytesBefore = this.#bytesSinceSnapshot;
      this.#writeTimer = this.environment.clock.after(STEP_PAUSE_MS, () => {
        if (this.#mustKeepSnapshot) {
          this.#partialSnapshot = null; // try again at a later barrier
          return;
        }
        // The step grows with the load. Otherwise large values could outpace it and fill the
        // memory.
        const snapshot = writer.write(
          Math.max(MIN_STEP_CHARACTERS, 2 * (this.#bytesSinceSnapshot - bytesBefore)),
        );
        this.#partialSnapshot = snapshot ?? writer.writtenPrefix;
        this.save();
        if (snapshot === null) return this.#writeSnapshot(writer, executed, bytes);
        this.#bytesSinceSnapshot -= bytes;
        this.#adoptSnapshot(snapshot, executed);
        this.save();
      });
    }

    /**
     * Abandons the snapshot being written, because a newer one is arriving. If the older one
     * replaced it, this server would lose track of executed instances and could vote in them again.
     */
    protected abandonOwnSnapshot(): void {
      this.#writeTimer?.cancel();
      this.#partialSnapshot = null;
    }

    /** Whether to keep the current snapshot, and all instances since, for a lagging server. */
    get #mustKeepSnapshot(): boolean {
      if (this.instancesInMemory.size >= this.maxRetainedInstances) return false;
      const maxBytes = MAX_BYTES_FACTOR * this.#maxBytesPerBarrier;
      return this.#bytesSinceSnapshot < maxBytes && this.isSnapshotBeingDownloaded;
    }

    /** Whether a lagging server still needs the current snapshot, or instances before it. */
    protected get isSnapshotBeingDownloaded(): boolean {
      return false;
    }

    /** Whether this server is receiving a snapshot from a peer. */
    protected get isReceivingSnapshot(): boolean {
      return false;
    }

    /** Makes this the current snapshot, and discards the instances that the previous one covers. */
    #adoptSnapshot(snapshot: Snapshot, executed: ExecutedSet['serialized']): void {
      this.#snapshot = snapshot;
      this.#partialSnapshot = null;
      this.discardExecutedInstances((number) => this.isInSnapshot(number));
      this.#replaced.merge(executed);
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
    protected installSnapshot(builder: LeaderlessStateBuilder, snapshot: Snapshot): void {
      this.markExecuted(builder.done);
      this.conflictIndex.resetToBarrier(builder.floor);
      this.#snapshot = snapshot;
      this.#shared.merge(builder.done);
      this.#replaced.merge(builder.done);
      this.#instancesSinceBarrier = 0;
      this.#bytesSinceBarrier = 0;
      this.#bytesSinceSnapshot = 0;
      this.#hasProposedBarrier = false;
      builder.use();
    }

    /** Returns a builder for a snapshot's state. The first two pieces describe the barrier. */
    protected createSnapshotBuilder(): LeaderlessStateBuilder {
      const state = this.createStateBuilder();
      return {
        done: this.executedInstances.serialized,
        floor: this.conflictIndex.lastBarrier,
        get digest() {
          return state.digest;
        },
        add(piece) {
          const [tag, data] = Array.isArray(piece) ? piece : [];
          if (tag === 'done' && isExecutedSetData(data)) this.done = data;
          else if (tag === 'floor' && isLastBarrier(data)) this.floor = data;
          else state.add(piece); // rejects unknown pieces
        },
        use: () => state.use(),
      };
    }
  };
}

export type Compaction = InstanceType<ReturnType<typeof Compaction<Constructor<Leaderless>>>>;

const NOT_LEADERLESS_MESSAGE =
  'it was written without --leaderless: omit that flag, or choose another --state-dir';

function isSavedInstances(saved: unknown): saved is SavedInstances {
  if (!isRecord(saved)) return false;
  const { snapshot, instances } = saved;
  return (snapshot === null || isSnapshot(snapshot)) && isRecord(instances);
}

const isNumberList = isListOf(isIntegerBetween(-MAX_VOTERS, MAX_NUMBER));

function isExecutedSetData(value: unknown): value is ExecutedSet['serialized'] {
  return (
    Array.isArray(value) && value.length === 2 && value.every((list) => isNumberList(list, []))
  );
}

function isLastBarrier(value: unknown): value is LastBarrier {
  return isObjectOf({ number: isCount, version: isCount })(value, []);
}

function* snapshotPieces(
  executed: ExecutedSet['serialized'],
  barrier: LastBarrier,
  state: Iterable<unknown>,
): Generator<unknown> {
  yield ['done', executed];
  yield ['floor', barrier];
  yield* state;
}
