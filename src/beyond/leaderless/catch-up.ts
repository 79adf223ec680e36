/**
 * `Laggards`: catch-up by snapshot transfer, for an EPaxos server that was away for a long time.
 *
 * Such a server, a *laggard*, first asks for the instances that it lacks. If a peer has compacted
 * them, it answers with the first chunk of its snapshot, and the laggard requests the rest. Under
 * load, new snapshots would replace the one in transfer, and the laggard would never finish. So its
 * peers postpone compaction while it fetches a snapshot or the instances after it.
 *
 * Snapshots are taken at a *barrier*, a command that is ordered against all others (see
 * `compaction.ts`). Each instance has an *owner*, the server that proposes in it. From the layers
 * below, `executedInstances` is the set of executed instances, `uncommittedInstances` lists the uncommitted ones, and
 * `latest` has each owner's highest known instance.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { Timer } from '../../environment.ts';
import type { PeerMessage } from '../../messages.ts';
import type { Constructor } from '../../replicated-value.ts';
import { IMPLAUSIBLE_PREFIX } from '../../trouble/plausibility.ts';
import type { IncomingSnapshot } from '../store/incoming-snapshot.ts';
import type { SnapshotChunk, SnapshotRequest } from '../store/messages.ts';
import { chunkAt } from '../store/snapshot.ts';
import { SnapshotDownload } from '../store/snapshot-download.ts';
import type { Compaction, LeaderlessStateBuilder, SavedInstances } from './compaction.ts';
import type { Progress } from './messages.ts';

/** Maximum number of snapshot chunks in flight to one server. */
const MAX_CHUNKS_IN_FLIGHT = 16;
/** A missing chunk is requested again after this time. */
const RETRY_AFTER_MS = 300;
/** The transfer is abandoned after this many retries in a row without an answer. */
const MAX_RETRIES = 10;
/** After this time without a request, other servers no longer wait for a laggard. */
const WAIT_FOR_LAGGARD_MS = 5_000;
/** After lagging behind a peer's snapshot for this long, a server starts recovery at once. */
const MAX_LAG_MS = 1_000;
/** Maximum number of instances, oldest first, that it then tries to recover. */
const MAX_EARLY_RECOVERIES = 100;
/**
 * How many missing instances per owner a laggard tracks at a time. Peers may have compacted them.
 */
const MAX_TRACKED_PER_OWNER = 1_000;

/** What a server knows of another one that may be behind. */
interface PeerState {
  /** The instance number of its snapshot's barrier, or 0 if it is not known to have one. */
  snapshot: number;
  /** When it last requested a snapshot chunk, or an instance that this server has executed. */
  lastRequestAtMs: number;
}

export function Laggards<TBase extends Constructor<Compaction>>(Base: TBase) {
  return class Laggards extends Base {
    readonly #peers = new Map<Uid, PeerState>();
    readonly #download = new SnapshotDownload<LeaderlessStateBuilder>();
    /** The number of retries since the last chunk arrived. */
    #retries = 0;
    #retryTimer: Timer | null = null;
    /** Since when this server has lagged behind a peer's snapshot, and its last barrier then. */
    #lag = { sinceMs: 0, barrier: -1 };
    /** The last peer snapshot that made this server start recovery early. */
    #earlyRecoverySnapshot = 0;

    override stop(): void {
      this.#retryTimer?.cancel();
      super.stop();
    }

    /** Adds the partly received snapshot to the saved state. */
    protected override get kept(): SavedInstances {
      // `next` is the saved state's field for an incomplete snapshot.
      const { prefixToSave: next } = this.#download;
      return next === null ? super.kept : { ...super.kept, next };
    }

    override receive(from: Uid, message: PeerMessage): void {
      if (message.type === 'progress') return this.#receiveProgress(from, message);
      if (message.type === 'snapshot_request') return this.#receiveRequest(from, message);
      if (message.type === 'snapshot_chunk') return this.#receiveChunk(from, message);
      const { type, instanceNumber } = message;
      if (type === 'prepare' && this.executedInstances.has(instanceNumber))
        this.#recordRequest(from);
      super.receive(from, message);
    }

    // Detecting servers that are behind.

    /** Called periodically: announces the latest known instances and this server's snapshot. */
    protected override onHeartbeatTimer(): void {
      const { highestInstances: latest, snapshotInstance: snapshot } = this;
      const instanceNumber = Math.max(1, ...latest);
      this.sendToPeers({ type: 'progress', instanceNumber, latest, snapshot });
    }

    #receiveProgress(from: Uid, { instanceNumber, latest, snapshot }: Progress): void {
      // `traceIgnored` only traces that the message causes no Paxos step, with a reason.
      this.traceIgnored(instanceNumber, 'I know how far it is');
      this.#peerState(from).snapshot = snapshot;
      if (this.isReceivingSnapshot) return;
      const maxAhead = MAX_TRACKED_PER_OWNER * this.uids.length;
      // Start tracking the peer's instances, so that this server learns their outcomes.
      this.trackInstancesUpTo(
        latest.map((number) =>
          Math.min(number, this.executedInstances.contiguousPrefixEnd(number) + maxAhead),
        ),
      );
      if (snapshot !== 0 && !this.executedInstances.has(snapshot)) this.#recoverEarly(snapshot);
    }

    /** Asks for the oldest instances that this server lacks, once for each snapshot. */
    #recoverEarly(snapshot: number): void {
      const now = this.environment.clock.now();
      const barrier = this.conflictIndex.lastBarrier.number; // the last executed barrier
      if (this.#lag.barrier !== barrier) this.#lag = { sinceMs: now, barrier };
      if (now - this.#lag.sinceMs < MAX_LAG_MS || this.#earlyRecoverySnapshot === snapshot) return;
      this.#earlyRecoverySnapshot = snapshot;
      const ownedByPeers = this.uncommittedInstances.filter(
        (number) => this.ownerOf(number) !== this.uid,
      );
      for (const number of ownedByPeers.slice(0, MAX_EARLY_RECOVERIES)) this.recover(number);
    }

    #peerState(uid: Uid): PeerState {
      const existing = this.#peers.get(uid);
      if (existing !== undefined) return existing;
      const peer = { snapshot: 0, lastRequestAtMs: Number.NEGATIVE_INFINITY };
      this.#peers.set(uid, peer);
      return peer;
    }

    #recordRequest(from: Uid): void {
      if (from !== this.uid) this.#peerState(from).lastRequestAtMs = this.environment.clock.now();
    }

    /** Whether a lagging peer has recently asked for data that compaction would discard. */
    protected override get isSnapshotBeingDownloaded(): boolean {
      const cutoffMs = this.environment.clock.now() - WAIT_FOR_LAGGARD_MS;
      return [...this.#peers.values()].some(({ snapshot, lastRequestAtMs }) => {
        // The peer is behind if it has no snapshot, or one that our snapshot already includes.
        const isBehind =
          snapshot !== this.snapshotInstance && (snapshot === 0 || this.isInSnapshot(snapshot));
        return isBehind && lastRequestAtMs > cutoffMs;
      });
    }

    // Sending a snapshot.

    /** Answers a message about a compacted instance with the first chunk of the snapshot. */
    protected override onCompactedInstanceRequested(from: Uid, _instanceNumber: number): void {
      this.#sendChunk(from, 0);
    }

    #receiveRequest(
      from: Uid,
      { instanceNumber, of: snapshotNumber, offset }: SnapshotRequest,
    ): void {
      this.traceIgnored(instanceNumber, 'it reads a snapshot');
      this.#recordRequest(from);
      if (snapshotNumber === this.snapshotInstance || offset === 0) this.#sendChunk(from, offset);
    }

    #sendChunk(to: Uid, offset: number): void {
      const chunk = this.snapshot === null ? null : chunkAt(this.snapshot, offset);
      if (chunk !== null) this.environment.messenger.send([to], chunk);
    }

    // Receiving a snapshot.

    /** Whether this server is downloading a snapshot. */
    protected override get isReceivingSnapshot(): boolean {
      return this.#download.incoming !== null;
    }

    /** While this server reads a snapshot, it leaves unfinished instances to the others. */
    protected override recover(instanceNumber: number): void {
      // `onInstanceActivity` restarts the recovery timeout.
      if (this.isReceivingSnapshot) this.onInstanceActivity(instanceNumber);
      else super.recover(instanceNumber);
    }

    #receiveChunk(from: Uid, chunk: SnapshotChunk): void {
      const { instanceNumber, offset, text } = chunk;
      if (this.executedInstances.has(instanceNumber))
        return this.traceIgnored(instanceNumber, 'I am past that');
      if (!this.isReceivingSnapshot && offset === 0) this.#startDownload(from, chunk);
      const { incoming } = this.#download;
      const result = this.#download.addChunk(from, chunk);
      if (result === null || incoming === null) {
        return this.traceIgnored(instanceNumber, 'I am not waiting for this part');
      }
      this.#retries = 0;
      // `wrong` is the error message for an invalid snapshot. `head` is set once it is complete.
      if (result.wrong !== undefined) {
        return this.traceIgnored(instanceNumber, `${IMPLAUSIBLE_PREFIX}: ${result.wrong}`);
      }
      this.traceIgnored(
        instanceNumber,
        `I have ${incoming.parsedLength} of ${incoming.total} characters`,
      );
      if (result.head !== undefined) return this.#install(incoming);
      // Save the download once per window of chunks.
      if (this.#download.markForSaveIfDue(MAX_CHUNKS_IN_FLIGHT * text.length)) this.save();
      for (const nextOffset of incoming.takeOffsetsToRequest(MAX_CHUNKS_IN_FLIGHT)) {
        this.#requestChunk([from], instanceNumber, nextOffset);
      }
    }

    /** After each executed component: cancels the download if it is no longer needed. */
    protected override onComponentExecuted(): void {
      const { incoming } = this.#download;
      const isObsolete = incoming !== null && this.executedInstances.has(incoming.instanceNumber);
      if (isObsolete) this.#download.discard(); // the missing commands have arrived after all
      super.onComponentExecuted();
    }

    #startDownload(from: Uid, chunk: SnapshotChunk): void {
      const { instanceNumber } = chunk;
      // `createSnapshotBuilder` returns an empty builder for the snapshot's state.
      const incoming = this.#download.begin(
        from,
        chunk,
        this.createSnapshotBuilder(),
        this.knownServers,
      );
      this.#retries = 0;
      this.abandonOwnSnapshot(); // abandons this server's own, older snapshot
      this.environment.trace({
        event: 'snapshot',
        what: 'reading',
        instanceNumber,
        from,
        digest: null,
      });
      this.#scheduleRetry(incoming);
    }

    #requestChunk(sources: readonly Uid[], snapshotNumber: number, offset: number): void {
      const instanceNumber = Math.max(1, ...this.highestInstances);
      const request = {
        type: 'snapshot_request',
        instanceNumber,
        of: snapshotNumber,
        offset,
      } as const;
      this.environment.messenger.send(sources, request);
    }

    #scheduleRetry(incoming: IncomingSnapshot<LeaderlessStateBuilder>): void {
      this.#retryTimer = this.environment.clock.after(RETRY_AFTER_MS, () => {
        if (this.#download.incoming !== incoming) return;
        this.#retries += 1;
        // Give up. The next progress message from any peer restarts the catch-up.
        if (this.#retries > MAX_RETRIES) return this.#download.discard();
        const { from, instanceNumber, total, missingOffsets: missing } = incoming;
        for (const offset of missing) this.#requestChunk([from], instanceNumber, offset);
        // A request past the end gets no chunk, but makes the other peers postpone compaction.
        const others = this.peers.filter((uid) => uid !== from);
        if (others.length > 0) this.#requestChunk(others, instanceNumber, total);
        this.#scheduleRetry(incoming);
      });
    }

    /** Replaces the state with the downloaded one. `parsedPrefix` is now the whole snapshot. */
    #install({
      from,
      instanceNumber,
      parsedPrefix: soFar,
      state,
    }: IncomingSnapshot<LeaderlessStateBuilder>): void {
      this.#download.discard();
      this.installSnapshot(state, soFar);
      const { digest } = state;
      this.environment.trace({
        event: 'snapshot',
        what: 'installed',
        instanceNumber,
        from,
        digest,
      });
      this.resumeExecution(); // executes the committed commands that follow the snapshot
      this.save();
    }
  };
}

export type Laggards = InstanceType<ReturnType<typeof Laggards<Constructor<Compaction>>>>;
