/** The value of an EPaxos instance: a command and its dependencies. */

import { type ClientLink, LINK_KINDS, type Link, type LinkId, unbatchLink } from '../../chain.ts';
import type { BatchLink } from '../store/links.ts';

/** A client's command, a batch of them, or a barrier (see `interference.ts`). */
export type Command = ClientLink | BatchLink;

/** A command (`placed`, or null for a no-op) and its dependencies (`after`). */
export type EpaxosLink = {
  readonly placed: Command | null;
  readonly after: readonly number[];
  readonly id: LinkId;
};

declare module '../../chain.ts' {
  interface Links {
    placed: EpaxosLink;
  }
}

// Registers this kind of link. `carried` lists the client commands inside it.
LINK_KINDS.placed = {
  apply: (chain) => chain, // there is no chain: see `leaderless.ts`
  carried: ({ placed }) => (placed === null ? [] : unbatchLink(placed)),
};

export function isEpaxosLink(link: Link): link is EpaxosLink {
  return 'placed' in link;
}

/** Returns the numbers in ascending order, without duplicates. */
export function sortedUnique(numbers: Iterable<number>): readonly number[] {
  return [...new Set(numbers)].sort((a, b) => a - b);
}
