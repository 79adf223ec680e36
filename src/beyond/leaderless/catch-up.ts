/**
 * `Laggards`: catch-up by snapshot transfer, for an EPaxos server that was away for a long time.
 *
 * Such a server, a *laggard*, first asks for the instances that it lacks. If a peer has compacted
 * them, it answers with the first chunk of its snapshot, and the laggard requests the rest. Under
 * load, new snapshots would replace the one in transfer, and the laggard would never finish. So its
 * peers postpone compaction while it fetches a snapshot or the instances after it.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { Timer } from '../../environment.ts';
import type { PeerMessage } from '../../messages.ts';
import type { Constructor } from '../../replicated-value.ts';
import { NOT_BELIEVED } from '../../trouble/plausibility.ts';
import type { IncomingSnapshot } from '../store/incoming-snapshot.ts';
import type { SnapshotChunk, SnapshotRequest } from '../store/messages.ts';
import { chunkAt } from '../store/snapshot.ts';
import { SnapshotReading } from '../store/snapshot-reading.ts';
import type { Forgetting, KeptInstances, MadeState } from './compaction.ts';
import type { Progress } from './messages.ts';

/** Maximum number of snapshot chunks in flight to one server. */
const WINDOW = 16;
/** A missing chunk is requested again after this time. */
const ASK_AGAIN_AFTER_MS = 300;
/** The transfer is abandoned after this many retries in a row without an answer. */
const MAX_RETRIES = 10;
/** After this time without a request, other servers no longer wait for a laggard. */
const WAIT_FOR_LAGGARD_MS = 5_000;
/** After lagging behind a peer's snapshot for this long, a server starts recovery at once. */
const BEHIND_FOR_MS = 1_000;
/** Maximum number of instances, oldest first, that it then tries to recover. */
const MAX_EARLY_RECOVERIES = 100;
/**
 * How many missing instances per owner a laggard tracks at a time. Peers may have compacted them.
 */
const MAX_TRACKED = 1_000;

/** What a server knows of another one that may be behind. */
interface Peer {
  /** The instance number of its snapshot's barrier, or 0 if it is not known to have one. */
  snapshot: number;
  /** When it last requested a snapshot chunk, or an instance that this server has executed. */
  askedAtMs: number;
}

export function Laggards<TBase extends Constructor<Forgetting>>(Base: TBase) {
  return class Laggards extends Base {
    readonly #peers = new Map<Uid, Peer>();
    readonly #reading = new SnapshotReading<MadeState>();
    /** The number of retries since the last chunk arrived. */
    #retries = 0;
    #askAgain: Timer | null = null;
    /** Since when this server has lagged behind a peer's snapshot, and its last barrier then. */
    #behind = { sinceMs: 0, barrier: -1 };
    /** The last peer snapshot that made this server start recovery early. */
    #hurriedFor = 0;

    override stop(): void {
      this.#askAgain?.cancel();
      super.stop();
    }

    /** Adds the partly received snapshot to the saved state. */
    protected override get kept(): KeptInstances {
      const { onDisk: next } = this.#reading;
      return next === null ? super.kept : { ...super.kept, next };
    }

    override receive(from: Uid, message: PeerMessage): void {
      if (message.type === 'progress') return this.#receiveProgress(from, message);
      if (message.type === 'snapshot_request') return this.#receiveRequest(from, message);
      if (message.type === 'snapshot_chunk') return this.#receiveChunk(from, message);
      const { type, instanceNumber } = message;
      if (type === 'prepare' && this.finished.has(instanceNumber)) this.#noteAsked(from);
      super.receive(from, message);
    }

    // Detecting servers that are behind.

    /** Called periodically: announces the latest known instances and this server's snapshot. */
    protected override sayHowFar(): void {
      const { latest, snapshotAt: snapshot } = this;
      const instanceNumber = Math.max(1, ...latest);
      this.sendToPeers({ type: 'progress', instanceNumber, latest, snapshot });
    }

    #receiveProgress(from: Uid, { instanceNumber, latest, snapshot }: Progress): void {
      this.ignoreIn(instanceNumber, 'I know how far it is');
      this.#peer(from).snapshot = snapshot;
      if (this.isReading) return;
      const most = MAX_TRACKED * this.uids.length;
      this.hearOf(latest.map((number) => Math.min(number, this.finished.upTo(number) + most)));
      if (snapshot !== 0 && !this.finished.has(snapshot)) this.#hurryTo(snapshot);
    }

    /** Asks for the oldest instances that this server lacks, once for each snapshot. */
    #hurryTo(snapshot: number): void {
      const now = this.environment.clock.now();
      const barrier = this.places.floor.number;
      if (this.#behind.barrier !== barrier) this.#behind = { sinceMs: now, barrier };
      if (now - this.#behind.sinceMs < BEHIND_FOR_MS || this.#hurriedFor === snapshot) return;
      this.#hurriedFor = snapshot;
      const ofOthers = this.unfinished.filter((number) => this.ownerOf(number) !== this.uid);
      for (const number of ofOthers.slice(0, MAX_EARLY_RECOVERIES)) this.recover(number);
    }

    #peer(uid: Uid): Peer {
      const known = this.#peers.get(uid);
      if (known !== undefined) return known;
      const peer = { snapshot: 0, askedAtMs: Number.NEGATIVE_INFINITY };
      this.#peers.set(uid, peer);
      return peer;
    }

    #noteAsked(from: Uid): void {
      if (from !== this.uid) this.#peer(from).askedAtMs = this.environment.clock.now();
    }

    /** Whether a lagging peer has recently asked for data that compaction would discard. */
    protected override get isBeingRead(): boolean {
      const sinceMs = this.environment.clock.now() - WAIT_FOR_LAGGARD_MS;
      return [...this.#peers.values()].some(({ snapshot, askedAtMs }) => {
        const isBehind =
          snapshot !== this.snapshotAt && (snapshot === 0 || this.isReplaced(snapshot));
        return isBehind && askedAtMs > sinceMs;
      });
    }

    // Sending a snapshot.

    /** Answers a message about a compacted instance with the first chunk of the snapshot. */
    protected override askedForForgotten(from: Uid, _instanceNumber: number): void {
      this.#sendPart(from, 0);
    }

    #receiveRequest(from: Uid, { instanceNumber, of, offset }: SnapshotRequest): void {
      this.ignoreIn(instanceNumber, 'it reads a snapshot');
      this.#noteAsked(from);
      if (of === this.snapshotAt || offset === 0) this.#sendPart(from, offset);
    }

    #sendPart(to: Uid, offset: number): void {
      const chunk = this.snapshot === null ? null : chunkAt(this.snapshot, offset);
      if (chunk !== null) this.environment.messenger.send([to], chunk);
    }

    // Receiving a snapshot.

    protected override get isReading(): boolean {
      return this.#reading.incoming !== null;
    }

    /** While this server reads a snapshot, it leaves unfinished instances to the others. */
    protected override recover(instanceNumber: number): void {
      if (this.isReading)
        this.heardIn(instanceNumber); // restarts the recovery timeout
      else super.recover(instanceNumber);
    }

    #receiveChunk(from: Uid, chunk: SnapshotChunk): void {
      const { instanceNumber, offset, text } = chunk;
      if (this.finished.has(instanceNumber)) return this.ignoreIn(instanceNumber, 'I am past that');
      if (!this.isReading && offset === 0) this.#beginToRead(from, chunk);
      const { incoming } = this.#reading;
      const step = this.#reading.take(from, chunk);
      if (step === null || incoming === null) {
        return this.ignoreIn(instanceNumber, 'I am not waiting for this part');
      }
      this.#retries = 0;
      if (step.wrong !== undefined) {
        return this.ignoreIn(instanceNumber, `${NOT_BELIEVED}: ${step.wrong}`);
      }
      this.ignoreIn(instanceNumber, `I have ${incoming.read} of ${incoming.total} characters`);
      if (step.head !== undefined) return this.#install(incoming);
      if (this.#reading.isToSave(WINDOW * text.length)) this.save();
      for (const more of incoming.askForMore(WINDOW)) this.#ask([from], instanceNumber, more);
    }

    /** After each executed component: cancels the download if it is no longer needed. */
    protected override circleIsDone(): void {
      const { incoming } = this.#reading;
      const isPast = incoming !== null && this.finished.has(incoming.instanceNumber);
      if (isPast) this.#reading.end(); // the missing commands have arrived after all
      super.circleIsDone();
    }

    #beginToRead(from: Uid, chunk: SnapshotChunk): void {
      const { instanceNumber } = chunk;
      const incoming = this.#reading.begin(from, chunk, this.newMadeState(), this.knownServers);
      this.#retries = 0;
      this.stopWriting();
      this.environment.trace({
        event: 'snapshot',
        what: 'reading',
        instanceNumber,
        from,
        digest: null,
      });
      this.#askAgainLater(incoming);
    }

    #ask(from: readonly Uid[], of: number, offset: number): void {
      const instanceNumber = Math.max(1, ...this.latest);
      const request = { type: 'snapshot_request', instanceNumber, of, offset } as const;
      this.environment.messenger.send(from, request);
    }

    #askAgainLater(incoming: IncomingSnapshot<MadeState>): void {
      this.#askAgain = this.environment.clock.after(ASK_AGAIN_AFTER_MS, () => {
        if (this.#reading.incoming !== incoming) return;
        this.#retries += 1;
        // Give up. The next progress message from any peer restarts the catch-up.
        if (this.#retries > MAX_RETRIES) return this.#reading.end();
        const { from, instanceNumber, total, missing } = incoming;
        for (const offset of missing) this.#ask([from], instanceNumber, offset);
        // A request past the end gets no chunk, but makes the other peers postpone compaction.
        const others = this.peers.filter((uid) => uid !== from);
        if (others.length > 0) this.#ask(others, instanceNumber, total);
        this.#askAgainLater(incoming);
      });
    }

    #install({ from, instanceNumber, soFar, state }: IncomingSnapshot<MadeState>): void {
      this.#reading.end();
      this.use(state, soFar);
      const { digest } = state;
      this.environment.trace({
        event: 'snapshot',
        what: 'installed',
        instanceNumber,
        from,
        digest,
      });
      this.carryOutAgain();
      this.save();
    }
  };
}

export type Laggards = InstanceType<ReturnType<typeof Laggards<Constructor<Forgetting>>>>;
