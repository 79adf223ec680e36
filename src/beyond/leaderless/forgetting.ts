/**
 * `Forgetting`: what may a server forget?
 *
 * Every server must carry out every instance, and one of them may never come back. So now and then
 * a server begins a *moment*, which comes after everything known so far. All servers have carried
 * out exactly the same commands before a moment, so they have the same state there. A snapshot of
 * this state replaces all earlier instances, at any server.
 *
 * A server that lacks these instances gets the snapshot from another one: see `laggards.ts`. It
 * loses nothing: it has not carried out the moment yet, so all that it did carry out comes before
 * the moment, and is in the snapshot.
 *
 * A snapshot is written between turns, as in part II, and in the same format. Instances between the
 * last two moments are kept for servers that are only a little behind.
 */

import { EMPTY_CHAIN } from '../../chain.ts';
import type { Timer } from '../../environment.ts';
import type { Constructor } from '../../replicated-value.ts';
import { MustStop } from '../../trouble/other-cluster.ts';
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

/** The number of commands from one moment to the next, if they are short. */
const MOMENT_EVERY = 2_000;
/** How many characters of a snapshot are written in one turn … */
const STEP = 64_000;
/** … and the pause before the next turn. */
const WRITE_ON_AFTER_MS = 1;
/** No laggard is waited for if this many instances would be kept: it may be too slow for good … */
const MOST_KEPT = 100_000;
/** … nor if the commands since the snapshot take this many times the usual memory. */
const MOST_TIMES = 4;
/** An instance holds its command up to three times: as seen, as accepted and as chosen. */
const COPIES = 3;

/** What the disk contains besides the chain, which stays empty. */
export interface KeptInstances {
  readonly snapshot: Snapshot | null;
  /** The next snapshot, as far as it is written or read. */
  readonly next: Snapshot | null;
  readonly instances: States;
}

/** A state that is being built, and the instances that it includes. */
export interface MadeState extends NewState {
  done: Done['piece'];
  floor: Floor;
}

export function Forgetting<TBase extends Constructor<Leaderless>>(Base: TBase) {
  return class Forgetting extends Base {
    #snapshot: Snapshot | null = null;
    /** The next snapshot, as far as it is written. */
    #next: Snapshot | null = null;
    /**
     * The instances that every server has finished once it is past the last moment here. One that
     * was closed with nothing has no order, so others may not know it unless the moment names it.
     */
    readonly #shared = new Done(this.uids.length);
    /** The same at the moment of the snapshot: what the snapshot replaces. */
    readonly #replaced = new Done(this.uids.length);
    #sinceMoment = 0;
    #bytesSinceMoment = 0;
    /** What the commands take that came after the snapshot. */
    #bytesSinceSnapshot = 0;
    /** The last moment that was carried out, until its circle is complete. */
    #passed: number | null = null;
    #hasBegunMoment = false;
    #writing: Timer | null = null;

    /** How many commands are carried out from one moment to the next. */
    protected get momentEvery(): number {
      return MOMENT_EVERY;
    }

    /**
     * How many bytes of commands: a large state is not written again after only a few large values.
     */
    get #bytesFromMomentToMoment(): number {
      const written = this.#snapshot === null ? 0 : lengthOf(this.#snapshot);
      return Math.max(bytesFor(SHARES.links, this.environment), written / 2);
    }

    /** How far it is to the next moment: 1 when it is due. */
    get #progress(): number {
      const bytes = this.#bytesSinceMoment / this.#bytesFromMomentToMoment;
      return Math.max(this.#sinceMoment / this.momentEvery, bytes);
    }

    /** Maximum number of instances that are kept for a laggard. */
    protected get mostKept(): number {
      return MOST_KEPT;
    }

    /** The length of the parts of a snapshot, in characters. */
    protected get partLength(): number {
      return MAX_PART;
    }

    /** What a laggard would get; null if nothing is forgotten yet. */
    protected get snapshot(): Snapshot | null {
      return this.#snapshot;
    }

    /** The instance of the moment at which the snapshot was taken; 0: there is no snapshot. */
    protected get snapshotAt(): number {
      return this.#snapshot?.instanceNumber ?? 0;
    }

    /** What a snapshot replaces if it is taken now: see `#shared`. */
    protected get shared(): Done['piece'] {
      return this.#shared.piece;
    }

    /** What the present snapshot replaces. */
    protected get replaced(): Done['piece'] {
      return this.#replaced.piece;
    }

    /** Whether the present snapshot includes this instance. */
    protected isReplaced(number: number): boolean {
      return this.#replaced.has(number);
    }

    /** The pieces of the present state, even if they are read later. */
    protected takeState(): Iterable<unknown> {
      return [];
    }

    protected newState(): NewState {
      return { digest: this.stateDigest, add: () => {}, use: () => {} };
    }

    /** The state in eight hexadecimal digits. */
    protected get stateDigest(): string {
      return '00000000';
    }

    override get digest(): string {
      return this.stateDigest;
    }

    /** Begins an instance that comes after all known ones. Returns false if too many are open. */
    protected beginMoment(): boolean {
      return this.begin({ read: null, id: this.newLinkId() }) !== null;
    }

    // The disk.

    protected override get kept(): KeptInstances {
      const { states: instances } = this;
      return { snapshot: this.#snapshot, next: this.#next, instances };
    }

    protected override restore(kept: unknown): void {
      if (kept === undefined) return;
      if (!isKept(kept)) throw new MustStop(WHY_NOT_OURS);
      const { snapshot, instances } = kept;
      if (!isStates(instances, this.knownServers)) {
        throw new Error('its instances are not what they must be');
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

    // Moments.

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

    protected override circleIsDone(): void {
      super.circleIsDone();
      if (this.#passed !== null) this.#passMoment(this.#passed);
      this.#passed = null;
      if (this.#isItsTurn) this.#hasBegunMoment = this.beginMoment();
    }

    /** One server begins a moment. If it does not, the others do. */
    get #isItsTurn(): boolean {
      const servers = this.uids.length;
      const rank = (this.index - (this.places.floor.number % servers) + servers) % servers;
      return this.#progress >= 1 + rank / 2 && !this.#hasBegunMoment;
    }

    #passMoment(instanceNumber: number): void {
      const isEarly = this.#progress < 1 / 2; // a client has asked for all keys
      if (!isEarly) this.#sinceMoment = this.#bytesSinceMoment = 0;
      this.#hasBegunMoment = false;
      // If a snapshot is under way, the next moment is soon enough.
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

    /** `bytes`: what the commands take that the snapshot replaces. */
    #write(writer: SnapshotWriter, done: Done['piece'], bytes: number): void {
      const bytesBefore = this.#bytesSinceSnapshot;
      this.#writing = this.environment.clock.after(WRITE_ON_AFTER_MS, () => {
        if (this.#mustStay) {
          this.#next = null; // the next moment is soon enough
          return;
        }
        // Long values may arrive faster than short steps write, and would fill the memory.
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
     * A later snapshot is arriving. The one being written must not replace it in the end: it lacks
     * the latest finished instances, so this server could vote there again.
     */
    protected stopWriting(): void {
      this.#writing?.cancel();
      this.#next = null;
    }

    /** Whether to keep the present snapshot, and all instances since, for a laggard. */
    get #mustStay(): boolean {
      if (this.all.size >= this.mostKept) return false;
      const mostBytes = MOST_TIMES * this.#bytesFromMomentToMoment;
      return this.#bytesSinceSnapshot < mostBytes && this.isBeingRead;
    }

    /** Whether a laggard still needs the present snapshot, or instances before it. */
    protected get isBeingRead(): boolean {
      return false;
    }

    /** Whether this server reads the snapshot of another one. */
    protected get isReading(): boolean {
      return false;
    }

    /** From now on this snapshot replaces these instances. Those of the last one are forgotten. */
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

    /** Replaces the state, and all instances that the snapshot includes. */
    protected use(made: MadeState, snapshot: Snapshot): void {
      this.finish(made.done);
      this.places.restore(made.floor);
      this.#snapshot = snapshot;
      this.#shared.include(made.done);
      this.#replaced.include(made.done);
      this.#sinceMoment = this.#bytesSinceMoment = this.#bytesSinceSnapshot = 0;
      this.#hasBegunMoment = false;
      made.use();
    }

    /** The first two pieces describe the moment itself. */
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
          else state.add(piece); // which refuses what it does not know
        },
        use: () => state.use(),
      };
    }
  };
}

export type Forgetting = InstanceType<ReturnType<typeof Forgetting<Constructor<Leaderless>>>>;

const WHY_NOT_OURS =
  'it was made without --leaderless: start it without, or choose another --state-dir';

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
