/** Finds the place of a starting node in a cluster whose members can change. */
import { describeError } from '../io/cli/failure.ts';
import { findFounders, findVoters, type JoinProblem, joinCluster } from '../io/client/join.ts';
import { addressOf } from '../io/cluster.ts';
import type { ClusterMembers } from '../io/host/host.ts';
import { isRecord } from '../validation/shapes.ts';
import { NodeError } from './layers/api.ts';
import { adviceForLostState, explainUnconfirmed } from './node-errors.ts';
import type { ParsedNodeOptions } from './node-options.ts';

/**
 * Takes the members from the options, from the saved state, or from the cluster that the node
 * joins. `fitsCluster` tests whether a cluster with this name has the node's machine.
 */
export async function findMembers(
  stored: unknown,
  options: ParsedNodeOptions,
  fitsCluster: (name: string) => boolean,
): Promise<ClusterMembers> {
  const { cluster, joins } = options;
  if (isRecord(stored) && stored['votesFrom'] === null) {
    const advice = 'let it finish before you give any node the option dynamicMembers';
    throw new NodeError('STATE_LOST', `node ${options.uid} is still rejoining: ${advice}`);
  }
  const members =
    joins && stored === null
      ? await join(options, fitsCluster)
      : { founders: findFounders(stored, cluster), cluster };
  return { ...members, ...checksFor(options), findVoters };
}

/** Returns the checks that need the user's word, because no known peer can be trusted. */
function checksFor(
  options: ParsedNodeOptions,
): Pick<ClusterMembers, 'checkNewFounder' | 'checkCopy'> {
  const { uid, stateDirectory } = options;
  return {
    // The founders may be a minority of the members by now, so their word is not enough.
    checkNewFounder() {
      if (options.isNewCluster) return;
      throw new NodeError(
        'INVALID_OPTIONS',
        `node ${uid} has no files in ${stateDirectory}. Pass newCluster: true for the first ` +
          'start of a new cluster, or join: true for a new node of a running one. ' +
          adviceForLostState(options),
      );
    },
    checkCopy({ uids }) {
      if (options.isMoved || uids.some((voter) => voter !== uid)) return;
      throw new NodeError(
        'STATE_LOST',
        `the files of ${uid} in ${stateDirectory} may be a copy, and list no other voter that ` +
          'could vouch for them. If they are the latest, and no backup, pass moved: true',
      );
    },
  };
}

async function join(
  options: ParsedNodeOptions,
  fitsCluster: (name: string) => boolean,
): Promise<ClusterMembers> {
  const { uid, cluster, protection } = options;
  try {
    return await joinCluster({
      uid,
      address: addressOf(cluster, uid),
      cluster,
      key: protection.key,
      contact: [...cluster.keys()].find((name) => name !== uid) ?? uid,
      mayMove: true,
      isPassive: false,
      checkClusterName(name) {
        if (fitsCluster(name)) return;
        const why = 'the cluster has a machine with another name, initial state or version';
        throw new NodeError('OTHER_MACHINE', `node ${uid} cannot join: ${why}`);
      },
      explain: (problem) => explainJoin(problem, options),
    });
  } catch (cause) {
    if (cause instanceof NodeError) throw cause;
    throw new NodeError('NETWORK', `node ${uid} cannot join: ${describeError(cause)}`, { cause });
  }
}

function explainJoin(problem: JoinProblem, { uid, stateDirectory }: ParsedNodeOptions): NodeError {
  if (problem.kind === 'name taken') {
    return new NodeError(
      'REFUSED',
      `node ${uid} cannot join: a member has that name, and its files are not in ` +
        `${stateDirectory}. If they are lost, join under a new name, like ${problem.freeName}`,
    );
  }
  const { result } = problem;
  if (problem.kind === 'not confirmed') return explainUnconfirmed(`the join of ${uid}`, result);
  const why = `node ${uid} cannot join: ${result.lastWord}`;
  if (result.outcome === 'refused') return new NodeError('REFUSED', why);
  const advice = 'List running members in the option cluster, and check the key and the firewall';
  return new NodeError('UNAVAILABLE', `${why}. ${advice}`);
}
