/** Errors and advice for servers that cannot rejoin: those with `--members` or `--leaderless`. */
import { resolve } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import { formatAddress, normalizeUid } from '../../shell/config/cluster.ts';
import type { PlainOptions } from '../../shell/plain-options.ts';
import {
  type AdviceOptions,
  adviceIfQuorumIsLost,
  argumentsWithout,
  indent,
  LOST_STATE_REMEDIES,
  selectFlags,
  survivorsOf,
} from '../../shell/recovery-advice.ts';
import { Failure, RECOVERY_GUIDE } from '../../shell/runtime/failure.ts';
import { commandLine, rewriteCommandsForNpx, shellQuote } from '../../shell/runtime/invocation.ts';
import type { ServerState } from '../../state.ts';
import { newNameFor } from '../../trouble/new-name.ts';

declare module '../../shell/recovery-advice.ts' {
  interface AdviceOptions {
    /** The server named by `--join`. */
    readonly join?: Uid | null;
  }
}

/** The flags whose value can look like the name of a server. */
const FLAGS_WITH_NAME_VALUE = ['--prefer', '--state-dir', '--cluster', '--trace', '--key-file'];

LOST_STATE_REMEDIES.push(adviceToExportKeys, (options, peer) => {
  if (!options.hasMembers) return null;
  // A server that has joined knows only the member named by `--join`, so it cannot count a quorum.
  const lastResort = options.join ? null : adviceIfQuorumIsLost(options);
  return (
    lastResort ?? adviceToReplaceMember(options, peer ?? survivorsOf(options)[0] ?? options.uid)
  );
});

function adviceToExportKeys(options: AdviceOptions): string[] | null {
  const { uid, isLeaderless } = options;
  if (!isLeaderless) return null;
  return (
    adviceIfQuorumIsLost(options) ?? [
      `If the state is lost, the others can go on without ${uid}, but cannot replace it. To move`,
      `the keys to a new cluster, see "Export and import keys" in ${RECOVERY_GUIDE}.`,
    ]
  );
}

function adviceToReplaceMember({ uid, cluster }: AdviceOptions, peer: Uid): string[] {
  const name = newNameFor(uid, cluster.keys());
  const addressText = (server: Uid) => {
    const address = cluster.get(server);
    return address === undefined ? 'HOST:PORT' : formatAddress(address);
  };
  const sharedFlags = selectFlags(process.argv.slice(2), ['--cluster', '--key-file']).selected;
  const clientCommand = (...args: string[]) =>
    rewriteCommandsForNpx(
      ['node --import tsx client.ts', ...[peer, ...args, ...sharedFlags].map(shellQuote)].join(' '),
    );
  // Remove the old server name from the arguments, unless it is the value of a flag.
  const flags = argumentsWithout(['--join', '--listen']).filter(
    (arg, index, args) =>
      normalizeUid(arg) !== uid || FLAGS_WITH_NAME_VALUE.includes(args[index - 1] ?? ''),
  );
  const joinArguments = [
    name,
    ...flags,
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
