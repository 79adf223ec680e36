/** Errors of a server with `--members` or `--join`, whose peers can change. */

import { resolve } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import { Failure, FailureWithAdvice } from '../../io/cli/failure.ts';
import { newNameFor } from '../../layers/lost-disk/new-name.ts';
import type { ReplicatedValue } from '../../replicated-value.ts';
import type { ServerState } from '../../state.ts';
import type {} from '../../store/messages/members-link.ts'; // adds `membership` to `ChainState`
import type { PlainOptions } from './plain-options.ts';
import { type AdviceOptions, adviceForLostState } from './recovery-advice.ts';

/** Formats the part of an error message that says that no state was found, and where to look. */
export function describeMissingState({
  stateDirectory,
}: Pick<PlainOptions, 'stateDirectory'>): string {
  const advice =
    'start the server from the same working directory as before, ' +
    'or pass its state directory with --state-dir';
  return `it has no state in ${resolve(stateDirectory)}: ${advice}`;
}

/** Explains why a founder with `--members` does not start with an empty directory. */
export function explainEmptyFounder(options: AdviceOptions): Failure {
  const { uid } = options;
  const why = `server ${uid} has no state in ${options.stateDirectory}`;
  return new FailureWithAdvice(why, [
    'If this is the first start of a new cluster, add --new-cluster, for this start only.',
    `Otherwise start ${uid} from the same working directory as before, or pass its state ` +
      'directory with --state-dir.',
    adviceForLostState(options),
  ]);
}

/** Explains why the only voter of a cluster with `--members` does not start from a copy. */
export function explainLoneCopy({ uid, stateDirectory }: AdviceOptions): Failure {
  return new FailureWithAdvice(`the files of ${uid} in ${stateDirectory} may be a copy`, [
    `They list no other voter that could vouch for them, but the cluster may have grown since. ` +
      `If these are the latest files of ${uid}, and no backup, start it with --moved.`,
  ]);
}

/** Says which cluster a server belongs to if it was given `--join`, but has found a state. */
export function describeIgnoredJoin(
  { uid, uids, chain }: ReplicatedValue,
  { stateDirectory }: AdviceOptions,
): string {
  const members = chain.membership === undefined ? uids : Object.keys(chain.membership.members);
  const state = `${uid} has a state in ${stateDirectory}, with the members ${members.join(' ')}`;
  return `--join is ignored: ${state}`;
}

/** A saved state, which has a `membership` after a reconfiguration. */
type StateWithNames = ServerState & { readonly membership?: { readonly used: readonly Uid[] } };

/** Explains why a server has no address: neither the cluster file nor its state has one. */
export function explainMissingAddress(
  state: StateWithNames | null,
  options: AdviceOptions,
): Failure {
  const { uid } = options;
  const why = `server ${uid} is not in the cluster file`;
  if (state === null) {
    const advice = 'if it is a new member, start it with --join and --listen';
    return new Failure(`${why}, and ${describeMissingState(options)}; ${advice}`);
  }
  const { membership, members = [uid] } = state;
  if (membership === undefined) {
    return new Failure(`${why}: start it with the cluster file that lists ${members.join(' ')}`);
  }
  const name = newNameFor(uid, membership.used);
  const advice = `it can come back under a new name, like ${name}, with --join and --listen`;
  return new Failure(`server ${uid} was removed from its cluster; ${advice}`);
}
