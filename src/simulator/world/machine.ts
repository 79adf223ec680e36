/**
 * A simulated machine that runs one server: its monotonic clock and wall clock, its disk, and a
 * process that is running, paused or down. It provides the replica's environment and injects
 * crashes: in the middle of a save, between a save and the message that depends on it, or halfway
 * through a broadcast. *True time* is the simulation's own time, from which the clocks may drift.
 *
 * A turn takes no time unless the disk is slow. With a slow disk, the turn's code still runs
 * synchronously, but each save adds `saveMs` to the time that the code sees. The effects that
 * follow a save, such as messages, are delayed until that time. The next turn waits for all the
 * saves. If the process is killed during a save, only the effects before that save have happened,
 * and the disk holds what it held before the save.
 */

import type { Uid } from '../../composable-paxos.ts';
import type { ClientAddress, Environment, Timer } from '../../environment.ts';
import { MAX_NUMBER } from '../../fields.ts';
import { sealStorage } from '../../helpers/checked-storage.ts';
import { LinkCheck } from '../../layers/link-check.ts';
import { HeldTimers } from '../../layers/lost-disk/held-timers.ts';
import type { IdRecord } from '../../layers/lost-disk/id-record.ts';
import { readOutline } from '../../layers/lost-disk/storage-id-claims.ts';
import type { Claim } from '../../layers/lost-disk/storage-ids.ts';
import { type StorageMessage, Vouching } from '../../layers/lost-disk/vouching.ts';
import { isInstanceMessage, type Message, type PeerMessage, type Reply } from '../../messages.ts';
import type { ReplicatedValue } from '../../replicated-value.ts';
import { type ServerState, stateAfterDiskLoss } from '../../state.ts';
import { isClientMessage, isPeerMessage, validateClusterName } from '../../trace/all-datagrams.ts';
import {
  type DiskLoss,
  type EnvironmentEvent,
  type ReplicaEvent,
  savedEvent,
  type TraceEvent,
} from '../../trace/events.ts';
import { findKeptLinks } from '../../trace/kept-links.ts';
import { isError } from '../../validation/built-ins.ts';
import { highestNumberIn } from '../../validation/plausibility.ts';
import type { MachineClock } from './clock.ts';
import {
  Disk,
  type OpenDisk,
  SAVE_STEPS,
  type SaveStep,
  type SkippableStep,
  type Step,
} from './disk.ts';
import { DiskError, InjectedCrashError } from './injected-faults.ts';
import { JournalDisk } from './journal-disk.ts';
import type { Datagram } from './network.ts';
import { Random } from './random.ts';
import {
  type Directory,
  recordAfterFounding,
  type ServerFiles,
  viewDirectory,
} from './server-files.ts';
import { claimAsSeen, filesAsSeen, messageAsSeen, peerFilesAsSeen } from './skipped-trust-rules.ts';
import type { TimerEntry } from './timer-queue.ts';
import { checkMessage } from './wire-check.ts';

export type ReplicaClass = new (
  uid: Uid,
  uids: readonly Uid[],
  environment: Environment,
) => ReplicatedValue;

/** The points at which a crash can be injected. */
export const CRASH_POINTS = [
  'now', // at once, between two turns
  ...SAVE_STEPS, // right before this step of the next save
  'save and send', // after a save, and before the first message of that turn
  'half a broadcast', // when a broadcast has reached some of its receivers
  'end of turn',
] as const;
export type CrashPoint = (typeof CRASH_POINTS)[number];

/**
 * What a crash loses. Every crash loses the process's memory. `unsynced` also loses the data that
 * was not fsynced, and `disk` loses the whole state file.
 */
type CrashLoss = 'memory' | 'unsynced' | 'disk';

/** A crash that is injected when the process reaches `point`. */
interface PendingCrash {
  readonly point: CrashPoint;
  readonly loss: CrashLoss;
  /** How many more times the process passes the point unharmed. */
  occurrencesToSkip: number;
}

/** The time limit for a graceful shutdown, the same as for a real server. */
const SHUTDOWN_TIMEOUT_MS = 2_000;
/** A timer with less time left than this is due. */
const ROUNDING_ERROR_MS = 1e-6;
/** The traced reason for rejecting a number that exceeds the limit of the wire format. */
const NUMBER_TOO_LARGE = `its instance or proposal number exceeds the limit of ${MAX_NUMBER}`;

/** The services that the simulated world provides to a machine. */
export interface MachineHost {
  readonly seed: string | number;
  /** All servers, including those that may join later. */
  readonly uids: readonly Uid[];
  /** The initial members of the cluster, as listed in every server's cluster file. */
  readonly founders: readonly Uid[];
  /** The replica class that a starting server uses. */
  readonly replicaClass: ReplicaClass;
  /** The steps and checks, such as an fsync, that a deliberately broken server leaves out. */
  readonly skippedSaveSteps: readonly SkippableStep[];
  /** Whether servers append their state to a journal, instead of rewriting a state file. */
  readonly hasJournals: boolean;
  /** Whether the founders begin with empty directories. Otherwise they have met already. */
  readonly isUnfounded?: boolean;
  /** Whether a quorum in one directory founds a cluster without the others. */
  readonly mayFoundWithQuorum?: boolean;
  /** Whether states and datagrams have no save counts, so that no state can seem to go back. */
  readonly omitsSaveCounts?: boolean;
  /** Whether a server stops if a layer makes an invalid link, or sends an invalid message. */
  readonly checksLinks?: boolean;
  /** Whether the servers run with `--lease-reads`. */
  readonly hasLeaseReads?: boolean;
  /** True time in milliseconds. */
  readonly nowMs: number;
  readonly trace: (event: TraceEvent) => void;
  directoryOf(uid: Uid): Directory;
  /** Schedules `action` after `delayMs` of true time. */
  later(delayMs: number, action: () => void): TimerEntry;
  /** Sends a datagram through the network. */
  carry(datagram: Datagram): void;
  /** Sends a reply to a client through the network. */
  carryToClient(to: ClientAddress, answer: Answer): void;
  /**
   * Sends a query or a report of `layers/lost-disk/vouching.ts`. `seq` decides its fate in the
   * network.
   */
  carryStorageMessage(from: Uid, to: Uid, seq: number, message: StorageMessage): void;
  /** Called right before each message to peers is sent. */
  beforeSend(machine: Machine, message: PeerMessage): void;
  /** Called when a turn has ended. */
  afterTurn(machine: Machine): void;
  /** Called when a replica dies of an exception that no injected fault explains. */
  failed(uid: Uid, error: unknown): void;
}

/** A server's reply to a client. */
export interface Answer {
  readonly from: Uid;
  /** The sender's sequence number for the datagram. */
  readonly seq: number;
  readonly message: Reply;
}

export class Machine {
  /** Called if a replica's `start` has ended without reaching that of the base class. */
  static onMissedStart = () => {};

  readonly uid: Uid;
  readonly clock: MachineClock;
  readonly disk: Disk | JournalDisk;
  /** The duration of each save, in true milliseconds. */
  saveMs = 0;
  readonly #world: MachineHost;
  readonly #diskRandom: Random;
  /** The servers that this machine's cluster file lists. */
  members: readonly Uid[];
  /** The replica class for this machine; null to use the same as the rest of the cluster. */
  replicaClass: ReplicaClass | null = null;
  /** The file of storage ids. It is saved atomically. */
  record: IdRecord | null;
  #replica: ReplicatedValue | null = null;
  #vouching: Vouching | null = null;
  /** The number of queries and reports sent. */
  #storageSeq = 0;
  #linkCheck: LinkCheck | null = null;
  /** The base class's `start` loads the state, so a start without a load has not reached it. */
  #hasBegunLoad = false;
  /** How often the process has been started. */
  #incarnation = 0;
  /** The number of the current turn. */
  #turn = 0;
  /** The sequence number of the last datagram sent. */
  #seq = 0;
  /** How long the current turn has taken so far; 0 outside of turns. */
  #turnElapsedMs = 0;
  /** Whether a turn's code has run but its last save has not yet finished in simulated time. */
  #isSaving = false;
  /** The number of active pauses. The process is suspended during a pause or while asleep. */
  #pauseCount = 0;
  #isAsleep = false;
  /** The events that wait until the suspended process resumes. */
  #heldEvents: (() => void)[] = [];
  #pendingCrash: PendingCrash | null = null;
  /** The step at which the next save fails, or null. */
  #failingStep: SaveStep | null = null;
  #hasSavedThisTurn = false;

  constructor(world: MachineHost, uid: Uid, clock: MachineClock) {
    this.uid = uid;
    this.clock = clock;
    this.#world = world;
    this.members = world.founders;
    this.disk = world.hasJournals ? new JournalDisk() : new Disk();
    this.#diskRandom = new Random(world.seed, 'disk', uid);
    const hasMetPeers = world.founders.includes(uid) && !world.isUnfounded;
    this.record = hasMetPeers ? recordAfterFounding(uid, world.founders) : null;
  }

  /** Whether the server exited because it is no longer a member and no other server needs it. */
  hasLeft = false;

  /** The running replica, or null when the process is down. */
  get replica(): ReplicatedValue | null {
    return this.#replica;
  }

  /** The files that would survive a power cut. */
  get files(): ServerFiles {
    return { state: this.disk.synced, record: this.record };
  }

  get directory(): Directory {
    return this.#world.directoryOf(this.uid);
  }

  /** Whether the running server waits for its peers to vouch for it. */
  get isWaiting(): boolean {
    return this.#replica !== null && Boolean(this.#vouching?.doubt);
  }

  /** Starts the process. Does nothing if it is already running. */
  start(): void {
    if (this.#replica !== null) return;
    this.hasLeft = false;
    this.wake(); // no process starts on a machine that sleeps
    this.#incarnation += 1;
    const replicaClass = this.replicaClass ?? this.#world.replicaClass;
    let replica: ReplicatedValue;
    try {
      replica = new replicaClass(this.uid, this.members, this.#createEnvironment());
    } catch (error) {
      return this.#world.failed(this.uid, error);
    }
    this.#replica = replica;
    this.#linkCheck = new LinkCheck(this.members, () => replica.knownServers, findKeptLinks);
    this.#vouching = null; // until the replica loads its state
    this.#hasBegunLoad = false;
    this.runTurn(() => {
      try {
        replica.start();
      } finally {
        // Also after a throw: a missing `super.start()` may be the cause.
        if (!this.#hasBegunLoad) Machine.onMissedStart();
      }
      this.#vouching?.start();
      // Broken on purpose: the server takes every peer's word for granted.
      if (this.#world.skippedSaveSteps.includes('vouching'))
        for (const peer of replica.uids) this.#vouching?.takeWordOf(peer);
    });
  }

  /**
   * Starts the process, with `--rejoin` if the disk has lost the server's state. That flag first
   * saves an empty state that does not allow voting yet.
   */
  rejoin(): void {
    if (this.#replica !== null) return;
    if (this.disk.isLost) {
      const state = stateAfterDiskLoss(this.uid, this.members);
      for (const step of this.disk.open([]).save(state)) step.act();
    }
    this.start();
  }

  /** Whether the state on disk allows the server to vote, and no loss of the disk is pending. */
  get canVote(): boolean {
    return this.disk.votes && this.#pendingCrash?.loss !== 'disk';
  }

  /** Shuts the process down gracefully, within two seconds. */
  shutDown(): void {
    const incarnation = this.#incarnation;
    const stop = () => {
      if (incarnation !== this.#incarnation) return;
      this.runTurn(
        () => {
          this.#replica?.stop();
          this.#vouching?.stop();
        },
        () => this.#resetProcess(),
      );
    };
    this.runTurn(() => this.#replica?.retire(() => this.#world.later(0, stop)));
    this.#world.later(SHUTDOWN_TIMEOUT_MS, stop);
  }

  /**
   * Kills the process at `point`, after it has passed that point `occurrencesToSkip` times. With a
   * power cut, the disk also loses its unsynced data, even if no process is running.
   */
  crash(point: CrashPoint, hasPowerCut: boolean, occurrencesToSkip = 0): void {
    this.#crash(point, hasPowerCut ? 'unsynced' : 'memory', occurrencesToSkip);
  }

  /** Kills the process like `crash`, without a power cut: the disk keeps all that was written. */
  kill(point: CrashPoint = 'now', occurrencesToSkip = 0): void {
    this.crash(point, false, occurrencesToSkip);
  }

  /** Kills the process like `crash`, and removes the state file. */
  loseDisk(point: CrashPoint, occurrencesToSkip = 0): void {
    this.#crash(point, 'disk', occurrencesToSkip);
  }

  #crash(point: CrashPoint, loss: CrashLoss, occurrencesToSkip: number): void {
    if (this.#replica === null) {
      const lost = this.#applyDiskLoss(loss) ?? 'nothing';
      if (lost !== 'nothing') this.trace({ event: 'crash', where: 'now', lost });
      return;
    }
    if (point !== 'now') {
      this.#pendingCrash = { point, loss, occurrencesToSkip };
      return;
    }
    this.#turn += 1;
    this.#terminate(point, loss);
  }

  /** Flips a bit in the state file. Does nothing unless the process is down. */
  flipBit(): void {
    if (this.#replica === null) this.disk.flipBit(this.#diskRandom);
  }

  /** Replaces the value in the state file. Does nothing unless the process is down. */
  edit(currentValue: string): void {
    if (this.#replica === null) this.disk.edit(currentValue);
  }

  /** Makes the next save fail at this step. The earlier steps still take effect. */
  failNextSave(step: SaveStep): void {
    this.#failingStep = step;
  }

  /** Suspends the process, like SIGSTOP. Both clocks keep running. */
  pause(): void {
    if (this.#replica !== null) this.#pauseCount += 1;
  }

  /** Lets time pass in the middle of a turn, as a slow save does. Call it only during a turn. */
  pauseWithinTurn(durationMs: number): void {
    this.#turnElapsedMs += durationMs;
  }

  resume(): void {
    this.#pauseCount = Math.max(0, this.#pauseCount - 1);
    this.#runHeldEvents();
  }

  /** Suspends the whole machine, which also stops its monotonic clock. */
  sleep(): void {
    if (this.#replica === null) return;
    this.#isAsleep = true;
    this.clock.sleep(this.#world.nowMs);
  }

  wake(): void {
    this.#isAsleep = false;
    this.clock.wake(this.#world.nowMs);
    this.#runHeldEvents();
  }

  /** Cancels pending crashes and save failures, and ends pauses, sleep and slow saves. */
  clearFaults(): void {
    this.#pendingCrash = null;
    this.#failingStep = null;
    this.#pauseCount = 0;
    this.saveMs = 0;
    this.wake();
  }

  get processState(): 'down' | 'paused' | 'asleep' | 'running' {
    if (this.#replica === null) return 'down';
    if (this.#isAsleep) return 'asleep';
    return this.#pauseCount > 0 ? 'paused' : 'running';
  }

  /** The point at which a pending crash will kill the process, or null. */
  get pendingCrashPoint(): CrashPoint | null {
    return this.#pendingCrash?.point ?? null;
  }

  get #isSuspended(): boolean {
    return this.#pauseCount > 0 || this.#isAsleep || this.#isSaving;
  }

  #runHeldEvents(): void {
    if (this.#isSuspended) return;
    for (const action of this.#heldEvents.splice(0)) action();
  }

  /** Handles a datagram. As in a real server, it is validated before the replica receives it. */
  receive(datagram: Datagram): void {
    const { from, seq, message, client = '' } = datagram;
    this.runTurn(() => {
      if (from !== null && this.isWaiting) return this.#vouching?.askAgain(from);
      const reason = from === null ? null : this.#rejectionReason(from, datagram);
      if (reason !== null) {
        return this.trace({ event: 'reject', from: from ?? client, why: reason });
      }
      this.trace({ event: 'receive', from, seq, message });
      if (isClientMessage(message)) this.#replica?.receiveFromClient(client, message);
      else if (from !== null && isPeerMessage(message)) this.#replica?.receive(from, message);
    });
  }

  receiveStorageMessage(from: Uid, message: StorageMessage): void {
    if (this.#world.skippedSaveSteps.includes('storage ids')) return;
    const seen = messageAsSeen(message, this.directory, this.#world.skippedSaveSteps);
    this.runTurn(() => this.#vouching?.receive(from, seen));
  }

  #rejectionReason(from: Uid, datagram: Datagram): string | null {
    const { message, cluster, storageIds } = datagram;
    const clusterMismatch = validateClusterName(cluster, this.#replica?.cluster ?? '');
    if (clusterMismatch !== null) return clusterMismatch;
    if (exceedsNumberLimit(message)) return NUMBER_TOO_LARGE;
    if (storageIds === undefined || this.#world.skippedSaveSteps.includes('storage ids'))
      return null;
    const claim = claimAsSeen(storageIds, this.#world.skippedSaveSteps);
    return this.#vouching?.admit(from, claim)?.why ?? null;
  }

  #claim(): Claim | undefined {
    const claim = this.#vouching?.claim();
    return claim && this.#world.omitsSaveCounts ? { ...claim, saves: {} } : claim;
  }

  #createVouching(replica: ReplicatedValue, stored: unknown, onVouched: () => void): Vouching {
    const { uid } = this;
    const world = this.#world;
    const { skippedSaveSteps, omitsSaveCounts } = world;
    const random = new Random(world.seed, 'storage id', uid, this.#incarnation);
    const directory = viewDirectory(this.directory, world.founders);
    const files = { record: this.record, state: readOutline(stored) };
    // The renewal of a stamp is no turn, so that it does not change a recorded run.
    const run = (action: () => void) => {
      if (this.isWaiting) this.runTurn(action);
      else if (this.#replica !== null) action();
    };
    return new Vouching(replica, filesAsSeen(files, uid, skippedSaveSteps), {
      clock: {
        now: () => this.clock.now(this.#nowMs),
        after: (delayMs, action) =>
          omitsSaveCounts && !this.isWaiting
            ? { cancel() {} }
            : this.#setTimer(delayMs, action, run),
      },
      peerFiles: peerFilesAsSeen(directory, skippedSaveSteps),
      isJoining: !world.founders.includes(uid) && stored === null,
      mayFoundWithQuorum: world.mayFoundWithQuorum || skippedSaveSteps.includes('all founders'),
      random: () => random.next(),
      saveRecord: (record) =>
        this.#afterSaves(() => {
          this.record = omitsSaveCounts ? { ...record, hasState: false, saves: 0 } : record;
        }),
      reachable: () => world.uids,
      send: (to, message) => {
        this.#storageSeq += 1;
        const seq = this.#storageSeq;
        this.#afterSaves(() => world.carryStorageMessage(uid, to, seq, message));
      },
      isQuorumEnough: () => false,
      onVouched,
      onRefused: (error) => {
        throw error;
      },
    });
  }

  /**
   * Runs `action` as one turn, which either completes or is cut short by the death of the process.
   * `onCompleted` is called if the turn completes.
   */
  runTurn(action: () => void, onCompleted: () => void = () => {}): void {
    if (this.#replica === null) return;
    if (this.#isSuspended) {
      this.#heldEvents.push(() => this.runTurn(action, onCompleted));
      return;
    }
    this.#turn += 1;
    this.#hasSavedThisTurn = false;
    let finishTurn = onCompleted;
    try {
      action();
      this.#crashIfPendingAt('end of turn');
    } catch (error) {
      finishTurn = () => this.#abortTurn(error);
    }
    const elapsedMs = this.#turnElapsedMs;
    this.#isSaving = elapsedMs > 0;
    this.#afterSaves(() => {
      this.#isSaving = false;
      finishTurn();
      this.#world.afterTurn(this);
      this.#runHeldEvents();
    });
    this.#turnElapsedMs = 0;
  }

  /** Whether a turn is waiting for a save. The replica cannot act on its new state until then. */
  get isSaving(): boolean {
    return this.#isSaving;
  }

  trace(event: ReplicaEvent | EnvironmentEvent): void {
    const at = this.#nowMs;
    const turn = this.#turn;
    this.#afterSaves(() => this.#world.trace({ at, server: this.uid, turn, ...event }));
    const hasLeftCluster = event.event === 'members' && event.what === 'left';
    if (hasLeftCluster) this.#leave();
  }

  /** Shuts down, as a real server does once it is removed and no other server needs it. */
  #leave(): void {
    const incarnation = this.#incarnation;
    this.#world.later(this.#turnElapsedMs, () => {
      if (incarnation !== this.#incarnation || this.#replica === null) return;
      this.hasLeft = true;
      this.shutDown();
    });
  }

  /** True time, as the code of the running turn sees it. */
  get #nowMs(): number {
    return this.#world.nowMs + this.#turnElapsedMs;
  }

  /**
   * Runs `action` when the saves made so far in this turn have finished. Skips it if the process
   * dies first.
   */
  #afterSaves(action: () => void): void {
    if (this.#turnElapsedMs === 0) return action();
    const replica = this.#replica;
    this.#world.later(this.#turnElapsedMs, () => {
      if (this.#replica === replica) action();
    });
  }

  #abortTurn(error: unknown): void {
    if (error instanceof InjectedCrashError) {
      return this.#terminate(error.message, this.#pendingCrash?.loss ?? 'memory');
    }
    this.trace({ event: 'fail', why: isError(error) ? error.message : String(error) });
    this.#resetProcess();
    if (!(error instanceof DiskError)) this.#world.failed(this.uid, error);
  }

  #terminate(where: string, loss: CrashLoss): void {
    const lost = this.#applyDiskLoss(loss);
    this.trace({ event: 'crash', where, lost });
    this.#resetProcess();
  }

  /** Applies a crash to the disk. Returns what the disk lost, or null if only memory was lost. */
  #applyDiskLoss(loss: CrashLoss): DiskLoss | null {
    if (loss === 'memory') return null;
    if (loss === 'unsynced') return this.disk.powerCut(this.#diskRandom.next());
    this.disk.lose();
    if (this.disk.isLost) this.record = null; // otherwise it had no state to lose
    return 'disk';
  }

  #resetProcess(): void {
    this.#replica = null;
    this.#pendingCrash = null;
    this.#failingStep = null;
    this.#heldEvents = [];
    this.#pauseCount = 0;
    this.#isSaving = false;
  }

  #crashIfPendingAt(point: CrashPoint): void {
    if (this.#pendingCrash?.point !== point) return;
    if (this.#pendingCrash.occurrencesToSkip === 0) throw new InjectedCrashError(point);
    this.#pendingCrash.occurrencesToSkip -= 1;
  }

  #createEnvironment(): Environment {
    const world = this.#world;
    const random = new Random(world.seed, 'chance', this.uid, this.#incarnation);
    const disk = this.disk.open(world.skippedSaveSteps);
    const clock = {
      after: (delayMs: number, action: () => void) => this.#setTimer(delayMs, action),
    };
    const timers = new HeldTimers(clock, () => this.isWaiting);
    const storage = { save: (state: ServerState) => this.#save(disk, state) };
    let stored: ServerState | null = null;
    const onVouched = () => {
      if (stored !== null) this.#vouching?.save(storage, stored);
      timers.release();
    };
    return {
      clock: {
        now: () => this.clock.now(this.#nowMs),
        wallNow: () => this.clock.wallNow(this.#nowMs),
        after: (delayMs, action) => timers.after(delayMs, action),
      },
      random: () => random.next(),
      places: placeholderAddresses(this.members),
      hasLeaseReads: world.hasLeaseReads ?? false,
      messenger: {
        send: (to, message) => this.#send(to, message),
        reply: (to, message) => this.#reply(to, message),
        // The simulated network has no size limit.
        canCarry: () => true,
        waitsFor: () => (this.isWaiting && this.#vouching?.waitsFor) || [],
      },
      storage: sealStorage({
        load: () => {
          stored = this.#load(disk) as ServerState | null;
          this.#vouching = this.#replica && this.#createVouching(this.#replica, stored, onVouched);
          return stored;
        },
        save: (state) => {
          this.#activeLinkCheck?.checkState(state);
          this.#vouching?.save(storage, state);
          stored = state;
        },
      }),
      trace: (event) => {
        this.#activeLinkCheck?.checkEvent(event);
        this.trace(event);
      },
    };
  }

  get #activeLinkCheck(): LinkCheck | null {
    return this.#world.checksLinks ? this.#linkCheck : null;
  }

  #setTimer(delayMs: number, action: () => void, run?: (action: () => void) => void): Timer {
    if (typeof action !== 'function') {
      throw new TypeError('clock.after takes the delay first, and then the callback');
    }
    const world = this.#world;
    const incarnation = this.#incarnation;
    const dueMs = this.clock.now(this.#nowMs) + delayMs;
    let entry: TimerEntry | null = null;
    const fire = () => {
      if (entry === null || incarnation !== this.#incarnation) return;
      const remainingMs = dueMs - this.clock.now(world.nowMs);
      // If the machine slept meanwhile, the timer is not yet due by its monotonic clock.
      if (remainingMs > ROUNDING_ERROR_MS) {
        entry = world.later(remainingMs / this.clock.rate, fire);
      } else if (this.#isSuspended) {
        this.#heldEvents.push(fire);
      } else if (run !== undefined) {
        run(action);
      } else {
        this.runTurn(action);
      }
    };
    entry = world.later(this.#turnElapsedMs + delayMs / this.clock.rate, fire);
    return {
      cancel: () => {
        if (entry !== null) entry.act = null;
        entry = null;
      },
    };
  }

  /** Returns a message as it leaves. Throws if a real receiver would reject it. */
  #checkMessage<Sent extends Message>(kind: 'peer' | 'reply', message: Sent): Sent {
    // After a forgery, a correct server can exceed the limit for numbers. Its peers reject that.
    if (!this.#world.checksLinks || this.#replica === null || exceedsNumberLimit(message))
      return message;
    return checkMessage(this.#replica, kind, message);
  }

  #send(to: readonly Uid[], sent: PeerMessage): void {
    this.#activeLinkCheck?.checkMessage(sent);
    const message = this.#checkMessage('peer', sent);
    if (this.#hasSavedThisTurn) this.#crashIfPendingAt('save and send');
    this.#seq += 1;
    this.#afterSaves(() => this.#world.beforeSend(this, message));
    this.trace({ event: 'send', to, seq: this.#seq, message });
    const cluster = this.#replica?.cluster ?? '';
    if (this.isWaiting) return;
    const storageIds = this.#claim();
    const envelope = { from: this.uid, seq: this.#seq, message, cluster };
    const datagram = storageIds ? { ...envelope, storageIds } : envelope;
    for (const [index, uid] of to.entries()) {
      if (index > 0) this.#crashIfPendingAt('half a broadcast');
      this.#afterSaves(() => this.#world.carry({ ...datagram, to: uid }));
    }
  }

  #load(disk: OpenDisk): unknown {
    this.#hasBegunLoad = true;
    for (const step of disk.beforeLoad()) this.#performStep(step);
    if (this.disk.isLost) throw new DiskError('the state file is missing: all votes are lost');
    try {
      return disk.load();
    } catch (error) {
      throw new DiskError(isError(error) ? error.message : String(error));
    }
  }

  #reply(to: ClientAddress, sent: Reply): void {
    const message = this.#checkMessage('reply', sent);
    if (this.#hasSavedThisTurn) this.#crashIfPendingAt('save and send');
    this.#seq += 1;
    const answer = { from: this.uid, seq: this.#seq, message };
    this.trace({ event: 'reply', to, seq: this.#seq, message });
    this.#afterSaves(() => this.#world.carryToClient(to, answer));
  }

  #save(disk: OpenDisk, stateWithCounts: ServerState): void {
    const { saves: _saves, storageIds: _ids, ...state } = stateWithCounts;
    this.#turnElapsedMs += this.saveMs;
    for (const step of disk.save(this.#world.omitsSaveCounts ? state : stateWithCounts)) {
      if (step.step === this.#failingStep) {
        this.#performPartialStep(step);
        throw new DiskError(`the state cannot be saved: ${step.step} fails`);
      }
      this.#performStep(step);
    }
    this.#hasSavedThisTurn = true;
    this.trace(savedEvent(state));
  }

  #performStep(step: Step): void {
    const { name, act } = step;
    try {
      this.#crashIfPendingAt(step.step);
    } catch (crash) {
      this.#performPartialStep(step);
      throw crash;
    }
    if (this.#world.skippedSaveSteps.includes(name)) return;
    this.#afterSaves(act);
  }

  #performPartialStep({ actHalf }: Step): void {
    if (actHalf === undefined) return;
    const fraction = this.#diskRandom.next();
    this.#afterSaves(() => actHalf(fraction));
  }
}

/** Returns placeholder addresses. The simulated network routes by uid and ignores them. */
export function placeholderAddresses(uids: readonly Uid[]): Record<Uid, string> {
  return Object.fromEntries(uids.map((uid) => [uid, `${uid.toLowerCase()}.example:1234`]));
}

/** Tests whether the message's numbers are above the limit of the wire format. */
function exceedsNumberLimit(message: Message): boolean {
  if (!isPeerMessage(message)) return false;
  const number = isInstanceMessage(message) ? highestNumberIn(message) : 0;
  return Math.max(number, message.instanceNumber) > MAX_NUMBER;
}
