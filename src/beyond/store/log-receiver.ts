/**
 * `LogReceiver`: catches up a lagging server by log replication or snapshot transfer.
 *
 * The server closes its missed instances one by one, with the links that a peer sends. Several
 * datagrams of links are in flight at a time. They may arrive in any order, but the links are
 * applied in instance order. When all have arrived, the server asks for more.
 *
 * If the peer no longer has the links, the server downloads a snapshot instead, with a sliding
 * window: it requests several parts at once, and more as they arrive. It retransmits unanswered
 * requests. After a few attempts it starts over with another peer, because the first may have
 * crashed, taken a newer snapshot, or sent an invalid part.
 *
 * A *jump* is the catch-up of part I, which skips links; a store must never do that. The strings
 * passed to `ignore` are the server's terminal lines. `maxDatagramsInFlight` is the number of datagrams that may
 * be in flight.
 */

import type { ChainState, Link } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Timer } from '../../environment.ts';
import type { PeerMessage } from '../../messages.ts';
import type { Constructor } from '../../replicated-value.ts';
import { IMPLAUSIBLE_PREFIX } from '../../trouble/plausibility.ts';
import type { IncomingSnapshot } from './incoming-snapshot.ts';
import type { LogOnDisk } from './log.ts';
import type { LogSender } from './log-sender.ts';
import type { LinksMessage, SnapshotChunk } from './messages.ts';
import { SnapshotDownload } from './snapshot-download.ts';

/** The number of `links` messages after which the state is saved: half a window. */
const MESSAGES_PER_SAVE = 8;
/** The retransmission timeout, and the number of attempts before the next peer is tried. */
const RETRY_MS = 300;
const ATTEMPTS_PER_PEER = 3;

/** The progress of catching up. */
interface CatchUpProgress {
  /** The open instance of the most recent sender. It is more reliable than `highest`. */
  readonly senderInstance: number;
  /** When the last useful message arrived. */
  readonly lastReceivedAtMs: number;
  /** All links before this instance have arrived or are in flight. */
  readonly until: number;
  /** The highest instance that any server has reported as open. */
  readonly highest: number;
  /** Whether a request to a peer was suppressed because a transfer was already in progress. */
  readonly hasSuppressedRequest: boolean;
}
const NO_PROGRESS: CatchUpProgress = {
  senderInstance: 1,
  lastReceivedAtMs: Number.NEGATIVE_INFINITY,
  until: 1,
  highest: 1,
  hasSuppressedRequest: false,
};

/**
 * Closes instances with links from peers, or installs a peer's snapshot. Must be applied above
 * `LogSender`. Handles `links` and `snapshot_chunk`.
 */
export function LogReceiver<TBase extends Constructor<LogSender>>(Base: TBase) {
  return class LogReceiver extends Base {
    readonly #download = new SnapshotDownload();
    /** Messages that arrived out of order, by the instance of their first link. */
    readonly #outOfOrder = new Map<number, LinksMessage>();
    /** The number of messages with links since the last save. */
    #unsavedMessages = 0;
    #progress = NO_PROGRESS;
    #retryTimer: Timer | null = null;

    /** Returns whether an instance is ahead of this server's. See rule 1 in `log.ts`. */
    protected isLaterInstance(instanceNumber: number): boolean {
      return instanceNumber > this.instanceNumber;
    }

    override stop(): void {
      this.#retryTimer?.cancel();
      super.stop();
    }

    /** The data to save: the log, and the downloaded prefix of a snapshot. */
    protected override get kept(): LogOnDisk {
      // `read` is the saved log's field for an incomplete download.
      const partial = this.#download.prefixToSave;
      return partial === null ? super.kept : { ...super.kept, read: partial };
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
          return this.ignore('I must not jump');
        default:
          return super.receive(from, message);
      }
    }

    /** Called after the chain has advanced by `link`, or by a catch-up if it is null. */
    protected override advanced(link: Link | null): void {
      super.advanced(link);
      const { instanceNumber = 0 } = this.#download.incoming ?? {};
      if (!this.isLaterInstance(instanceNumber)) this.#download.discard(); // links made the snapshot obsolete
    }

    // Links.

    #receiveLinks(from: Uid, message: LinksMessage): void {
      if (this.isImplausible(message)) return;
      if (!this.#hasNewLinks(message)) return this.ignore('we have got there already');
      const {
        instanceNumber: senderInstance,
        first,
        links,
        until = first + links.length,
      } = message;
      this.#progress = {
        ...this.#progress,
        senderInstance,
        lastReceivedAtMs: this.environment.clock.now(),
        until: Math.max(this.#progress.until, until),
        highest: Math.max(this.#progress.highest, senderInstance),
      };
      if (first > this.instanceNumber) this.#buffer(message);
      else this.#applyLinks(message);
      this.#continueCatchUp(from);
    }

    /** Buffers an out-of-order message. The buffer is bounded by what two peers send at a time. */
    #buffer(message: LinksMessage): void {
      this.ignore('there is a gap before these links');
      if (this.#outOfOrder.size < 4 * this.maxDatagramsInFlight)
        this.#outOfOrder.set(message.first, message);
    }

    /** Closes instances with these links, and with any buffered links that follow without a gap. */
    #applyLinks(message: LinksMessage): void {
      const links: Link[] = [];
      for (let next: LinksMessage | undefined = message; next !== undefined; ) {
        links.push(...next.links.slice(this.instanceNumber + links.length - next.first));
        this.#unsavedMessages += 1;
        const open = this.instanceNumber + links.length;
        next = [...this.#outOfOrder.values()].find((buffered) => containsInstance(open, buffered));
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
        return this.ignore('we have got there already');
      if (chunk.offset === 0) this.#startDownload(from, chunk);
      const { incoming } = this.#download;
      const outcome = this.#download.addChunk(from, chunk);
      if (outcome === null || incoming === null)
        return this.ignore('I am not waiting for this part');
      this.#progress = { ...this.#progress, lastReceivedAtMs: this.environment.clock.now() };
      // `wrong` is the error message for an invalid snapshot. `head` is set once it is complete.
      if (outcome.wrong !== undefined) return this.#rejectSnapshot(from, outcome.wrong);
      if (outcome.head !== undefined) return this.#install(incoming, outcome.head.chain);
      // Save whenever another `charactersPerStep` characters have arrived.
      if (this.#download.markForSaveIfDue(this.charactersPerStep)) this.save();
      this.#requestParts(incoming);
    }

    /**
     * Starts a download, unless this snapshot, or one from another peer, is already downloading.
     */
    #startDownload(from: Uid, chunk: SnapshotChunk): void {
      const { instanceNumber, total, text } = chunk;
      const current = this.#download.incoming;
      const isSameSnapshot = current?.from === from && current.instanceNumber === instanceNumber;
      if (isSameSnapshot || (current !== null && current.from !== from) || text.length > total)
        return;
      this.#download.begin(from, chunk, this.createStateBuilder(), this.knownServers);
      const senderInstance = Math.max(this.#progress.senderInstance, instanceNumber);
      const highest = Math.max(this.#progress.highest, instanceNumber);
      this.#progress = { ...this.#progress, senderInstance, highest };
      this.traceSnapshot('reading', instanceNumber, from, null);
    }

    /** Requests as many parts as the window allows, and repeats requests without an answer. */
    #requestParts(incoming: IncomingSnapshot): void {
      const { from } = incoming;
      const requestAt = (offset: number): PeerMessage => {
        return {
          type: 'snapshot_request',
          instanceNumber: this.instanceNumber,
          of: incoming.instanceNumber, // identifies the snapshot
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
      if (incoming.isPartlySaved && this.#download.markForSaveIfDue(0)) this.save();
      // Reuse the saved object: the journal diffs by identity, so it will not write the text again.
      const snapshot = this.#download.prefixToSave ?? incoming.parsedPrefix;
      this.#download.discard();
      this.install(snapshot, state, chain);
      this.traceSnapshot('installed', instanceNumber, from, this.stateDigest);
      this.#continueCatchUp(from);
      this.requestFrom(from); // the sender may have links after its snapshot
    }

    /** Handles an invalid snapshot part: reports it, and tries the next peer after a delay. */
    #rejectSnapshot(from: Uid, why: string): void {
      // This makes `isCatchingUp` false.
      this.#progress = { ...this.#progress, lastReceivedAtMs: Number.NEGATIVE_INFINITY };
      this.ignore(`${IMPLAUSIBLE_PREFIX}: ${why}`);
      this.#retryTimer?.cancel();
      this.#retryTimer = this.environment.clock.after(RETRY_MS, () => {
        if (this.isLaterInstance(this.#progress.highest)) this.#requestLinks(this.#peerAfter(from));
      });
      this.pursue();
    }

    // Asking for more.

    /** Decides what follows received data: finish, ask the same peer for more, or keep waiting. */
    #continueCatchUp(from: Uid): void {
      if (this.#download.incoming !== null) return; // a snapshot download has its own retry timer
      this.#retryTimer?.cancel();
      if (!this.isLaterInstance(this.#progress.highest)) return this.#sendSuppressedRequest(from);
      if (this.instanceNumber >= this.#progress.until) return this.#requestLinks(from);
      this.#startRetryTimer(from, [this.#syncRequest]); // more links are in flight
    }

    /** Whether a peer that is ahead has sent useful data recently. If not, it may have crashed. */
    protected override get isCatchingUp(): boolean {
      const { lastReceivedAtMs: atMs, senderInstance } = this.#progress;
      const isRecent = this.environment.clock.now() < atMs + RETRY_MS;
      return isRecent && this.isLaterInstance(senderInstance);
    }

    /** Suppresses the request while a transfer is in progress, to avoid fetching links twice. */
    protected override requestFrom(peer: Uid): void {
      if (!this.isCatchingUp) return super.requestFrom(peer);
      this.#progress = { ...this.#progress, hasSuppressedRequest: true };
    }

    /** Makes up for suppressed requests after a transfer, by asking its sender for newer links. */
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
      this.#retryTimer?.cancel();
      this.#retryTimer = this.environment.clock.after(RETRY_MS, () => {
        if (!this.isLaterInstance(this.#progress.highest)) return;
        if (attempt < ATTEMPTS_PER_PEER) {
          for (const request of requests) this.environment.messenger.send([peer], request);
          this.#startRetryTimer(peer, requests, attempt + 1);
        } else {
          this.#download.discard(); // the sender may be down: start over with the next peer
          this.#requestLinks(this.#peerAfter(peer));
        }
        this.pursue(); // resume proposals that were held back during catch-up
      });
    }

    #peerAfter(peer: Uid): Uid {
      const next = (this.peers.indexOf(peer) + 1) % this.peers.length;
      return this.peers[next] ?? peer;
    }
  };
}

export type LogReceiver = InstanceType<ReturnType<typeof LogReceiver<Constructor<LogSender>>>>;

/** Returns whether the message contains the link of instance `open`. */
function containsInstance(open: number, { first, links }: LinksMessage): boolean {
  return first <= open && open < first + links.length;
}
