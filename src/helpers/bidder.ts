/**
 * `Bidder`: the helper of `BackoffResolution` that keeps a link from *starving*, that is, from losing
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
import type { LinkId } from '../chain.ts';
import { compareProposalIds, type ProposalId, type Uid } from '../composable-paxos.ts';

/** The lowest bid that has an effect: every round has at least number 2. */
const MIN_BID = 3;
/** The highest bid. Peers ignore a number that leaps too far: see `validation/plausibility.ts`. */
const MAX_BID = 1_000;

export class Bidder {
  /** The link for which we last bid, and the first and the latest instance in which we did. */
  #linkId: LinkId | null = null;
  #firstInstance = 0;
  #latestInstance = 0;

  /** Returns the bid for this link, or null: we bid only once in each instance. */
  bidFor(link: { id: LinkId } | null, instanceNumber: number): number | null {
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
  isOutbid(uid: Uid, bid: number, promisedId: ProposalId | null): boolean {
    if (promisedId === null || promisedId.uid === uid) return false;
    const closedInstances = this.#latestInstance - 1; // no link can have lost more
    const mayBeBid = promisedId.number >= MIN_BID && promisedId.number <= closedInstances;
    return mayBeBid && compareProposalIds(promisedId, { number: bid, uid }) > 0;
  }
}
