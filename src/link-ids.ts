/**
 * Link ids. Two clients may send the same value, so only its id tells a server whether its own link
 * is in the chain.
 */
import type { Uid } from './composable-paxos.ts';

/**
 * A link's id, such as `A-3f9c2b1e-7`: the server that created the link, a random id of that
 * server's run, and a counter. Two links with the same id are one request, proposed more than once.
 */
export type LinkId = string;

/** The part of the chain's state that records link ids. */
export interface LatestIds {
  /**
   * The id of each server's latest update or read. A server proposes one such link at a time. So
   * the id recorded for it shows whether that link is in the chain, even after a catch-up.
   */
  readonly latestUpdateIds: Readonly<Record<Uid, LinkId>>;
}

/** Returns the chain's state with this link as the latest of the server that created it. */
export function recordLatestId<Chain extends LatestIds>(chain: Chain, link: { id: LinkId }): Chain {
  return { ...chain, latestUpdateIds: { ...chain.latestUpdateIds, [askerOf(link)]: link.id } };
}

/** Returns the server that asked for the link to be chosen: the first part of the link's id. */
export function askerOf(link: { id: LinkId }): Uid {
  return link.id.slice(0, link.id.indexOf('-'));
}
