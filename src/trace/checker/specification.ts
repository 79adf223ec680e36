/**
 * The definitions by which the checkers judge a run. The servers have their own, and a checker must
 * not import those: a mistake in one of them would then change the verdict along with the run.
 */
import type { ProposalId } from '../../composable-paxos.ts';

/** The proposal number that only a master may use, because it skips phase 1. */
export const RESERVED_NUMBER = 1;
/** How long a master may rely on one lease, by its own clock. */
export const MAX_TERM_MS = 9_000;
/** Leases must work while the master's clock runs at least this fast, relative to the others. */
export const MIN_RELATIVE_CLOCK_RATE = 0.9;

/** Returns whether a server with these layers elects a master. */
export function hasLeaseLayer(layers: readonly string[]): boolean {
  return layers.includes('MasterLeases') || layers.includes('HeartbeatLeases');
}

/** Returns the smallest number of servers that is more than half of them. */
export function majorityOf(servers: number): number {
  return Math.ceil((servers + 1) / 2);
}

/** Returns the size of a fast quorum in EPaxos: all servers but one, and at least a majority. */
export function fastQuorumOf(servers: number): number {
  return Math.max(servers - 1, majorityOf(servers));
}

/** Orders proposal ids by number, and then by server. `null` is below all ids. */
export function compareIds(a: ProposalId | null, b: ProposalId | null): number {
  if (a === null) return b === null ? 0 : -1;
  if (b === null) return 1;
  if (a.number === b.number && a.uid !== b.uid) return a.uid < b.uid ? -1 : 1;
  return a.number - b.number;
}
