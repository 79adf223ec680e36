/**
 * What is known about each instance: accepted and chosen links, and the chain before it.
 *
 * A *link* is an entry of the chain (the replicated log). Each instance of Paxos chooses one.
 */
import { type ChainState, EMPTY_CHAIN, type Link } from '../../../chain.ts';
import { compareProposalIds, type ProposalId } from '../../../composable-paxos.ts';

/** Maximum number of instances to remember, for servers that were away. */
const MAX_INSTANCES = 5_000;

/** A link that servers were asked to accept. `acceptedBy` has one bit for each server. */
export interface Proposal {
  readonly id: ProposalId;
  readonly link: Link;
  acceptedBy: number;
}

export interface Instance {
  readonly number: number;
  /** Some of its events are unknown or forgotten. */
  readonly isForgotten: boolean;
  readonly proposals: Proposal[];
  /** The first link that a quorum has accepted under one id. */
  chosen: Link | null;
  /** The chain before this instance, computed from the chosen links; null if unknown. */
  before: ChainState | null;
  /** Its digest, once a server has reached this instance. */
  digest: string | null;
}

export class Instances {
  readonly #byNumber = new Map<number, Instance>();
  /** Nothing is known about instances below this one. */
  #knownFrom = 1;
  /** The instance of the last call. It is usually that of the next one, too. */
  #latest: Instance = { ...createInstance(1, false), before: EMPTY_CHAIN };

  constructor() {
    this.#byNumber.set(1, this.#latest);
  }

  /** Returns the record of an instance, and creates it if needed. */
  at(number: number): Instance {
    if (this.#latest.number === number) return this.#latest;
    let instance = this.#byNumber.get(number);
    if (instance === undefined) {
      instance = createInstance(number, number < this.#knownFrom);
      if (number < this.#knownFrom) return instance;
      this.#byNumber.set(number, instance);
    }
    this.#latest = instance;
    return instance;
  }

  /** The chain before this instance; null if unknown. */
  chainBefore(number: number): ChainState | null {
    return this.#byNumber.get(number)?.before ?? null;
  }

  /** Starts at this instance: earlier ones are unknown, except for the resulting chain. */
  beginAt(number: number, chain: ChainState): void {
    if (number < this.#knownFrom) return;
    this.#knownFrom = number + 1;
    for (const known of this.#byNumber.keys()) if (known <= number) this.#byNumber.delete(known);
    this.#latest = { ...createInstance(number, true), before: chain };
    this.#byNumber.set(number, this.#latest);
  }

  /** Forgets instances before `oldest`, since no server returns to them. */
  forgetBefore(oldest: number): void {
    for (const number of this.#byNumber.keys()) {
      if (number >= oldest && this.#byNumber.size <= MAX_INSTANCES) return;
      this.#byNumber.delete(number);
      this.#knownFrom = Math.max(this.#knownFrom, number + 1);
    }
  }
}

function createInstance(number: number, isForgotten: boolean): Instance {
  return { number, isForgotten, proposals: [], chosen: null, before: null, digest: null };
}

/** The proposal with this id, or null. */
export function findProposalById({ proposals }: Instance, id: ProposalId): Proposal | null {
  for (let index = proposals.length - 1; index >= 0; index -= 1) {
    const proposal = proposals[index];
    if (proposal !== undefined && compareProposalIds(proposal.id, id) === 0) return proposal;
  }
  return null;
}
