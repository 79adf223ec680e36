/**
 * Stores what the checker knows about each Paxos instance: the accepted and chosen links, and the
 * state of the chain before the instance.
 */
import { type ChainState, EMPTY_CHAIN, type Link } from '../../../chain.ts';
import type { ProposalId } from '../../../composable-paxos.ts';
import { compareIds } from '../specification.ts';
import { isSameLink } from './links.ts';

/** The maximum number of instances to remember, even if a lagging server still needs older ones. */
export const MAX_INSTANCES = 5_000;

/** A link that servers were asked to accept. */
export interface Proposal {
  readonly id: ProposalId;
  readonly link: Link;
  /** A bit mask with one bit for each server that has accepted the proposal. */
  acceptedBy: number;
}

export interface Instance {
  readonly number: number;
  /**
   * Whether this record may be incomplete: the instance was evicted from memory, or the traces
   * begin too late to show all its events.
   */
  readonly isForgotten: boolean;
  readonly proposals: Proposal[];
  /** The first link that a quorum has accepted under one id. */
  chosen: Link | null;
  /**
   * The state of the chain before this instance, computed from the chosen links; null if unknown.
   */
  before: ChainState | null;
  /** The digest of the chain before this instance; null until a server has reached it. */
  digest: string | null;
}

export class Instances {
  readonly #byNumber = new Map<number, Instance>();
  /** Nothing is known about instances below this one. */
  #knownFrom = 1;
  /** The instance at which the traces begin after their latest gap; 0 if they have none. */
  #gapUpTo = 0;
  /** Caches the result of the last `at()`, because consecutive events usually share an instance. */
  #lastLookedUp: Instance = { ...createInstance(1, { isForgotten: false }), before: EMPTY_CHAIN };

  constructor() {
    this.#byNumber.set(1, this.#lastLookedUp);
  }

  /** Returns the record of an instance, and creates it if needed. */
  at(number: number): Instance {
    if (this.#lastLookedUp.number === number) return this.#lastLookedUp;
    let instance = this.#byNumber.get(number);
    if (instance === undefined) {
      instance = createInstance(number, { isForgotten: number < this.#knownFrom });
      if (instance.isForgotten) return instance;
      this.#byNumber.set(number, instance);
    }
    this.#lastLookedUp = instance;
    return instance;
  }

  /** Returns the chain before this instance, or null if it is unknown. */
  chainBefore(number: number): ChainState | null {
    return this.#byNumber.get(number)?.before ?? null;
  }

  /** Whether the traces cover this instance, but its record is gone. */
  wasEvicted(number: number): boolean {
    return number > this.#gapUpTo && number < this.#knownFrom && !this.#byNumber.has(number);
  }

  /** Starts at instance `number`, in the middle of a run. `chain` is the state before it. */
  beginAt(number: number, chain: ChainState): void {
    if (number < this.#knownFrom) return;
    this.#knownFrom = number + 1;
    this.#gapUpTo = number;
    for (const known of this.#byNumber.keys()) if (known <= number) this.#byNumber.delete(known);
    this.#lastLookedUp = { ...createInstance(number, { isForgotten: true }), before: chain };
    this.#byNumber.set(number, this.#lastLookedUp);
  }

  /** Evicts the instances before `oldest`, and more if needed to keep at most `MAX_INSTANCES`. */
  forgetBefore(oldest: number): void {
    for (const number of this.#byNumber.keys()) {
      if (number >= oldest && this.#byNumber.size <= MAX_INSTANCES) return;
      this.#byNumber.delete(number);
      this.#knownFrom = Math.max(this.#knownFrom, number + 1);
    }
  }
}

function createInstance(number: number, { isForgotten }: Pick<Instance, 'isForgotten'>): Instance {
  return { number, isForgotten, proposals: [], chosen: null, before: null, digest: null };
}

/** Returns the first proposal with this id. There are several only if an id is used twice. */
export function findProposalById({ proposals }: Instance, id: ProposalId): Proposal | null {
  return proposals.find((proposal) => compareIds(proposal.id, id) === 0) ?? null;
}

/** Returns the proposal of this link under this id. */
export function findProposal({ proposals }: Instance, id: ProposalId, link: Link): Proposal | null {
  const isWanted = (other: Proposal) =>
    compareIds(other.id, id) === 0 && isSameLink(other.link, link);
  return proposals.findLast(isWanted) ?? null;
}
