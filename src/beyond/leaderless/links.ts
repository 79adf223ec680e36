/** The link of part III: a command, and the instances after which it is carried out. */

import { type ClientLink, KINDS, type Link, type LinkId, singlesOf } from '../../chain.ts';
import type { BatchLink } from '../store/links.ts';

/** What a server puts into an instance: a command, several, or a *moment* (`interference.ts`). */
export type Command = ClientLink | BatchLink;

/** If `placed` is null, the instance was closed with nothing. */
export type PlacedLink = {
  readonly placed: Command | null;
  readonly after: readonly number[];
  readonly id: LinkId;
};

declare module '../../chain.ts' {
  interface Links {
    placed: PlacedLink;
  }
}

KINDS.placed = {
  apply: (chain) => chain, // there is no chain: see `leaderless.ts`
  carried: ({ placed }) => (placed === null ? [] : singlesOf(placed)),
};

export function isPlaced(link: Link): link is PlacedLink {
  return 'placed' in link;
}

/** Each number once, in order. */
export function inOrder(numbers: Iterable<number>): readonly number[] {
  return [...new Set(numbers)].sort((a, b) => a - b);
}
