/** Errors and advice for servers that cannot rejoin: those with `--members` or `--leaderless`. */

import { resolve } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import { Failure, FailureWithAdvice, RECOVERY_GUIDE } from '../../io/cli/failure.ts';
import { commandLine, rewriteCommandsForNpx, shellQuote } from '../../io/cli/invocation.ts';
import { formatAddress } from '../../io/cluster.ts';
import { newNameFor } from '../../layers/lost-disk/new-name.ts';
import type { ReplicatedValue } from '../../replicated-value.ts';
import type { ServerState } from '../../state.ts';
import type {} from '../../store/messages/members-link.ts'; // adds `membership` to `ChainState`
import { STORE_REASON } from '../../store/messages/reasons.ts';
import type { PlainOptions } from './plain-options.ts';
import {
  type AdviceOptions,
  adviceIfQuorumIsLost,
  adviceToReplaceLostState,
  indent,
  selectFlags,
  survivorsOf,
} from './recovery-advice.ts';

/** The remedy for a leaderless server that has lost its state. */
export function adviceToExportKeys(options: AdviceOptions): string[] {
  const { uid } = options;
  return (
    adviceIfQuorumIsLost(options) ?? [
      `If the state is lost, the others can go on without ${uid}, but cannot replace it. To move ` +
        `the keys to a new cluster, see "Export and import keys" in ${RECOVERY_GUIDE}.`,
    ]
  );
}

/** The remedy for a member that has lost its state. `flags` are its arguments without its name. */
export function adviceToReplaceMember(
  flags: readonly string[],
  options: AdviceOptions,
  peer: Uid = survivorsOf(options)[0] ?? options.uid,
): string[] {
  // A server that has joined knows only the member named by `--join`, so it cannot count a quorum.
  const lastResort = options.join ? null : adviceIfQuorumIsLost(options);
  if (lastResort !== null) return lastResort;
  const { uid, cluster } = options;
  const name = newNameFor(uid, cluster.keys());
  const addressText = (server: Uid) => {
    const address = cluster.get(server);
    return address === undefined ? 'HOST:PORT' : formatAddress(address);
  };
  const sharedFlags = selectFlags(flags, ['--cluster', '--key-file']).selected;
  const clientCommand = (...args: string[]) =>
    rewriteCommandsForNpx(
      ['node --import tsx client.ts', ...[peer, ...args, ...sharedFlags].map(shellQuote)].join(' '),
    );
  const joinArguments = [
    name,
    ...selectFlags(flags, ['--join', '--listen']).others,
    '--join',
    `${peer}=${addressText(peer)}`,
    '--listen',
    addressText(uid),
  ];
  return [
    `If the state is lost, start the other servers, and replace ${uid} by a new member:`,
    ...indent(
      clientCommand('--remove', uid),
      commandLine('server.ts', joinArguments),
      clientCommand('--add', name),
    ),
  ];
}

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
  const why = `server ${uid} ${STORE_REASON.emptyFounder} ${options.stateDirectory}`;
  return new FailureWithAdvice(why, [
    'If this is the first start of a new cluster, add --new-cluster, for this start only.',
    `Otherwise start ${uid} from the same working directory as before, or pass its state ` +
      'directory with --state-dir.',
    ...adviceToReplaceLostState(options),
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
  return `--join is ignored: ${state}; to join another cluster, use a new --state-dir`;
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
  const advice = `it can come back under a new name: server.ts ${name} with --join and --listen`;
  return new Failure(`server ${uid} was removed from its cluster; ${advice}`);
}
