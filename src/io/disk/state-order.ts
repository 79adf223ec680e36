/** Orders two saved states of one server, so that an older one never replaces a newer one. */
import { isDeepStrictEqual } from 'node:util';
import type { Link, LinkId } from '../../chain.ts';
import { type AcceptorState, compareProposalIds } from '../../composable-paxos.ts';
import { digestOf } from '../../digest.ts';
import type { ServerState } from '../../state.ts';

/**
 * Tests whether `a` has an instance, a promise or a vote that `b` lacks. If two states contradict
 * each other, each is ahead of the other: for example, if their members differ.
 *
 * This ignores `kept`, so it cannot tell which version of a custom layer's data is newer.
 */
export function isStateAhead(a: ServerState, b: ServerState): boolean {
  if (!isDeepStrictEqual(a.members.toSorted(), b.members.toSorted())) return true;
  // After a lost disk, a server abstains where it may have voted. A backup would let it vote there.
  // A copy made while the server waited to rejoin looks like a later loss, so it is not repaired.
  if (firstVotingInstance(a) > firstVotingInstance(b)) return true;
  if (a.instanceNumber > b.instanceNumber) return true;
  if (a.instanceNumber < b.instanceNumber) return !mayContinue(b, a);
  return digestOf(a) !== digestOf(b) || isAcceptorAhead(a, b);
}

function firstVotingInstance({ votesFrom = 1 }: ServerState): number {
  return votesFrom ?? Number.POSITIVE_INFINITY;
}

/**
 * Tests whether `later` may continue the history of `earlier`. It does not if it lacks a request
 * that it should still remember, as a file from before a reset of the cluster does.
 */
function mayContinue(later: ServerState, earlier: ServerState): boolean {
  return earlier.requests.every(({ client, instanceNumber }) => {
    const latest = later.requests.find((request) => request.client === client);
    return instanceNumber <= (latest?.instanceNumber ?? later.forgottenUpTo);
  });
}

/**
 * Tests whether `a` equals `b`, or is ahead of it and names one of its clients or server runs. Both
 * have random ids, so a state from before a reset of the cluster names other ones.
 *
 * The test can be wrong in both directions:
 *
 *   - A state of another cluster passes if both clusters began with the same backup, or if their
 *     clients chose the same request ids.
 *   - A later state of the same cluster fails if it has no id in common with `b`. That happens in a
 *     new cluster, or after the servers have restarted and the clients have changed.
 */
export function continuesState(a: ServerState, b: ServerState): boolean {
  if (!isStateAhead(a, b)) return isDeepStrictEqual(a, b);
  // A client that outlives a reset goes on counting, so the old state has a lower number for it.
  const hasCommonClient = b.requests.some(({ client, number }) =>
    a.requests.some((request) => request.client === client && request.number >= number),
  );
  return a.uid === b.uid && (hasCommonClient || haveCommonRun(linkIdsOf(a), linkIdsOf(b)));
}

function linkIdsOf({ latestUpdateIds, lease, acceptedValue }: ServerState): LinkId[] {
  return Object.values(latestUpdateIds).concat(lease?.id ?? [], acceptedValue?.id ?? []);
}

/** Tests whether one run of a server has created a link in each list. */
export function haveCommonRun(a: readonly LinkId[], b: readonly LinkId[]): boolean {
  const runOf = (id: LinkId) => id.slice(0, id.lastIndexOf('-'));
  const runs = new Set(a.map(runOf));
  return b.some((id) => runs.has(runOf(id)));
}

/** Tests whether `a` has a promise or a vote that `b` lacks, in the same instance. */
export function isAcceptorAhead(a: AcceptorState<Link>, b: AcceptorState<Link>): boolean {
  if (compareProposalIds(a.promisedId, b.promisedId) > 0) return true;
  const order = compareProposalIds(a.acceptedId, b.acceptedId);
  return order === 0 ? !isSameOnDisk(a.acceptedValue, b.acceptedValue) : order > 0;
}

/** Compares two values as a restart would read them: JSON omits an undefined field. */
export function isSameOnDisk(a: object | null, b: object | null): boolean {
  return isDeepStrictEqual(JSON.parse(JSON.stringify(a)), JSON.parse(JSON.stringify(b)));
}
