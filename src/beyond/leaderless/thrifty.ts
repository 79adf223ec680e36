/**
 * `Thrifty`: the thrifty optimization of EPaxos. An instance's owner (its command leader) sends to
 * only as many servers as it needs.
 *
 * Pre-accept goes to the nearest servers that form a fast quorum with the owner, and accept to the
 * nearest that form a quorum. The others still learn the result. If a server does not answer in
 * time, the owner retransmits to all, and ranks that server last for a while.
 *
 * Safety is unaffected: to the other servers, it is as if the message had been lost. Each owner
 * decides for itself, so servers with and without this layer work together.
 */
import { quorumOf, type Uid } from '../../composable-paxos.ts';
import type { PeerMessage, Question } from '../../messages.ts';
import type { Constructor } from '../../replicated-value.ts';
import { sparedBy } from './instance.ts';
import type { Leaderless } from './leaderless.ts';
import type { PlacedLink } from './links.ts';
import type { PreAccept } from './messages.ts';
import type { Pursuit } from './recovery.ts';

/** A server that timed out is ranked last for at least this long, even if it responds again. */
const AVOIDED_FOR_MS = 10_000;

interface Asked {
  readonly question: PeerMessage;
  /** The servers that were asked and have not answered. */
  readonly missing: Set<Uid>;
}

export function Thrifty<TBase extends Constructor<Leaderless & Pursuit>>(Base: TBase) {
  return class Thrifty extends Base {
    /** This server's latest pre-accept or accept in each open instance. */
    readonly #asked = new Map<number, Asked>();
    /** The servers that did not answer in time, and when this one noticed. */
    readonly #silent = new Map<Uid, number>();

    override receive(from: Uid, message: PeerMessage): void {
      const { type, instanceNumber } = message;
      const asked = this.#asked.get(instanceNumber);
      super.receive(from, message);
      const silentSinceMs = this.#silent.get(from) ?? Number.POSITIVE_INFINITY;
      if (this.#nowMs - silentSinceMs >= AVOIDED_FOR_MS) this.#silent.delete(from);
      asked?.missing.delete(from);
      const isOpen = asked !== undefined && this.#asked.get(instanceNumber) === asked;
      // No other answer will come, so waiting longer cannot complete a fast quorum.
      if (isOpen && type === 'pre_accepted' && asked.missing.size === 0) this.hurry(instanceNumber);
    }

    protected override sendToPeers(message: PeerMessage): void {
      const { instanceNumber } = message;
      const needed = othersNeeded(message, this.uids.length);
      if (needed === this.peers.length) return super.sendToPeers(message);
      if (this.#asked.get(instanceNumber)?.question === message) {
        this.#noteSilent(instanceNumber);
        return super.sendToPeers(message);
      }
      const few = this.#nearest(needed);
      this.#asked.set(instanceNumber, { question: message, missing: new Set(few) });
      this.environment.messenger.send(few, message);
    }

    /** Returns `count` peers: responsive ones by round-trip time, then those that timed out. */
    #nearest(count: number): readonly Uid[] {
      const distance = (uid: Uid) => this.roundTripMs.get(uid) ?? 0;
      const answering = this.peers.filter((uid) => !this.#silent.has(uid));
      const silent = this.peers.filter((uid) => this.#silent.has(uid));
      answering.sort((a, b) => distance(a) - distance(b));
      return [...answering, ...silent].slice(0, count);
    }

    #noteSilent(instanceNumber: number): void {
      const missing = this.#asked.get(instanceNumber)?.missing ?? [];
      for (const uid of missing) this.#silent.set(uid, this.#nowMs);
    }

    get #nowMs(): number {
      return this.environment.clock.now();
    }

    /** Gives up the fast path, and marks the servers that have not answered as silent. */
    protected override hurry(instanceNumber: number): void {
      this.#noteSilent(instanceNumber);
      super.hurry(instanceNumber);
    }

    /** Uses the short timeout for accept, too: one silent server is enough to stall the round. */
    protected override patienceFor(question: Question | PreAccept): number {
      return question.type === 'accept' ? this.patienceMs : super.patienceFor(question);
    }

    /** Skips servers that got only a retransmission, whose round-trip time would look too long. */
    protected override measure(from: Uid, instanceNumber: number): void {
      const asked = this.#asked.get(instanceNumber);
      if (asked === undefined || asked.missing.has(from)) super.measure(from, instanceNumber);
    }

    protected override closed(instanceNumber: number, link: PlacedLink): void {
      super.closed(instanceNumber, link);
      this.#asked.delete(instanceNumber);
    }

    protected override drop(instanceNumber: number): void {
      super.drop(instanceNumber);
      this.#asked.delete(instanceNumber);
    }
  };
}

/** Returns how many servers besides the owner this message must reach. */
function othersNeeded({ type }: PeerMessage, servers: number): number {
  if (type === 'pre_accept') return servers - sparedBy(servers) - 1;
  if (type === 'accept') return quorumOf(servers) - 1;
  return servers - 1;
}
