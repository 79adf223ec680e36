/**
 * `Bidder`: the part of `BackoffResolution` that keeps a link from *starving*, that is, from losing
 * one instance after another.
 *
 * If every instance opened with number 2, a busy C would win them all, because 2.C beats 2.A. Two
 * rules let the link that has waited longest go first:
 *
 *   1. A link that has lost n instances *bids* n: its next round has at least that number.
 *   2. A server that has promised a higher bid *gives way*: it backs off once. Otherwise it would
 *      overtake that bid, because a round starts above every id seen.
 *
 * Any higher number is safe. Paxos needs ids that are ordered and used once, not consecutive ones,
 * and the round still runs phase 1 and adopts what it finds.
 */
import type { LinkId } from './chain.ts';
import { compareProposalIds } from './composable-paxos.ts';
import type { Constructor, ReplicatedValue } from './replicated-value.ts';

/** The lowest bid that has an effect: every round has at least number 2. */
const MIN_BID = 3;
/** The highest bid. Peers ignore a number that leaps too far: see `validation/plausibility.ts`. */
const MAX_BID = 1_000;

export function Bidder<TBase extends Constructor<ReplicatedValue>>(Base: TBase) {
  abstract class Bidder extends Base implements ReplicatedValue {
    static readonly isPart = true;
    /** The link for which we last bid, and the first and the latest instance in which we did. */
    #linkId: LinkId | null = null;
    #firstInstance = 0;
    #latestInstance = 0;

    protected abstract backOff(): void;

    /** Begins phase 1, unless a rival's link seems to have waited longer than ours. */
    protected override prepare(): void {
      const bid = this.placesBids ? this.#nextBid() : null;
      if (bid === null) return super.prepare();
      // A proposer starts above every id that it has observed.
      this.proposer.observe({ number: bid - 1, uid: this.uid });
      if (this.#shouldGiveWay(bid)) this.backOff();
      else super.prepare();
    }

    /** Whether this server has rivals: always, until chapter 11 elects a master. */
    protected get placesBids(): boolean {
      return !this.hasLeases;
    }

    /** Returns the bid for our next link, or null: we bid only once in each instance. */
    #nextBid(): number | null {
      const { instanceNumber } = this;
      const link = this.nextLink();
      if (link === null || instanceNumber === this.#latestInstance) return null;
      if (link.id !== this.#linkId) this.#firstInstance = instanceNumber;
      this.#linkId = link.id;
      this.#latestInstance = instanceNumber;

      const lostInstances = instanceNumber - this.#firstInstance;
      return Math.min(lostInstances, MAX_BID);
    }

    /**
     * Whether the id that we have promised may be a rival's bid, and is above ours. A rival's retry
     * can look like a bid too. That mistake costs us one backoff.
     */
    #shouldGiveWay(bid: number): boolean {
      const { promisedId } = this.acceptorState;
      if (promisedId === null || promisedId.uid === this.uid) return false;
      const closedInstances = this.instanceNumber - 1; // no link can have lost more
      const mayBeBid = promisedId.number >= MIN_BID && promisedId.number <= closedInstances;
      return mayBeBid && compareProposalIds(promisedId, { number: bid, uid: this.uid }) > 0;
    }
  }
  return Bidder;
}
