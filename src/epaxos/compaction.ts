/**
 * `Compaction`: replaces old instances with snapshots.
 *
 * Instances cannot be kept until every server has executed them, because a server may never come
 * back. So from time to time a server proposes a barrier. All servers execute exactly the same
 * commands before a barrier, so they have the same state there. A snapshot of this state replaces
 * all earlier instances, at any server.
 *
 * A server that lacks these instances fetches the snapshot from a peer: see `catch-up.ts`.
 * Installing the snapshot loses nothing. That server has not executed the barrier yet, so every
 * command that it has executed comes before the barrier, and is in the snapshot.
 *
 * A snapshot is written incrementally, in the format of `store/log/snapshot.ts`. The instances
 * between the last two snapshots are kept for servers that are only a little behind.
 */

import { EMPTY_CHAIN } from '../chain.ts';
import type { Timer } from '../environment.ts';
import { isCount, MAX_NUMBER } from '../fields.ts';
import { checkKeeps } from '../helpers/checked-storage.ts';
import type { Constructor } from '../replicated-value.ts';
import {
  combineDigests,
  isSnapshot,
  type Snapshot,
  SnapshotReader,
  SnapshotWriter,
  type StateBuilder,
  snapshotTextLength,
} from '../store/log/snapshot.ts';
import { budgetBytes, linkBytes, MEMORY_BUDGETS } from '../store/machine/memory.ts';
import type {} from '../store/messages/events.ts'; // declares the event types that this file traces
import { digestOf } from '../store/messages/links.ts';
import { MAX_PART_BYTES, MAX_VOTERS } from '../store/messages/messages.ts';
import { FatalStateError } from '../validation/cluster-check.ts';
import { isIntegerBetween, isListOf, isObjectOf, isRecord } from '../validation/shapes.ts';
import { type InstancePages, isInstancePages } from './instance.ts';
import { createBarrier, type LastBarrier } from './interference.ts';
import type { Leaderless } from './leaderless.ts';
import type { Command } from './links.ts';
import { isBarrier } from './links.ts';
import { ExecutedSet, type SerializedExecutedSet } from './order.ts';

/** The number of executed instances between two barriers, unless the byte limit comes first. */
const INSTANCES_PER_BARRIER = 2_000;
/** A snapshot is written in steps, each of at least this many characters. */
const MIN_STEP_CHARACTERS = 64_000;
/** The pause between two such steps. */
const STEP_PAUSE_MS = 1;
/**
 * Compaction waits while a lagging server needs old instances. That server may never catch up, so
 * the wait ends when this many instances are in memory.
 */
const MAX_RETAINED_INSTANCES = 100_000;
/**
 * Compaction also stops waiting once the commands since the last snapshot take this many times the
 * memory that is allowed between two barriers (`#maxBytesPerBarrier`).
 */
const MAX_BYTES_FACTOR = 4;
/** An instance holds its command up to three times: as pre-accepted, accepted and committed. */
const COPIES_PER_COMMAND = 3;

/**
 * *Progress* runs from 0, just after a barrier, to 1, when the next one is due. Barriers are also
 * proposed for other reasons, such as a query of all keys. If the progress is still below this
 * value when a barrier executes, the server takes no snapshot there.
 */
const MIN_PROGRESS_FOR_SNAPSHOT = 1 / 2;
/**
 * The servers are ranked, so that they do not all propose a barrier at once. Each rank waits for
 * this much more progress than the one before it.
 */
const PROGRESS_PER_RANK = 1 / 2;
/** The tags of a snapshot's first two pieces: the executed instances, and the barrier. */
const EXECUTED_TAG = 'done';
const BARRIER_TAG = 'floor';

/** The state that an EPaxos server saves. The field names are part of the format on disk. */
export interface SavedInstances {
  readonly snapshot: Snapshot | null;
  /** The incomplete snapshot that is being written or received. */
  readonly next: Snapshot | null;
  /** The instances in memory. */
  readonly instances: InstancePages;
}

/** A builder that also restores the first two pieces of an EPaxos snapshot. */
export interface LeaderlessStateBuilder extends StateBuilder {
  /** The executed instances that the snapshot covers. */
  done: SerializedExecutedSet;
  /** The barrier at which the snapshot was taken. */
  floor: LastBarrier;
}

export function Compaction<TBase extends Constructor<Leaderless>>(Base: TBase) {
  return class Compaction extends Base {
    #snapshot: Snapshot | null = null;
    /** The incomplete snapshot that is being written. */
    #partialSnapshot: Snapshot | null = null;
    /**
     * The instances that every server executes before our latest barrier. The inherited set
     * `executedInstances` can be larger: it may also have instances that were committed as no-ops
     * and that the barrier does not depend on. A peer may execute the barrier without knowing of
     * those instances.
     */
    readonly #executedUpToBarrier = new ExecutedSet(this.uids.length);
    /** The contents of `#executedUpToBarrier` when the current snapshot was taken. */
    readonly #instancesInSnapshot = new ExecutedSet(this.uids.length);
    #instancesSinceBarrier = 0;
    #bytesSinceBarrier = 0;
    /** The memory used by the commands executed since the snapshot, in bytes. */
    #bytesSinceSnapshot = 0;
    /**
     * The barrier that was just executed. Its snapshot waits for the rest of its strongly connected
     * component.
     */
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

    /** The progress towards the next barrier: 0 just after the last one, and 1 when one is due. */
    get #barrierProgress(): number {
      const byteProgress = this.#bytesSinceBarrier / this.#maxBytesPerBarrier;
      return Math.max(this.#instancesSinceBarrier / this.instancesPerBarrier, byteProgress);
    }

    /** Maximum number of instances that are kept for a lagging server. */
    protected get maxRetainedInstances(): number {
      return MAX_RETAINED_INSTANCES;
    }

    /**
     * The length, in characters, of the parts into which a snapshot's text is split for sending.
     */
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

    /** The instances that a snapshot taken now would replace. */
    protected get executedUpToBarrier(): SerializedExecutedSet {
      return this.#executedUpToBarrier.serialized;
    }

    /** The instances that the current snapshot replaces. */
    protected get instancesInSnapshot(): SerializedExecutedSet {
      return this.#instancesInSnapshot.serialized;
    }

    protected isInSnapshot(number: number): boolean {
      return this.#instancesInSnapshot.has(number);
    }

    /** Captures the current state as snapshot pieces. Later commands must not change them. */
    protected captureStatePieces(): Iterable<unknown> {
      return [];
    }

    /** The version of the snapshot format that those pieces need. */
    protected get snapshotVersion(): number {
      return 1;
    }

    /** Returns an empty builder for a snapshot's pieces. The key-value store overrides this. */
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
      return this.proposeCommand(createBarrier(this.newLinkId())) !== null;
    }

    // Persistence.

    protected override get kept(): SavedInstances {
      return {
        snapshot: this.#snapshot,
        next: this.#partialSnapshot,
        instances: this.instancePages,
      };
    }

    protected override save(): void {
      checkKeeps(this.kept, ['snapshot', 'instances']);
      super.save();
    }

    protected override restore(saved: unknown): void {
      if (saved === undefined) return;
      if (!isSavedInstances(saved)) throw new FatalStateError(NOT_LEADERLESS_MESSAGE);
      const { snapshot, instances } = saved;
      if (!isInstancePages(instances, this.knownServers)) {
        throw new Error('the EPaxos instances in the saved state are invalid');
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
      // An EPaxos server never uses the Multi-Paxos log, so a state with one was saved without
      // `--leaderless`.
      const hasMultiPaxosLog = this.instanceNumber > 1 || this.acceptorState.promisedId !== null;
      if (hasMultiPaxosLog || !this.isAllowedToVote)
        throw new FatalStateError(NOT_LEADERLESS_MESSAGE);
    }

    override stop(): void {
      this.#writeTimer?.cancel();
      super.stop();
    }

    // Barriers and snapshots.

    /** Executes a command, and counts it towards the next barrier. */
    protected override executeCommitted(number: number, command: Command, version: number): void {
      super.executeCommitted(number, command, version);
      const bytes = COPIES_PER_COMMAND * linkBytes(command);
      this.#instancesSinceBarrier += 1;
      this.#bytesSinceBarrier += bytes;
      this.#bytesSinceSnapshot += bytes;
      this.#executedUpToBarrier.add(number);
      if (!isBarrier(command)) return;
      // Each dependency of a barrier stands for that instance and all earlier ones of its owner.
      const { after = [] } = this.findInstance(number)?.chosen ?? {};
      for (const dependency of after) this.#executedUpToBarrier.addUpTo(dependency);
      this.#executedBarrier = number;
    }

    /** Takes a snapshot or proposes a barrier, if one is due. */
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
      // The instance number of the last executed barrier decides which server has rank 0.
      const indexOfRankZero = this.conflictIndex.lastBarrier.number % servers;
      const rank = (this.ownIndex - indexOfRankZero + servers) % servers;
      return this.#barrierProgress >= 1 + rank * PROGRESS_PER_RANK && !this.#hasProposedBarrier;
    }

    #startSnapshotAt(instanceNumber: number): void {
      const isEarly = this.#barrierProgress < MIN_PROGRESS_FOR_SNAPSHOT;
      if (!isEarly) {
        this.#instancesSinceBarrier = 0;
        this.#bytesSinceBarrier = 0;
      }
      this.#hasProposedBarrier = false;
      // If another snapshot is being written or received, wait for a later barrier.
      if (isEarly || this.#partialSnapshot !== null || this.isReceivingSnapshot) return;
      const head = {
        instanceNumber,
        // The format includes the chain, which EPaxos leaves empty.
        chain: EMPTY_CHAIN,
        digest: combineDigests(digestOf(EMPTY_CHAIN), this.digest),
      };
      const executed = this.executedUpToBarrier;
      const pieces = snapshotPieces(
        executed,
        this.conflictIndex.lastBarrier,
        this.captureStatePieces(),
      );
      const writer = new SnapshotWriter(
        { head, version: this.snapshotVersion, pieces },
        this.partLength,
      );
      this.#partialSnapshot = writer.writtenPrefix;
      this.#writeSnapshot(writer, executed, this.#bytesSinceSnapshot);
    }

    /** Writes the snapshot in steps. `replacedBytes` is the memory of the commands it replaces. */
    #writeSnapshot(
      writer: SnapshotWriter,
      executed: SerializedExecutedSet,
      replacedBytes: number,
    ): void {
      const bytesBefore = this.#bytesSinceSnapshot;
      this.#writeTimer = this.environment.clock.after(STEP_PAUSE_MS, () => {
        if (this.#mustKeepSnapshot) {
          this.#partialSnapshot = null; // try again at a later barrier
          return;
        }
        // Write twice as much as has arrived since the last step. Otherwise large values could
        // outpace the writer and fill the memory.
        const arrivedBytes = this.#bytesSinceSnapshot - bytesBefore;
        const snapshot = writer.write(Math.max(MIN_STEP_CHARACTERS, 2 * arrivedBytes));
        this.#partialSnapshot = snapshot ?? writer.writtenPrefix;
        this.save();
        if (snapshot === null) return this.#writeSnapshot(writer, executed, replacedBytes);
        this.#bytesSinceSnapshot -= replacedBytes;
        this.#adoptSnapshot(snapshot, executed);
        this.save();
      });
    }

    /**
     * Abandons the snapshot being written, because a newer one is arriving. If the older snapshot
     * were adopted after the newer one, this server would lose track of executed instances and
     * could vote in them again.
     */
    protected abandonOwnSnapshot(): void {
      this.#writeTimer?.cancel();
      this.#partialSnapshot = null;
    }

    /** Whether to keep the current snapshot, and all instances since, for a lagging server. */
    get #mustKeepSnapshot(): boolean {
      if (this.instancesInMemory.size >= this.maxRetainedInstances) return false;
      const maxBytes = MAX_BYTES_FACTOR * this.#maxBytesPerBarrier;
      return this.#bytesSinceSnapshot < maxBytes && this.isSnapshotNeededByPeer;
    }

    /** Whether a lagging server still needs the current snapshot, or instances before it. */
    protected get isSnapshotNeededByPeer(): boolean {
      return false;
    }

    /** Whether this server is downloading a peer's snapshot. `catch-up.ts` overrides it. */
    protected get isReceivingSnapshot(): boolean {
      return false;
    }

    /** Makes this the current snapshot, and discards the instances that the previous one covers. */
    #adoptSnapshot(snapshot: Snapshot, executed: SerializedExecutedSet): void {
      this.#snapshot = snapshot;
      this.#partialSnapshot = null;
      this.discardExecutedInstances((number) => this.isInSnapshot(number));
      this.#instancesInSnapshot.merge(executed);
      const { instanceNumber } = snapshot;
      this.environment.trace({
        event: 'snapshot',
        what: 'taken',
        instanceNumber,
        from: null,
        digest: this.digest,
      });
    }

    /** Installs a snapshot: replaces the state, and marks the instances it covers as executed. */
    protected installSnapshot(builder: LeaderlessStateBuilder, snapshot: Snapshot): void {
      const { done, floor } = builder;
      this.markExecuted(done);
      this.conflictIndex.resetToBarrier(floor);
      this.#snapshot = snapshot;
      this.#executedUpToBarrier.merge(done);
      this.#instancesInSnapshot.merge(done);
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
          if (tag === EXECUTED_TAG && isSerializedExecutedSet(data)) this.done = data;
          else if (tag === BARRIER_TAG && isLastBarrier(data)) this.floor = data;
          else state.add(piece); // rejects unknown pieces
        },
        use: () => state.use(),
      };
    }
  };
}

export type Compaction = InstanceType<ReturnType<typeof Compaction<Constructor<Leaderless>>>>;

const NOT_LEADERLESS_MESSAGE = 'the saved state was written without --leaderless: omit that flag';

function isSavedInstances(saved: unknown): saved is SavedInstances {
  if (!isRecord(saved)) return false;
  const { snapshot, instances } = saved;
  return (snapshot === null || isSnapshot(snapshot)) && isRecord(instances);
}

/**
 * Validates the instance numbers in an `ExecutedSet`. The set marks a server whose first instance
 * is not yet executed with 0 or a negative number.
 */
const isInstanceNumberList = isListOf(isIntegerBetween(-MAX_VOTERS, MAX_NUMBER));

function isSerializedExecutedSet(value: unknown): value is SerializedExecutedSet {
  return (
    Array.isArray(value) &&
    value.length === 2 &&
    value.every((list) => isInstanceNumberList(list, []))
  );
}

function isLastBarrier(value: unknown): value is LastBarrier {
  return isObjectOf({ number: isCount, version: isCount })(value, []);
}

function* snapshotPieces(
  executed: SerializedExecutedSet,
  barrier: LastBarrier,
  state: Iterable<unknown>,
): Generator<unknown> {
  yield [EXECUTED_TAG, executed];
  yield [BARRIER_TAG, barrier];
  yield* state;
}
