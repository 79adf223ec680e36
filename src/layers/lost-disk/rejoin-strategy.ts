/**
 * `Rejoin`: the layer that lets a server that has lost its disk vote again safely. (The alternative
 * is to add a new server, under a new name, by reconfiguration.)
 *
 * A server's promises and acceptances are its *votes*. The other servers have counted them, but
 * this server has lost its record of them. It must never vote again in an instance in which it has
 * voted before, and it does not know which instances those were. So it acts only as a learner, asks
 * the others which instance they have reached, and votes again only in instances that are certainly
 * later than all its votes. The idea is that of "Paxos Made Live" (Chandra et al., 2007), §5.1.
 *
 * **When may it vote again?** It waits until a quorum of *other* servers have each reported their
 * open instance. Let `M` be the highest of these. The server votes from `M + 2` on. Why is that
 * enough?
 *
 *   1. Let `h` be the last instance that this server ever had open: it has never voted above `h`.
 *   2. It opened `h` because `h - 1` was chosen, so a quorum had saved an acceptance in `h - 1`.
 *   3. That quorum shares a server with the quorum that answers. The shared server is not this one,
 *      which asks only its peers. It had accepted in `h - 1`, so it has `h - 1` or a later instance
 *      open.
 *   4. If the shared server has lost its disk as well, it answers only once it votes again. By this
 *      same argument, its open instance is then higher than every instance in which it had voted,
 *      such as `h - 1`.
 *   5. So `M >= h - 1`, that is `h <= M + 1`, and `M + 2` is higher than every instance in which
 *      the server can have voted.
 *
 * `M + 1` would not be enough. The server that lost its disk may have learned that `h - 1` was
 * chosen, and voted in `h`, before the others learned it. The story
 * `test/stories/36-the-instance-after-the-next.txt` shows this.
 *
 * An answer counts only if the server has asked for it since its last restart. An answer to an
 * earlier request may be older than votes that the server cast afterwards. The server asks again
 * after every restart, until it has saved the first instance in which it may vote (`votesFrom`).
 *
 * Master leases need no extra rule. Every lease that the server knew of is in the chain before
 * `M + 2`. The server reaches that instance by applying links or by copying a peer's state. Either
 * way it then honours the latest lease for a whole window. It does not rely on a lease of its own,
 * because it has not asked for one since its restart.
 *
 * Rejoining in this way has two consequences. A server that has lost its disk counts as down until
 * it votes again, which takes two more instances. And in a cluster of one or two servers it never
 * votes again, because there is no quorum of others. The same holds if too many servers have lost
 * their disks at once. They detect that from each other's `rejoin_request`, and report that they
 * may be stuck.
 */

import type { Link, LinkId } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Queue, Refusal } from '../../contracts.ts';
import type { Timer } from '../../environment.ts';
import { REASON } from '../../events/reasons.ts';
import type { EventsOf } from '../../events/replica-events.ts';
import { isCount, isLargePositiveInteger, isLinkId, isPositiveInteger } from '../../fields.ts';
import {
  MESSAGE_SCHEMAS,
  type MessagesOf,
  type PeerMessage,
  type PeerMessages,
} from '../../messages.ts';
import type { Constructor } from '../../replicated-value.ts';
import type { UpdateQueue } from '../../update-queue.ts';
import { isOneOf, orNull } from '../../validation/shapes.ts';

/** The schemas of this layer's messages between servers. */
export const REJOIN_SCHEMAS = {
  /** "I have lost my state. Which instance do you have open?" `question` is a nonce. */
  rejoin_request: { instanceNumber: isPositiveInteger, question: isLinkId },
  /** "I have this instance open." `question` repeats the nonce of the request. */
  rejoin_answer: { instanceNumber: isPositiveInteger, question: isLinkId },
};
declare module '../../messages.ts' {
  interface PeerMessages extends MessagesOf<typeof REJOIN_SCHEMAS> {}
}
Object.assign(MESSAGE_SCHEMAS.peer, REJOIN_SCHEMAS);

/** The trace events of a server that has lost its state. */
export const REJOIN_EVENTS = {
  /**
   * `what` is the step that the server has reached:
   * - `asking`: it asks its peers which instance they have open.
   * - `counting`: it has `answers` replies, which is not yet a quorum.
   * - `waiting`: it waits for instance `votesFrom`.
   * - `voting`: it has reached that instance, and votes again.
   * - `stuck`: too few peers can vote to form the quorum that must answer.
   */
  rejoin: {
    what: isOneOf('asking', 'counting', 'waiting', 'voting', 'stuck'),
    instanceNumber: isLargePositiveInteger,
    votesFrom: orNull(isCount),
    answers: isCount,
    quorum: isCount,
  },
};
declare module '../../events/replica-events.ts' {
  interface ReplicaEvents extends EventsOf<typeof REJOIN_EVENTS> {}
}
type RejoinRequest = PeerMessages['rejoin_request'];
type RejoinAnswer = PeerMessages['rejoin_answer'];

const RETRY_INTERVAL_MS = 1_000;
const STUCK_MESSAGE = 'too many servers have lost their state, so this one may be unable to rejoin';

/**
 * Returns the first instance in which a server that has lost its disk may vote, given its peers'
 * open instances. Returns null if fewer than a quorum have answered.
 */
export function safeInstance(openInstances: readonly number[], quorum: number): number | null {
  return openInstances.length < quorum ? null : Math.max(...openInstances) + 2;
}

/**
 * Keeps a server that has lost its state from voting, proposing and taking client values. Asks its
 * peers for their open instances to find out when it may resume, and answers the same question from
 * them. Handles the messages `rejoin_request` and `rejoin_answer`. The base class must contain
 * every layer that proposes or takes client values.
 */
export function Rejoin<TBase extends Constructor<Queue>>(Base: TBase) {
  return class Rejoin extends Base {
    /** The `question` of our request; null once a quorum has answered. */
    #question: LinkId | null = null;
    /** The open instance of each server that has answered our request. */
    readonly #openInstances = new Map<Uid, number>();
    /** The peers that sent a `rejoin_request` themselves, and have not answered ours since. */
    readonly #rejoiningPeers = new Set<Uid>();
    #retryTimer: Timer | null = null;
    #isRejoining = false;

    override start(): void {
      super.start();
      if (this.isAllowedToVote) return;
      this.#isRejoining = true;
      if (this.votesFrom !== null) return this.#trace('waiting');
      const { instanceNumber } = this;
      this.#question = this.newLinkId(); // differs from those of earlier runs
      this.#trace('asking');
      this.#sendRequest({ type: 'rejoin_request', instanceNumber, question: this.#question });
    }

    override stop(): void {
      this.#retryTimer?.cancel();
      super.stop();
    }

    override receive(from: Uid, message: PeerMessage): void {
      switch (message.type) {
        case 'rejoin_request':
          return this.receiveRejoinRequest(from, message);
        case 'rejoin_answer':
          return this.receiveRejoinAnswer(from, message);
        default:
          return super.receive(from, message);
      }
    }

    protected override reasonToRefuse(): Refusal | null {
      if (this.isAllowedToVote) return super.reasonToRefuse();
      const why = this.cannotRejoin ? STUCK_MESSAGE : 'this server has no vote yet';
      return { why, master: this.master };
    }

    /**
     * Whether too few peers seem able to vote to form a quorum. That can pass: a peer may regain
     * its vote, or have reached `votesFrom` already.
     */
    override get cannotRejoin(): boolean {
      return !this.isAllowedToVote && this.peers.length - this.#rejoiningPeers.size < this.quorum;
    }

    /** The new instance may be the one from which this server votes. */
    protected override advanced(link: Link | null): void {
      super.advanced(link);
      this.#finishIfVoting();
    }

    /** Answers only if this server can vote itself: see step 4 in the file header. */
    protected receiveRejoinRequest(from: Uid, { question }: RejoinRequest): void {
      if (!this.isAllowedToVote) return this.#noteRejoiningPeer(from);
      this.saveIfStateless();
      const { instanceNumber } = this;
      const answer = { type: 'rejoin_answer', instanceNumber, question } as const;
      this.environment.messenger.send([from], answer);
    }

    protected receiveRejoinAnswer(from: Uid, message: RejoinAnswer): void {
      if (this.isImplausible(message)) return;
      // The nonce does not match if this server has restarted since it sent the request, or if a
      // quorum has already answered.
      if (message.question !== this.#question) return this.ignore('it answers an old request');
      this.#rejoiningPeers.delete(from);
      this.#openInstances.set(from, message.instanceNumber);
      const votesFrom = this.safeInstance([...this.#openInstances.values()]);
      if (votesFrom === null) return this.#trace('counting');

      this.#question = null;
      this.#retryTimer?.cancel();
      this.setVotesFrom(votesFrom);
      this.#trace('waiting');
      this.#finishIfVoting();
    }

    /** Returns the first instance in which this server may vote, given its peers' answers. */
    protected safeInstance(openInstances: readonly number[]): number | null {
      return safeInstance(openInstances, this.quorum);
    }

    #noteRejoiningPeer(peer: Uid): void {
      const wasStuck = this.cannotRejoin;
      this.#rejoiningPeers.add(peer);
      if (this.cannotRejoin && !wasStuck) this.#trace('stuck');
      else this.ignore(REASON.lostVotes);
    }

    #sendRequest(request: RejoinRequest): void {
      this.sendToPeers(request);
      this.#retryTimer = this.environment.clock.after(RETRY_INTERVAL_MS, () =>
        this.#sendRequest(request),
      );
    }

    #finishIfVoting(): void {
      if (!this.#isRejoining || !this.isAllowedToVote) return;
      this.#isRejoining = false;
      this.#trace('voting');
    }

    #trace(what: 'asking' | 'counting' | 'waiting' | 'voting' | 'stuck'): void {
      const { instanceNumber, votesFrom, quorum } = this;
      const answers = this.#openInstances.size;
      this.environment.trace({ event: 'rejoin', what, instanceNumber, votesFrom, answers, quorum });
    }
  };
}

export type Rejoin = InstanceType<ReturnType<typeof Rejoin<Constructor<UpdateQueue>>>>;
