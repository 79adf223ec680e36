/**
 * Validates the flags of parts II and III (key-value store, leaderless mode, membership changes and
 * HTTP), and adds their options to those of `plain-options.ts`.
 */

import type { OptionValues } from 'commander';
import type { Uid } from '../../composable-paxos.ts';
import { RECOVERY_GUIDE, UsageError } from '../../io/cli/failure.ts';
import { parseWholeNumber } from '../../io/cli/program.ts';
import {
  type Address,
  addressOf,
  type Cluster,
  isWildcardAddress,
  normalizeUid,
  parseServerName,
} from '../../io/cluster.ts';
import { loadCluster } from '../../io/cluster-file.ts';
import { parseHttpOptions } from '../../io/http/options.ts';
import { kindToOptions, kindWith } from '../../store/modes.ts';
import { UID } from '../../validation/shapes.ts';
import type { CommandLine } from './flags.ts';
import { validateKind } from './mode-flags.ts';
import { parseAddressFlag, parsePlainOptions } from './plain-options.ts';
import { SECTION } from './recovery-advice.ts';

/** The options of a server with extensions. Null means that a flag was not given. */
export type ExtendedOptions = ReturnType<typeof toExtendedOptions>;

/** The upper limit of `--keep-links`: how many links a key-value server keeps. */
const MAX_KEEP_LINKS = 1_000_000;

/**
 * Flags that conflict with `--leaderless`, each with the reason. `validateKind` checks the
 * conflicts among the flags that select the kind of cluster.
 */
const LEADERLESS_CONFLICTS: Readonly<Record<string, string>> = {
  prefer: 'a leaderless cluster has no master',
  keepLinks: 'a leaderless cluster has no single log whose entries could be kept',
  join: 'a leaderless cluster has fixed members',
  rejoin: `a leaderless server that has lost its state cannot rejoin: see ${RECOVERY_GUIDE}`,
};

/** Flags that require another flag, with the error message if that is missing. */
const REQUIRED_FLAGS: readonly (readonly [flag: string, required: string, message: string])[] = [
  ['keepLinks', 'store', '--keep-links requires --store'],
  ['prefer', 'master', '--prefer requires --master: without it there is no master'],
  ['passive', 'join', '--passive requires --join: the founding servers always vote'],
];

const NO_REJOIN_MESSAGE =
  '--rejoin cannot be used with --members or --join, because a server that has lost its state ' +
  `does not know the current members. Let it join under a new name: see ${SECTION.replaceMember}`;

const ADVICE_TO_REPLACE_MEMBER =
  'If the state is lost, remove this server from the cluster, and let it join under a new name: ' +
  `see ${SECTION.replaceMember}.`;

const ADVICE_TO_EXPORT_KEYS =
  'If the state is lost, a quorum of the others can go on without this server, but cannot ' +
  `replace it. To move the keys to a new cluster, see ${SECTION.exportKeys}.`;

function checkCombinations(flags: OptionValues): void {
  const isSet = (name: string) => flags[name] !== undefined;
  for (const [name, reason] of Object.entries(LEADERLESS_CONFLICTS)) {
    if (!isSet('leaderless') || !isSet(name)) continue;
    const flag = name === 'keepLinks' ? 'keep-links' : name;
    throw new UsageError(`--leaderless cannot be used with --${flag}: ${reason}`);
  }
  for (const [name, required, message] of REQUIRED_FLAGS) {
    if (isSet(name) && !isSet(required)) throw new UsageError(message);
  }
  if (isSet('rejoin') && (isSet('members') || isSet('join'))) {
    throw new UsageError(NO_REJOIN_MESSAGE);
  }
}

/** Converts all flags to options. Throws a `UsageError` if they are invalid. */
export function toExtendedOptions(commandLine: CommandLine) {
  const { uid, flags } = commandLine;
  const kind = validateKind(kindWith(({ flag }) => flags[flag] === true));
  checkCombinations(flags);
  const parseFlag = <Value>(name: string, parse: (text: string) => Value): Value | null =>
    flags[name] === undefined ? null : parse(flags[name]);

  const listen = parseFlag('listen', (text) => parseAddressFlag('--listen', text));
  const joinTarget = parseJoin(uid, flags['join'], listen);
  const cluster = joinTarget ?? loadCluster(flags['cluster']);
  const preferred = parseFlag('prefer', parseServerName);
  const hasMembers = kind.members === true || joinTarget !== null;
  for (const server of [uid, preferred ?? uid]) {
    // With `--members`, a server need not be in the cluster file: its saved state has its address.
    if (!hasMembers) addressOf(cluster, server); // throws if the server is not listed
  }
  const isKeyValueStore = kind.store === true || kind.leaderless === true;
  const memberAdvice = hasMembers ? ADVICE_TO_REPLACE_MEMBER : null;
  const plainOptions = parsePlainOptions(commandLine, cluster);
  return {
    ...plainOptions,
    ...kindToOptions(kind),
    hasJournal: kind.journal === true || isKeyValueStore,
    keepLinks: parseFlag('keepLinks', (text) =>
      parseWholeNumber('--keep-links', text, 1, MAX_KEEP_LINKS),
    ),
    preferred,
    hasMembers,
    // The server to join through: the first one in `joinTarget`.
    join: [...(joinTarget?.keys() ?? [])][0] ?? null,
    isPassive: flags['passive'] === true,
    http: parseHttpOptions(flags, isKeyValueStore, plainOptions.protection),
    lostStateAdvice: kind.leaderless === true ? ADVICE_TO_EXPORT_KEYS : memberAdvice,
  };
}

/**
 * Parses the value of `--join`. Returns a cluster of two servers: first the member to join through,
 * and then this server. Returns null if the flag was not given.
 */
function parseJoin(uid: Uid, text: string | undefined, listen: Address | null): Cluster | null {
  if (text === undefined) return null;
  const [name = '', address] = text.split('=');
  const peer = normalizeUid(name);
  if (peer === uid) throw new UsageError(`${uid} cannot join through itself: name another server`);
  if (!UID.test(peer)) {
    throw new UsageError(`--join must be like A=10.0.0.1:1234, not ${JSON.stringify(text)}`);
  }
  if (listen === null || isWildcardAddress(listen)) {
    throw new UsageError(
      '--join needs --listen with an address that the other servers can send to, like ' +
        '10.0.0.4:1234 (not a wildcard such as 0.0.0.0)',
    );
  }
  return new Map([
    [peer, parseAddressFlag('the address in --join', address)],
    [uid, listen],
  ]);
}
