/**
 * `Bidder`: keeps a link from *starving*, that is, from losing one instance after another.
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
import type { Link, LinkId } from './chain.ts';
import { compareProposalIds, type ProposalId, type Uid } from './composable-paxos.ts';

/** The lowest bid that has an effect: every round has at least number 2. */
const MIN_BID = 3;
/** The highest bid. Peers ignore a number that leaps too far: see `validation/plausibility.ts`. */
const MAX_BID = 1_000;

/** The bids of one server. It only computes them: `BackoffResolution` acts on them. */
export class Bidder {
  readonly #uid: Uid;
  #bid: ProposalId | null = null;
  /** The link for which we last bid, and the first and the latest instance in which we did. */
  #linkId: LinkId | null = null;
  #firstInstance = 0;
  #latestInstance = 0;

  constructor(uid: Uid) {
    this.#uid = uid;
  }

  /** The bid of the latest attempt. Null if that attempt has no link, or is a retry. */
  get bid(): ProposalId | null {
    return this.#bid;
  }

  /** Notes an attempt to start a round for `link`. We bid only once in each instance. */
  recordAttempt(link: Link | null, instanceNumber: number): void {
    this.#bid = null;
    if (link === null || instanceNumber === this.#latestInstance) return;
    if (link.id !== this.#linkId) this.#firstInstance = instanceNumber;
    this.#linkId = link.id;
    this.#latestInstance = instanceNumber;

    const lostInstances = instanceNumber - this.#firstInstance;
    this.#bid = { number: Math.min(lostInstances, MAX_BID), uid: this.#uid };
  }

  /**
   * Whether the id that we have promised may be a rival's bid, and is above ours. A rival's retry
   * can look like a bid too. That mistake costs us one backoff.
   */
  shouldGiveWayTo(promisedId: ProposalId | null): boolean {
    if (this.#bid === null || promisedId === null || promisedId.uid === this.#uid) return false;
    const closedInstances = this.#latestInstance - 1; // no link can have lost more
    const mayBeBid = promisedId.number >= MIN_BID && promisedId.number <= closedInstances;
    return mayBeBid && compareProposalIds(promisedId, this.#bid) > 0;
  }
}
