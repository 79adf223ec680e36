/**
 * `LogReceiver`: catches up a lagging server by log replication or snapshot transfer.
 *
 * A peer sends the links that the server has missed, and the server applies them one by one.
 * Several datagrams of links are in flight at a time. They may arrive in any order, but the links
 * are applied in instance order. When all have arrived, the server asks for more. Meanwhile a
 * master announces each new link. Those lie far ahead, and do not count as progress of a transfer.
 *
 * If the peer no longer has the links, the server downloads a snapshot instead, with a sliding
 * window: it requests several parts at once, and more as they arrive. It retransmits unanswered
 * requests. After a few attempts it starts over with another peer, because the first may have
 * crashed, taken a newer snapshot, or sent an invalid part.
 *
 * A store must apply every link, so it ignores `catchup` messages.
 */

import type { ChainState, Link } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Timer } from '../../environment.ts';
import type { PeerMessage } from '../../messages.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import { IMPLAUSIBLE_PREFIX } from '../../validation/plausibility.ts';
import type { LinksMessage, SnapshotChunk } from '../messages/messages.ts';
import { STORE_REASON } from '../messages/reasons.ts';
import { MAX_FIRST_INSTANCE } from './first-instance.ts';
import type { IncomingSnapshot } from './incoming-snapshot.ts';
import type { LogOnDisk } from './log.ts';
import type { LogSender } from './log-sender.ts';
import { SnapshotDownload } from './snapshot-download.ts';

/** The number of applied `links` messages after which the state is saved. */
const MESSAGES_PER_SAVE = 8;
/**
 * The limit on buffered out-of-order messages, as a multiple of `maxDatagramsInFlight`. Two peers
 * may send at once, and half-full datagrams double the number that each peer sends.
 */
const MAX_BUFFERED_WINDOWS = 4;
/** The retransmission timeout, and the number of attempts before the next peer is tried. */
const RETRY_MS = 300;
const ATTEMPTS_PER_PEER = 3;
/** The attempts double, up to this many, each time a download was abandoned too early. */
const MAX_ATTEMPTS_PER_PEER = 24;

/** The progress of catching up. */
interface CatchUpProgress {
  /** The instance that the most recent sender has reached. */
  readonly senderInstance: number;
  /** The sender of the last useful message, and when it arrived. */
  readonly sender: Uid | null;
  readonly lastReceivedAtMs: number;
  /** All links before this instance have arrived or are in flight. */
  readonly requestedUntil: number;
  /** The highest instance that any server has reported. That server may be unreachable now. */
  readonly highestReportedInstance: number;
  /** Whether a request to a peer was suppressed because a transfer was already in progress. */
  readonly hasSuppressedRequest: boolean;
}
const NO_PROGRESS: CatchUpProgress = {
  senderInstance: 1,
  sender: null,
  lastReceivedAtMs: Number.NEGATIVE_INFINITY,
  requestedUntil: 1,
  highestReportedInstance: 1,
  hasSuppressedRequest: false,
};

/**
 * Applies links from peers, or installs a peer's snapshot. Handles the messages `links` and
 * `snapshot_chunk`. `Base` must include `LogSender`.
 */
export function LogReceiver<TBase extends Constructor<LogSender>>(Base: TBase) {
  return class LogReceiver extends Base implements ReplicatedValue {
    readonly #download = new SnapshotDownload();
    /** Messages that arrived out of order, by the instance of their first link. */
    readonly #outOfOrder = new Map<number, LinksMessage>();
    /** The number of messages with links since the last save. */
    #unsavedMessages = 0;
    #progress = NO_PROGRESS;
    #retryTimer: Timer | null = null;
    #attemptsPerPeer = ATTEMPTS_PER_PEER;
    /** The peers whose download we have abandoned since the attempts last doubled. */
    readonly #abandonedSenders = new Set<Uid>();
    /** The senders of the last two snapshots that we have installed in this catch-up. */
    #snapshotSenders: readonly Uid[] = [];

    /**
     * Returns whether an instance is ahead of this server's. A snapshot of an earlier instance must
     * never be installed, because clients have already seen what this server has applied.
     */
    protected isLaterInstance(instanceNumber: number): boolean {
      return instanceNumber > this.instanceNumber;
    }

    /** A server without any link cannot know where the chain starts: see `first-instance.ts`. */
    protected override isImplausible(message: PeerMessage): boolean {
      const { instanceNumber } = message;
      const mayBeRestored = instanceNumber > 1 && instanceNumber <= MAX_FIRST_INSTANCE;
      return this.instanceNumber === 1 && mayBeRestored ? false : super.isImplausible(message);
    }

    override stop(): void {
      this.#retryTimer?.cancel();
      super.stop();
    }

    /** Adds the downloaded prefix of a snapshot. */
    protected override get kept(): LogOnDisk {
      const read = this.#download.prefixToSave;
      return read === null ? super.kept : { ...super.kept, read };
    }

    protected override save(): void {
      this.#unsavedMessages = 0;
      super.save();
    }

    override receive(from: Uid, message: PeerMessage): void {
      switch (message.type) {
        case 'links':
          return this.#receiveLinks(from, message);
        case 'snapshot_chunk':
          return this.#receiveSnapshotChunk(from, message);
        case 'catchup':
          return this.ignore('a store cannot skip links');
        default:
          return super.receive(from, message);
      }
    }

    protected override advanced(link: Link | null): void {
      super.advanced(link);
      const { instanceNumber = 0 } = this.#download.incoming ?? {};
      // Links may have brought this server past the snapshot that it is downloading.
      if (!this.isLaterInstance(instanceNumber)) this.#download.discard();
    }

    // Links.

    #receiveLinks(from: Uid, message: LinksMessage): void {
      if (this.isImplausible(message)) return;
      if (!this.#hasNewLinks(message)) return this.ignore('I have reached that instance already');
      const { instanceNumber, first, links, until = first + links.length } = message;
      const { highestReportedInstance, requestedUntil } = this.#progress;
      this.#progress = {
        ...this.#progress,
        highestReportedInstance: Math.max(highestReportedInstance, instanceNumber),
      };
      const hasGap = first > this.instanceNumber;
      if (hasGap) this.#buffer(message);
      const isAnnouncement = hasGap && message.until === undefined && until > requestedUntil;
      if (isAnnouncement) {
        if (this.#retryTimer === null) this.#startRetryTimer(from, [this.#syncRequest]);
        return;
      }
      this.#progress = {
        ...this.#progress,
        senderInstance: instanceNumber,
        sender: from,
        lastReceivedAtMs: this.environment.clock.now(),
        requestedUntil: Math.max(requestedUntil, until),
      };
      if (!hasGap) this.#applyLinks(message);
      if (!this.isLaterInstance(instanceNumber)) {
        this.#attemptsPerPeer = ATTEMPTS_PER_PEER;
        this.#snapshotSenders = [];
      }
      this.#continueCatchUp(from);
    }

    /** Buffers an out-of-order message. A full buffer drops the message that is furthest ahead. */
    #buffer(message: LinksMessage): void {
      this.ignore('there is a gap before these links');
      this.#outOfOrder.set(message.first, message);
      if (this.#outOfOrder.size > MAX_BUFFERED_WINDOWS * this.maxDatagramsInFlight)
        this.#outOfOrder.delete(Math.max(...this.#outOfOrder.keys()));
    }

    /** Applies these links, and any buffered links that follow without a gap. */
    #applyLinks(message: LinksMessage): void {
      const links: Link[] = [];
      for (let next: LinksMessage | undefined = message; next !== undefined; ) {
        links.push(...next.links.slice(this.instanceNumber + links.length - next.first));
        this.#unsavedMessages += 1;
        const nextInstance = this.instanceNumber + links.length;
        next = [...this.#outOfOrder.values()].find((buffered) =>
          containsInstance(nextInstance, buffered),
        );
      }
      this.applyChosenLinks(links);
      for (const buffered of this.#outOfOrder.values()) {
        if (!this.#hasNewLinks(buffered)) this.#outOfOrder.delete(buffered.first);
      }
      if (this.#unsavedMessages >= MESSAGES_PER_SAVE) this.save(); // keeps each save short
    }

    /** Returns whether the message contains links that this server lacks. */
    #hasNewLinks({ first, links }: LinksMessage): boolean {
      return first + links.length > this.instanceNumber;
    }

    // Snapshot transfer.

    #receiveSnapshotChunk(from: Uid, chunk: SnapshotChunk): void {
      if (this.isImplausible(chunk)) return;
      if (!this.isLaterInstance(chunk.instanceNumber))
        return this.ignore('I have reached that instance already');
      if (chunk.offset === 0) this.#startDownload(from, chunk);
      const { incoming } = this.#download;
      const outcome = this.#download.addChunk(from, chunk);
      if (outcome === null && chunk.offset > 0) this.#noteLatePart(from);
      if (outcome === null || incoming === null) return this.ignore(STORE_REASON.unexpectedChunk);
      const lastReceivedAtMs = this.environment.clock.now();
      this.#progress = { ...this.#progress, sender: from, lastReceivedAtMs };
      if (outcome.wrong !== undefined) return this.#rejectSnapshot(from, outcome.wrong);
      if (outcome.head !== undefined) return this.#install(incoming, outcome.head.chain);
      // Save whenever enough new text has arrived, which keeps each save short.
      if (this.#download.markForSaveIfDue(this.charactersPerStep)) this.save();
      this.#requestParts(incoming);
    }

    /**
     * Starts a download, unless this snapshot is already being downloaded, or another peer is
     * sending us a snapshot or links.
     */
    #startDownload(from: Uid, chunk: SnapshotChunk): void {
      const { instanceNumber, total, text } = chunk;
      const current = this.#download.incoming;
      const isSameSnapshot = current?.from === from && current.instanceNumber === instanceNumber;
      if (isSameSnapshot || (current !== null && current.from !== from) || text.length > total)
        return;
      const highestReportedInstance = Math.max(
        this.#progress.highestReportedInstance,
        instanceNumber,
      );
      this.#progress = { ...this.#progress, highestReportedInstance };
      // Our sender keeps the links that we lack. Other peers may have compacted meanwhile. If we
      // took each newer snapshot that they offer, we would never finish under load.
      const sender = this.#recentSender;
      if (current === null && sender !== null && sender !== from && !this.#isOutrunBy(sender)) {
        if (this.#retryTimer === null) this.#requestLinks(sender);
        return;
      }
      this.#download.begin(from, chunk, this.createStateBuilder(), this.knownServers);
      const senderInstance = Math.max(this.#progress.senderInstance, instanceNumber);
      this.#progress = { ...this.#progress, senderInstance };
      this.traceSnapshot('reading', instanceNumber, from, null);
    }

    /** Whether we needed two snapshots in a row from this peer. Then another may be nearer. */
    #isOutrunBy(peer: Uid): boolean {
      return this.#snapshotSenders.filter((sender) => sender === peer).length === 2;
    }

    /** The peer from which we are catching up; null once it has been silent for all attempts. */
    get #recentSender(): Uid | null {
      const { sender, lastReceivedAtMs } = this.#progress;
      const silentMs = this.environment.clock.now() - lastReceivedAtMs;
      return silentMs < this.#attemptsPerPeer * RETRY_MS ? sender : null;
    }

    /** Requests as many parts as may be in flight, and repeats requests without an answer. */
    #requestParts(incoming: IncomingSnapshot): void {
      const { from } = incoming;
      const requestAt = (offset: number): PeerMessage => {
        return {
          type: 'snapshot_request',
          instanceNumber: this.instanceNumber,
          of: incoming.instanceNumber,
          offset,
        };
      };
      for (const offset of incoming.takeOffsetsToRequest(this.maxDatagramsInFlight)) {
        this.environment.messenger.send([from], requestAt(offset));
      }
      this.#startRetryTimer(from, incoming.missingOffsets.map(requestAt));
    }

    #install(incoming: IncomingSnapshot, chain: ChainState): void {
      const { from, instanceNumber, state } = incoming;
      // If the beginning of the snapshot is on disk, save the rest too, however short it is.
      if (incoming.isPartlySaved && this.#download.markForSaveIfDue(0)) this.save();
      // Reuse the object that was saved. The journal detects changes by object identity, so it will
      // not write the text again.
      const snapshot = this.#download.prefixToSave ?? incoming.parsedPrefix;
      this.#download.discard();
      this.#snapshotSenders = [...this.#snapshotSenders, from].slice(-2);
      this.install(snapshot, state, chain);
      this.traceSnapshot('installed', instanceNumber, from, this.stateDigest);
      this.#continueCatchUp(from);
      this.requestFrom(from); // the sender may have links after its snapshot
    }

    /** Handles an invalid snapshot: reports it, and tries the next peer after a delay. */
    #rejectSnapshot(from: Uid, why: string): void {
      // This makes `isCatchingUp` false.
      this.#progress = { ...this.#progress, lastReceivedAtMs: Number.NEGATIVE_INFINITY };
      this.ignore(`${IMPLAUSIBLE_PREFIX}: ${why}`);
      this.#setRetryTimer(() => {
        if (this.isLaterInstance(this.#progress.highestReportedInstance))
          this.#requestLinks(this.#peerAfter(from));
      });
      this.pursue(); // proposals were held back during the catch-up
    }

    // Asking for more.

    /** Takes the next step after data has arrived: finishes, asks for more, or keeps waiting. */
    #continueCatchUp(from: Uid): void {
      if (this.#download.incoming !== null) return; // a snapshot download has its own retry timer
      this.#retryTimer?.cancel();
      this.#retryTimer = null;
      if (!this.isLaterInstance(this.#progress.highestReportedInstance))
        return this.#sendSuppressedRequest(from);
      if (this.instanceNumber >= this.#progress.requestedUntil) return this.#requestLinks(from);
      this.#startRetryTimer(from, [this.#syncRequest]); // more links are in flight
    }

    /** Whether a peer that is ahead has sent useful data recently. If not, the peer may be down. */
    protected override get isCatchingUp(): boolean {
      const { lastReceivedAtMs, senderInstance } = this.#progress;
      const isRecent = this.environment.clock.now() < lastReceivedAtMs + RETRY_MS;
      return isRecent && this.isLaterInstance(senderInstance);
    }

    /**
     * Asks a peer for missed links. During a transfer, suppresses that request, to avoid fetching
     * links twice.
     */
    protected override requestFrom(peer: Uid): void {
      if (!this.isCatchingUp) return super.requestFrom(peer);
      this.#progress = { ...this.#progress, hasSuppressedRequest: true };
    }

    /** Asks `peer` for newer links if any request was suppressed during the finished transfer. */
    #sendSuppressedRequest(peer: Uid): void {
      if (this.#progress.hasSuppressedRequest) this.requestFrom(peer);
      this.#progress = { ...this.#progress, hasSuppressedRequest: false };
    }

    #requestLinks(peer: Uid): void {
      this.environment.messenger.send([peer], this.#syncRequest);
      this.#startRetryTimer(peer, [this.#syncRequest]);
    }

    get #syncRequest(): PeerMessage {
      const { instanceNumber, digest } = this;
      return { type: 'sync_request', instanceNumber, digest };
    }

    /** Starts the retry timer, which resends the requests and eventually moves to the next peer. */
    #startRetryTimer(peer: Uid, requests: readonly PeerMessage[], attempt = 1): void {
      this.#setRetryTimer(() => {
        if (!this.isLaterInstance(this.#progress.highestReportedInstance)) return;
        if (attempt < this.#attemptsPerPeer) {
          for (const request of requests) this.environment.messenger.send([peer], request);
          this.#startRetryTimer(peer, requests, attempt + 1);
        } else {
          this.#abandonDownload(); // the sender may be down: start over with the next peer
          this.#requestLinks(this.#peerAfter(peer));
        }
        this.pursue(); // proposals were held back during the catch-up
      });
    }

    #abandonDownload(): void {
      if (this.#download.incoming === null) return;
      this.#abandonedSenders.add(this.#download.incoming.from);
      this.#download.discard();
      this.#progress = { ...this.#progress, sender: null };
    }

    /** A part of an abandoned download shows that its sender is not down: the network is slow. */
    #noteLatePart(from: Uid): void {
      if (!this.#abandonedSenders.has(from)) return;
      this.#abandonedSenders.clear();
      this.#attemptsPerPeer = Math.min(2 * this.#attemptsPerPeer, MAX_ATTEMPTS_PER_PEER);
    }

    #setRetryTimer(callback: () => void): void {
      this.#retryTimer?.cancel();
      this.#retryTimer = this.environment.clock.after(RETRY_MS, () => {
        this.#retryTimer = null;
        callback();
      });
    }

    #peerAfter(peer: Uid): Uid {
      const next = (this.peers.indexOf(peer) + 1) % this.peers.length;
      return this.peers[next] ?? peer;
    }
  };
}

export type LogReceiver = InstanceType<ReturnType<typeof LogReceiver<Constructor<LogSender>>>>;

/** Returns whether the message contains the link of this instance. */
function containsInstance(instanceNumber: number, { first, links }: LinksMessage): boolean {
  return first <= instanceNumber && instanceNumber < first + links.length;
}
