/** Orders two saved states of one server, so that an older one never replaces a newer one. */
import { isDeepStrictEqual } from 'node:util';
import type { Link } from '../../chain.ts';
import { type AcceptorState, compareProposalIds } from '../../composable-paxos.ts';
import { digestOf } from '../../digest.ts';
import type { ServerState } from '../../state.ts';

/**
 * Tests whether `a` has an instance, a promise or a vote that `b` lacks. If two states contradict
 * each other, each is ahead of the other.
 */
export function isStateAhead(a: ServerState, b: ServerState): boolean {
  if (!isDeepStrictEqual(a.members.toSorted(), b.members.toSorted())) return true;
  // After a lost disk, a server abstains where it may have voted. A backup would let it vote there.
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
