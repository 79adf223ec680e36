/** `--join`: adds this server to a running cluster, and explains a failure in terms of flags. */

import { Failure } from '../../io/cli/failure.ts';
import {
  JOIN_TIMEOUT_MS,
  type JoinProblem,
  joinCluster,
  MEMBERS_TIMEOUT_MS,
} from '../../io/client/join.ts';
import { formatRefusal } from '../../io/client/refusal-text.ts';
import { addressOf } from '../../io/cluster.ts';
import type { ClusterMembers } from '../../io/host/host.ts';
import { hintForNoAnswer } from '../../io/udp/no-answer.ts';
import { clusterName, foundersOf } from '../../messages.ts';
import type { ExtendedOptions } from './extension-options.ts';
import { describeMissingState } from './member-errors.ts';

/** Joins through the server `contact`. Throws a `Failure` if that is refused or times out. */
export function join(contact: string, options: ExtendedOptions): Promise<ClusterMembers> {
  const { uid, cluster, listen, protection, isPassive } = options;
  return joinCluster({
    uid,
    address: listen ?? addressOf(cluster, uid),
    cluster,
    key: protection.key,
    contact,
    mayMove: false,
    isPassive,
    checkClusterName: (name) => checkFlags(name, options),
    explain: (problem) => new Failure(describeProblem(problem, contact, options)),
  });
}

/**
 * Throws a `Failure` if this server's flags do not match the cluster's name, which lists the
 * founders and then the modes: A, B and C have started `A B C with members` with `--members`.
 */
function checkFlags(name: string, { isMaster, hasHeartbeats, isStore }: ExtendedOptions): void {
  const heartbeats = hasHeartbeats ? ' with heartbeats' : '';
  const baseName = clusterName(foundersOf(name), isMaster && !hasHeartbeats) + heartbeats;
  const store = isStore ? ' with a store' : '';
  const expectedName = `${baseName}${store} with members`;
  if (name === expectedName) return;
  const advice =
    'start this server with the same --master, --heartbeats and --store flags as the cluster';
  throw new Failure(
    `cannot join: the cluster is "${name}", ` +
      `but this server's flags describe "${expectedName}"; ${advice}`,
  );
}

function describeProblem(problem: JoinProblem, contact: string, options: ExtendedOptions): string {
  const { uid, cluster, protection } = options;
  if (problem.kind === 'name taken') {
    const reason = `the name ${uid} is already taken by a member of the cluster`;
    const why = `this server cannot act as that member, because ${describeMissingState(options)}`;
    const advice = `if its state is lost, join under a new name, like ${problem.freeName}`;
    return `${reason}, and ${why}; ${advice}`;
  }
  const { result } = problem;
  if (problem.kind === 'no member list') {
    if (result.outcome === 'refused') return result.lastWord;
    const reason = `server ${contact} did not send the member list within ${MEMBERS_TIMEOUT_MS} ms`;
    return `${reason}; ${hintForNoAnswer([addressOf(cluster, contact)], protection.key !== null)}`;
  }
  const advice = 'check with `client.ts --members`, or repeat this command';
  const why =
    result.outcome === 'refused'
      ? formatRefusal({ type: 'change' }, result, advice)
      : `no quorum confirmed the join within ${JOIN_TIMEOUT_MS} ms (${result.lastWord})`;
  const warning = result.outcome === 'unknown' ? `; it may still take effect: ${advice}` : '';
  return `server ${uid} cannot start: ${why}${warning}`;
}
