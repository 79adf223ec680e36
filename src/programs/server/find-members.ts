/** Finds a server's place in a cluster whose members may have changed since its cluster file. */

import { describeError, Failure } from '../../io/cli/failure.ts';
import { findFounders, findVoters } from '../../io/client/join.ts';
import { type Address, addressOf, parseAddress } from '../../io/cluster.ts';
import { readStateOnDisk } from '../../io/disk/read-state.ts';
import type { ClusterMembers } from '../../io/host/host.ts';
import type { ReplicatedValue } from '../../replicated-value.ts';
import type { ServerState } from '../../state.ts';
import type { ExtendedOptions } from './extension-options.ts';
import { join } from './join.ts';
import {
  describeIgnoredJoin,
  explainEmptyFounder,
  explainLoneCopy,
  explainMissingAddress,
} from './member-errors.ts';

export interface FoundMembers extends ClusterMembers {
  /** Set if the server was given `--join`, but has found a state. */
  describeIgnoredJoin?(replica: ReplicatedValue): string;
}

/** Returns this server's address: from the cluster file, or else from its saved state. */
export function findOwnAddress(options: ExtendedOptions): Address {
  const { uid, cluster, hasMembers, stateDirectory } = options;
  if (cluster.has(uid) || !hasMembers) return addressOf(cluster, uid);
  let state: ServerState | null;
  try {
    state = readStateOnDisk(stateDirectory, uid);
    const address = state?.membership?.members[uid]?.address;
    if (address !== undefined) return parseAddress(`the address of ${uid} on its disk`, address);
  } catch (error) {
    throw new Failure(`the state of server ${uid} cannot be used: ${describeError(error)}`);
  }
  throw explainMissingAddress(state, options);
}

/** Finds the peers: from the cluster file, from the saved state, or by joining a cluster. */
export async function findMembers(
  stored: unknown,
  options: ExtendedOptions,
): Promise<FoundMembers> {
  const { cluster, hasMembers } = options;
  if (!hasMembers) return { founders: [...cluster.keys()], cluster };
  const checks = { ...checksFor(options), findVoters };
  const founders = findFounders(stored, cluster);
  if (options.join === null) return { founders, cluster, ...checks };
  if (stored === null) return { ...(await join(options.join, options)), ...checks };
  return {
    founders,
    cluster,
    ...checks,
    describeIgnoredJoin: (replica) => describeIgnoredJoin(replica, options),
  };
}

/** Returns the checks that need the operator's word, because no known peer can be trusted. */
function checksFor(
  options: ExtendedOptions,
): Pick<ClusterMembers, 'checkNewFounder' | 'checkCopy'> {
  return {
    // The founders may be a minority of the members by now, so their word is not enough.
    checkNewFounder() {
      if (!options.isNewCluster) throw explainEmptyFounder(options);
    },
    checkCopy({ uid, uids }) {
      if (!options.isMoved && uids.every((voter) => voter === uid)) throw explainLoneCopy(options);
    },
  };
}
