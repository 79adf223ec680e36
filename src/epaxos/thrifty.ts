/**
 * `Thrifty`: the thrifty optimization of EPaxos. An instance's owner sends to only as many servers
 * as it needs.
 *
 * A pre-accept message goes to the nearest servers that form a fast quorum with the owner. An
 * accept message goes to the nearest servers that form an ordinary quorum with the owner. The
 * others still learn the result. If a server does not answer in time, the owner retransmits to all,
 * and for a while uses that server only as a last resort.
 *
 * Safety is unaffected: to the other servers, it is as if the message had been lost. Each owner
 * decides for itself, so servers with and without this layer work together.
 */
import { compareProposalIds, quorumOf, type Uid } from '../composable-paxos.ts';
import type { PeerMessage, PrepareOrAccept } from '../messages.ts';
import type { Constructor, ReplicatedValue } from '../replicated-value.ts';
import type { SlowPathReason } from './events.ts';
import { fastQuorumSlack } from './instance.ts';
import type { Leaderless } from './leaderless.ts';
import type { EpaxosLink } from './links.ts';
import type { PreAccept } from './messages.ts';
import type { Recovery } from './recovery.ts';

/** A server that timed out is ranked last for at least this long, even if it responds again. */
const AVOIDED_FOR_MS = 10_000;

interface SentRequest {
  readonly message: PeerMessage;
  /** The servers that were asked and have not answered. */
  readonly unanswered: Set<Uid>;
}

export function Thrifty<TBase extends Constructor<Leaderless & Recovery>>(Base: TBase) {
  return class Thrifty extends Base implements ReplicatedValue {
    /** This server's latest pre-accept or accept in each uncommitted instance. */
    readonly #sentRequests = new Map<number, SentRequest>();
    /** The servers that did not answer in time, and when this server noticed that. */
    readonly #silentSinceMs = new Map<Uid, number>();

    override receive(from: Uid, message: PeerMessage): void {
      const { type, instanceNumber } = message;
      const request = this.#sentRequests.get(instanceNumber);
      super.receive(from, message);
      const silentSinceMs = this.#silentSinceMs.get(from) ?? Number.POSITIVE_INFINITY;
      if (this.#nowMs - silentSinceMs >= AVOIDED_FOR_MS) this.#silentSinceMs.delete(from);
      request?.unanswered.delete(from);
      const isStillPending =
        request !== undefined && this.#sentRequests.get(instanceNumber) === request;
      // No other answer will come, so waiting longer cannot complete a fast quorum.
      if (isStillPending && type === 'pre_accepted' && request.unanswered.size === 0) {
        this.fallBackToSlowPath(instanceNumber, 'all have answered');
      }
    }

    protected override sendToPeers(message: PeerMessage): void {
      const { instanceNumber } = message;
      const needed = countPeersNeeded(message, this.uids.length);
      if (needed === this.peers.length) return super.sendToPeers(message);
      // The same request again is a retransmission, which goes to all peers.
      const previous = this.#sentRequests.get(instanceNumber);
      if (previous !== undefined && isSameRequest(previous.message, message)) {
        this.#markSilent(instanceNumber);
        return super.sendToPeers(message);
      }
      const recipients = this.#nearestPeers(needed);
      this.#sentRequests.set(instanceNumber, { message, unanswered: new Set(recipients) });
      this.environment.messenger.send(recipients, message);
    }

    /** Returns `count` peers: responsive ones by round-trip time, then those that timed out. */
    #nearestPeers(count: number): readonly Uid[] {
      const distance = (uid: Uid) => this.roundTripMs.get(uid) ?? 0;
      const responsive = this.peers.filter((uid) => !this.#silentSinceMs.has(uid));
      const silent = this.peers.filter((uid) => this.#silentSinceMs.has(uid));
      responsive.sort((a, b) => distance(a) - distance(b));
      return [...responsive, ...silent].slice(0, count);
    }

    #markSilent(instanceNumber: number): void {
      const unanswered = this.#sentRequests.get(instanceNumber)?.unanswered ?? [];
      for (const uid of unanswered) this.#silentSinceMs.set(uid, this.#nowMs);
    }

    get #nowMs(): number {
      return this.environment.clock.now();
    }

    /** Gives up the fast path, and marks the servers that have not answered as silent. */
    protected override fallBackToSlowPath(
      instanceNumber: number,
      cause?: SlowPathReason['cause'],
    ): void {
      this.#markSilent(instanceNumber);
      super.fallBackToSlowPath(instanceNumber, cause);
    }

    /**
     * Returns the retransmission timeout. An accept uses the short fast-path timeout: it goes to
     * just enough servers for a quorum, so one silent server would stall the instance.
     */
    protected override retransmitTimeoutMsFor(request: PrepareOrAccept | PreAccept): number {
      return request.type === 'accept'
        ? this.fastPathTimeoutMs
        : super.retransmitTimeoutMsFor(request);
    }

    /**
     * Measures the round-trip time to `from`, unless that server got only the retransmission. Its
     * time would then look too long.
     */
    protected override updateRoundTripTime(from: Uid, instanceNumber: number): void {
      const request = this.#sentRequests.get(instanceNumber);
      if (request === undefined || request.unanswered.has(from))
        super.updateRoundTripTime(from, instanceNumber);
    }

    protected override onInstanceCommitted(instanceNumber: number, link: EpaxosLink): void {
      super.onInstanceCommitted(instanceNumber, link);
      this.#sentRequests.delete(instanceNumber);
    }

    protected override discardInstance(instanceNumber: number): void {
      super.discardInstance(instanceNumber);
      this.#sentRequests.delete(instanceNumber);
    }
  };
}

/**
 * Tests whether two requests of one instance are the same, even if a layer has copied one. An
 * instance has only one pre-accept, and only one accept for each proposal id.
 */
function isSameRequest(a: PeerMessage, b: PeerMessage): boolean {
  if (a.type !== 'accept' || b.type !== 'accept') return a.type === b.type;
  return compareProposalIds(a.proposalId, b.proposalId) === 0;
}

/** Returns how many servers besides the owner this message must reach. */
function countPeersNeeded({ type }: PeerMessage, servers: number): number {
  const fastQuorumSize = servers - fastQuorumSlack(servers);
  if (type === 'pre_accept') return fastQuorumSize - 1;
  if (type === 'accept') return quorumOf(servers) - 1;
  return servers - 1;
}
