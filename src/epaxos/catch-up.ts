/**
 * `Laggards`: a lagging EPaxos server catches up by snapshot transfer.
 *
 * A server that was away for a long time first asks for the instances that it lacks, by sending
 * `prepare` for them. A peer that has compacted them answers with the first chunk of its snapshot,
 * and the lagging server requests the rest. Under load, new snapshots would replace the one in
 * transfer, and the transfer would never finish. So peers postpone compaction while a lagging
 * server fetches a snapshot, or the instances that follow it.
 *
 * A snapshot is identified by the instance number of its barrier.
 *
 * This layer traces the messages that it handles with `traceIgnored`, even if it acts on them. The
 * text is printed in the terminal: "I" is this server, and "it" is the sender.
 */

import type { Uid } from '../composable-paxos.ts';
import type { Timer } from '../environment.ts';
import type { PeerMessage } from '../messages.ts';
import type { Constructor, ReplicatedValue } from '../replicated-value.ts';
import type { IncomingSnapshot } from '../store/log/incoming-snapshot.ts';
import { chunkAt } from '../store/log/snapshot.ts';
import { SnapshotDownload } from '../store/log/snapshot-download.ts';
import type { SnapshotChunk, SnapshotRequest } from '../store/messages/messages.ts';
import { STORE_REASON } from '../store/messages/reasons.ts';
import { IMPLAUSIBLE_PREFIX } from '../validation/plausibility.ts';
import type { Compaction, LeaderlessStateBuilder, SavedInstances } from './compaction.ts';
import { DOWNLOAD_NOTE } from './events.ts';
import type { Progress } from './messages.ts';

/** Maximum number of snapshot chunks in flight to one server. */
const MAX_CHUNKS_IN_FLIGHT = 16;
/** A missing chunk is requested again after this time. */
const RETRY_AFTER_MS = 300;
/** The transfer is abandoned after this many retries in a row without an answer. */
const MAX_RETRIES = 10;
/** After this time without a request, a server stops postponing compaction for a peer. */
const WAIT_FOR_LAGGING_PEER_MS = 5_000;
/**
 * How long a server may lag behind a peer's snapshot. After this time it starts recovery in the
 * instances that it lacks, without waiting for their timeouts.
 */
const MAX_LAG_MS = 1_000;
/** Maximum number of instances, oldest first, that such an early recovery covers. */
const MAX_EARLY_RECOVERIES = 100;
/**
 * How many missing instances a lagging server tracks at a time for each owner.
 * Tracking more would be wasted, since peers may have compacted them.
 */
const MAX_TRACKED_PER_OWNER = 1_000;

/** What this server knows about a peer that may be behind. */
interface PeerState {
  /** The instance number of the peer's snapshot, or 0 if the peer is not known to have one. */
  snapshotInstance: number;
  /**
   * The time of the peer's last request for a snapshot chunk or for an instance that this server
   * has already executed.
   */
  lastRequestAtMs: number;
}

export function Laggards<TBase extends Constructor<Compaction>>(Base: TBase) {
  return class Laggards extends Base implements ReplicatedValue {
    readonly #peers = new Map<Uid, PeerState>();
    readonly #download = new SnapshotDownload<LeaderlessStateBuilder>();
    /** The number of retries since the last chunk arrived. */
    #retries = 0;
    #retryTimer: Timer | null = null;
    /**
     * Measures how long this server has lagged behind a peer's snapshot. `sinceMs` is the start of
     * the measurement, and `barrierInstance` is the last barrier that the server had executed then.
     * Executing another barrier restarts the measurement.
     */
    #lag = { sinceMs: 0, barrierInstance: -1 };
    /** Identifies the peer snapshot for which `#recoverEarly` last started recovery. */
    #earlyRecoverySnapshot = 0;

    override stop(): void {
      this.#retryTimer?.cancel();
      super.stop();
    }

    /** If a snapshot is being downloaded, saves its first part as `next`. */
    protected override get kept(): SavedInstances {
      const { prefixToSave } = this.#download;
      return prefixToSave === null ? super.kept : { ...super.kept, next: prefixToSave };
    }

    override receive(from: Uid, message: PeerMessage): void {
      if (message.type === 'progress') return this.#receiveProgress(from, message);
      if (message.type === 'snapshot_request') return this.#receiveSnapshotRequest(from, message);
      if (message.type === 'snapshot_chunk') return this.#receiveChunk(from, message);
      const { type, instanceNumber } = message;
      if (type === 'prepare' && this.executedInstances.has(instanceNumber))
        this.#recordRequest(from);
      super.receive(from, message);
    }

    // Detecting servers that are behind.

    /**
     * Announces each owner's highest known instance, and the instance of this server's snapshot.
     */
    protected override onHeartbeatTimer(): void {
      const { highestInstances, snapshotInstance } = this;
      this.sendToPeers({
        type: 'progress',
        instanceNumber: Math.max(1, ...highestInstances),
        latest: highestInstances,
        snapshot: snapshotInstance,
      });
    }

    #receiveProgress(from: Uid, message: Progress): void {
      const { instanceNumber, latest, snapshot } = message;
      this.traceIgnored(instanceNumber, 'I note its progress');
      this.#peerState(from).snapshotInstance = snapshot;
      if (this.isReceivingSnapshot) return;
      const maxAhead = MAX_TRACKED_PER_OWNER * this.uids.length;
      // Start tracking the instances known to the peer, so that this server learns their outcomes.
      this.trackInstancesUpTo(
        latest.map((highest) => {
          // This server has executed all of that owner's instances up to `executedUpTo`.
          const executedUpTo = this.executedInstances.contiguousPrefixEnd(highest);
          return Math.min(highest, executedUpTo + maxAhead);
        }),
      );
      const isBehind = snapshot !== 0 && !this.executedInstances.has(snapshot);
      if (isBehind) this.#recoverEarly(snapshot);
    }

    /** Asks for the oldest instances that this server lacks, once for each peer snapshot. */
    #recoverEarly(snapshotInstance: number): void {
      const now = this.environment.clock.now();
      const barrierInstance = this.conflictIndex.lastBarrier.number;
      if (this.#lag.barrierInstance !== barrierInstance) {
        this.#lag = { sinceMs: now, barrierInstance };
      }
      if (now - this.#lag.sinceMs < MAX_LAG_MS) return;
      if (this.#earlyRecoverySnapshot === snapshotInstance) return;
      this.#earlyRecoverySnapshot = snapshotInstance;
      const ownedByPeers = this.uncommittedInstances.filter(
        (number) => this.ownerOf(number) !== this.uid,
      );
      for (const number of ownedByPeers.slice(0, MAX_EARLY_RECOVERIES)) this.recover(number);
    }

    #peerState(uid: Uid): PeerState {
      const existing = this.#peers.get(uid);
      if (existing !== undefined) return existing;
      const peer = { snapshotInstance: 0, lastRequestAtMs: Number.NEGATIVE_INFINITY };
      this.#peers.set(uid, peer);
      return peer;
    }

    #recordRequest(from: Uid): void {
      if (from !== this.uid) this.#peerState(from).lastRequestAtMs = this.environment.clock.now();
    }

    /** Whether a lagging peer has recently asked for data that compaction would discard. */
    protected override get isSnapshotNeededByPeer(): boolean {
      const cutoffMs = this.environment.clock.now() - WAIT_FOR_LAGGING_PEER_MS;
      return [...this.#peers.values()].some(({ snapshotInstance, lastRequestAtMs }) => {
        // The peer is behind if it has no snapshot, or one that our snapshot already includes.
        const isBehind =
          snapshotInstance !== this.snapshotInstance &&
          (snapshotInstance === 0 || this.isInSnapshot(snapshotInstance));
        return isBehind && lastRequestAtMs > cutoffMs;
      });
    }

    // Sending a snapshot.

    /** Answers a message about a compacted instance with the first chunk of the snapshot. */
    protected override onCompactedInstanceRequested(from: Uid, _instanceNumber: number): void {
      this.#sendChunk(from, 0);
    }

    #receiveSnapshotRequest(from: Uid, { instanceNumber, of, offset }: SnapshotRequest): void {
      this.traceIgnored(instanceNumber, DOWNLOAD_NOTE.request);
      this.#recordRequest(from);
      if (of === this.snapshotInstance || offset === 0) this.#sendChunk(from, offset);
    }

    #sendChunk(to: Uid, offset: number): void {
      const chunk = this.snapshot === null ? null : chunkAt(this.snapshot, offset);
      if (chunk !== null) this.environment.messenger.send([to], chunk);
    }

    // Receiving a snapshot.

    protected override get isReceivingSnapshot(): boolean {
      return this.#download.incoming !== null;
    }

    /** During a download, leaves recovery to the peers, and only restarts the recovery timeout. */
    protected override recover(instanceNumber: number): void {
      if (this.isReceivingSnapshot) this.onInstanceActivity(instanceNumber);
      else super.recover(instanceNumber);
    }

    #receiveChunk(from: Uid, chunk: SnapshotChunk): void {
      const { instanceNumber, offset, text } = chunk;
      if (this.executedInstances.has(instanceNumber))
        return this.traceIgnored(instanceNumber, 'I have executed that instance already');
      if (!this.isReceivingSnapshot && offset === 0) this.#startDownload(from, chunk);
      const { incoming } = this.#download;
      const result = this.#download.addChunk(from, chunk);
      if (result === null || incoming === null) {
        return this.traceIgnored(instanceNumber, STORE_REASON.unexpectedChunk);
      }
      this.#retries = 0;
      if (result.wrong !== undefined) {
        return this.traceIgnored(instanceNumber, `${IMPLAUSIBLE_PREFIX}: ${result.wrong}`);
      }
      this.traceIgnored(
        instanceNumber,
        DOWNLOAD_NOTE.progress(incoming.parsedLength, incoming.total),
      );
      if (result.head !== undefined) return this.#install(incoming);
      // Save the partial download after every `MAX_CHUNKS_IN_FLIGHT` chunks.
      if (this.#download.markForSaveIfDue(MAX_CHUNKS_IN_FLIGHT * text.length)) this.save();
      for (const nextOffset of incoming.takeOffsetsToRequest(MAX_CHUNKS_IN_FLIGHT)) {
        this.#requestChunk([from], instanceNumber, nextOffset);
      }
    }

    /** Cancels a download that has become obsolete. */
    protected override onComponentExecuted(): void {
      const { incoming } = this.#download;
      const isObsolete = incoming !== null && this.executedInstances.has(incoming.instanceNumber);
      if (isObsolete) this.#download.discard(); // the missing commands have arrived after all
      super.onComponentExecuted();
    }

    #startDownload(from: Uid, chunk: SnapshotChunk): void {
      const { instanceNumber } = chunk;
      const builder = this.createSnapshotBuilder();
      const incoming = this.#download.begin(from, chunk, builder, this.knownServers);
      this.#retries = 0;
      this.abandonOwnSnapshot();
      this.environment.trace({
        event: 'snapshot',
        what: 'reading',
        instanceNumber,
        from,
        digest: null,
      });
      this.#scheduleRetry(incoming);
    }

    #requestChunk(sources: readonly Uid[], snapshotInstance: number, offset: number): void {
      const instanceNumber = Math.max(1, ...this.highestInstances);
      const request = {
        type: 'snapshot_request',
        instanceNumber,
        of: snapshotInstance,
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
        const { from, instanceNumber, total, missingOffsets } = incoming;
        for (const offset of missingOffsets) this.#requestChunk([from], instanceNumber, offset);
        // A request past the end gets no chunk, but makes the other peers postpone compaction.
        const others = this.peers.filter((uid) => uid !== from);
        if (others.length > 0) this.#requestChunk(others, instanceNumber, total);
        this.#scheduleRetry(incoming);
      });
    }

    /** Replaces this server's state with a completely downloaded snapshot. */
    #install(incoming: IncomingSnapshot<LeaderlessStateBuilder>): void {
      const { from, instanceNumber, parsedPrefix, state } = incoming;
      this.#download.discard();
      this.installSnapshot(state, parsedPrefix);
      const { digest } = state;
      this.environment.trace({
        event: 'snapshot',
        what: 'installed',
        instanceNumber,
        from,
        digest,
      });
      this.resumeExecution();
      this.save();
    }
  };
}

export type Laggards = InstanceType<ReturnType<typeof Laggards<Constructor<Compaction>>>>;
