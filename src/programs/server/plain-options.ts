/**
 * Parses the flags of the plain server. `programs/server/server-options.ts` adds the flags of the
 * extensions.
 */

import type { KeyObject } from 'node:crypto';
import { Command, type OptionValues } from 'commander';
import { DEFAULT_STATE_DIR } from '../../../config.ts';
import { quorumOf, type Uid } from '../../composable-paxos.ts';
import { DEFAULT_WINDOW_MS, MAX_WINDOW_MS, MIN_WINDOW_MS } from '../../heartbeat-strategy.ts';
import { EXTENSION_FLAGS, SHORT_HELP } from '../../io/cli/extensions.ts';
import { describeError, RECOVERY_GUIDE, UsageError } from '../../io/cli/failure.ts';
import { npmScript, suggestCommand } from '../../io/cli/invocation.ts';
import {
  KEY_FILE_HELP,
  parseArguments,
  parseWholeNumber,
  useShortHelp,
} from '../../io/cli/program.ts';
import { classifyArguments, findOption } from '../../io/cli/typos.ts';
import {
  type Address,
  addressOf,
  type Cluster,
  isLoopback,
  normalizeUid,
  parseAddress,
} from '../../io/cluster.ts';
import { loadCluster } from '../../io/cluster-file.ts';
import { loadSharedKey } from '../../io/udp/shared-key.ts';
import type { NetworkFaults } from '../../io/udp/udp-messenger.ts';
import type { TimeStyle } from '../../trace/line.ts';
import { UID } from '../../validation/shapes.ts';

/** The parsed options, as described in the help. A null field means that a flag was not given. */
export type PlainOptions = ReturnType<typeof parsePlainOptions>;

const MAX_DELAY_MS = 60_000;
const MAX_MEGABYTES = 1_000_000;
const BYTES_PER_MEGABYTE = 1_000_000;

/** A flag's syntax, its help text, and optionally its default. */
export type Flag = readonly [flags: string, help: string, defaultValue?: string];

export const MASTER_FLAG: Flag = [
  '--master',
  'elect a master as sole proposer (all servers or none)',
];

export const HEARTBEATS_FLAG: Flag = [
  '--heartbeats',
  'like --master, with faster failover (all servers or none)',
];

/** The flags of the plain server in three groups: the server, its network, and what it shows. */
export const PLAIN_FLAGS: Readonly<Record<'server' | 'network' | 'shown', readonly Flag[]>> = {
  server: [
    MASTER_FLAG,
    HEARTBEATS_FLAG,
    ['--lease <MS>', `with --heartbeats: the lease's length (default: ${DEFAULT_WINDOW_MS})`],
    ['--cluster <FILE>', 'JSON like {"A": "10.0.0.1:1234", …}; replaces config.ts'],
    ['--listen <ADDRESS>', 'override the address to bind to, like 0.0.0.0:1234'],
    ['--state-dir <DIR>', 'where the state is kept', DEFAULT_STATE_DIR],
    ['--rejoin', 'if the state is lost: catch up, and vote once it is safe'],
    ['--new-cluster', 'this server has never voted: wait only for a quorum'],
    ['--moved', 'these files are the latest: wait only for a quorum'],
    ['--external-lock', 'start even if the system cannot lock the files'],
  ],
  network: [
    ['--key-file <FILE>', KEY_FILE_HELP],
    ['--trust-network', 'allow unencrypted access from other machines'],
    ['--drop <P>', 'drop a datagram to a peer with this probability', '0'],
    ['--duplicate <P>', 'send a datagram to a peer twice with this probability', '0'],
    ['--delay <MIN-MAX>', 'delay datagrams to peers, in milliseconds', '0-0'],
  ],
  shown: [
    ['-v, --verbose', 'show all events, not only the main ones'],
    ['-q, --quiet', 'show no events, which saves the time to format them'],
    ['--time <STYLE>', 'short: minutes and seconds; full: date and time of day', 'short'],
    ['--no-color', 'plain text (also: NO_COLOR; the opposite: FORCE_COLOR)'],
    ['--trace <FILE>', 'append every event to this file, one line of JSON each'],
    ['--trace-limit <MB>', 'rotate the trace file to FILE.1 at this size'],
  ],
};

const ONLY_IN_FULL_HELP = [
  '--listen',
  '--moved',
  '--external-lock',
  '--no-color',
  '--lease',
  '--duplicate',
  '--time',
  '--trace-limit',
];
const EXAMPLE = 'node --import tsx server.ts A --master';

export function serverCommand(): Command {
  return new Command('server.ts')
    .description('One server of the cluster. Start each in a terminal of its own.')
    .argument('<uid>', 'which server this is, like A or D2');
}

export function addFlags(command: Command, flags: readonly Flag[]): Command {
  for (const flag of flags) command.option(...flag);
  return command;
}

function plainCommand(): Command {
  return addFlags(serverCommand(), Object.values(PLAIN_FLAGS).flat());
}

/** Whether the arguments need no extension: they have only plain flags, or ask for short help. */
export function isPlain(args: readonly string[]): boolean {
  const knownFlags = plainCommand().options.flatMap(({ short, long }) => [short, long]);
  const isShortHelp = args.some(isHelp) && !args.includes('all'); // not `--help all`
  return (
    isShortHelp ||
    args.every((arg) => !arg.startsWith('-') || knownFlags.includes(arg.split('=')[0]))
  );
}

function isHelp(arg: string): boolean {
  return arg === '--help' || arg === '-h';
}

/** Reads the arguments after the program's name. Throws a `UsageError`. */
export async function readPlainOptions(args: readonly string[]): Promise<PlainOptions> {
  const command = plainCommand();
  const { operands, unknown } = classifyArguments(command, args);
  const hasUnexpectedWords = operands.length + unknown.length > 1; // more than the server's name
  if (args.some(isHelp)) {
    const isInShortHelp = ({ long = '' }) => !ONLY_IN_FULL_HELP.includes(long);
    useShortHelp(command, SHORT_HELP, isInShortHelp, EXAMPLE);
  } else if (npmScript() !== null || hasUnexpectedWords) {
    // A flag may have gone missing: `npm run` consumes flags unless `--` precedes them, and users
    // forget dashes. Add the extensions' flags, so that the error message can suggest them too.
    addFlags(command, EXTENSION_FLAGS);
  }
  const uid = parseServerArguments(command, args);
  const flags = command.opts();
  const cluster = loadCluster(flags['cluster']);
  addressOf(cluster, uid); // throws if the cluster has no such server
  return parsePlainOptions(uid, cluster, loadSharedKey(flags['keyFile']), flags);
}

/** Parses the arguments, and returns the name of the server. Throws a `UsageError`. */
export function parseServerArguments(command: Command, args: readonly string[]): Uid {
  // Recognises common mistakes. Returns what is wrong and the arguments to suggest, or null.
  const suggestCorrection = (typedArgs: readonly string[]) => {
    const { operands, options, unknown } = classifyArguments(command, typedArgs);
    // These flags do not exist, but people try them.
    const addressFlag = unknown.find((flag) => /^(?:-p|--port|--host)(?:=|$)/.test(flag));
    if (addressFlag !== undefined) {
      const advice = "a server's address is set in config.ts, or in the file given with --cluster";
      throw new UsageError(`unknown option '${addressFlag}': ${advice}`);
    }
    const [first, second] = operands;
    if (first === undefined && unknown.length === 0) {
      return { why: "missing required argument 'uid', the server's name", args: ['A', ...options] };
    }
    const areServers = operands.every((word) => UID.test(normalizeUid(word)));
    if (first === undefined || second === undefined || !areServers || unknown.length > 0)
      return null;
    const why = 'too many arguments: start each server in a terminal of its own';
    return { why, args: [first, ...options] };
  };
  const [name = ''] = parseArguments(command, args, { correct: suggestCorrection });
  if (command.opts()['heartbeats'] === true) command.setOptionValue('master', true);
  if (UID.test(normalizeUid(name))) return normalizeUid(name);
  const why = `a server name must be like D or D2, not ${JSON.stringify(name)}`;
  // The invalid name may be a flag that was typed without its dashes.
  const flag = findOption(command, `--${name}`)?.long;
  const otherArgs = args.filter((arg) => arg !== name);
  if (flag !== undefined) otherArgs.unshift(flag);
  const correctedArgs = flag === '--help' ? [flag] : ['A', ...otherArgs];
  throw new UsageError(why + suggestCommand('; try: ', command.name(), correctedArgs));
}

/** Converts parsed flags to options. Throws a `UsageError` if a value is invalid. */
export function parsePlainOptions(
  uid: Uid,
  cluster: Cluster,
  key: KeyObject | null,
  flags: OptionValues,
) {
  const { listen, trace, traceLimit } = flags;
  const isSet = (name: string) => flags[name] === true;
  if (traceLimit !== undefined && trace === undefined) {
    throw new UsageError('--trace-limit requires --trace: add --trace FILE, or omit the limit');
  }
  if (isSet('rejoin')) checkQuorumOfOthers(cluster.size);
  const megabytes =
    traceLimit === undefined
      ? Number.POSITIVE_INFINITY
      : parseWholeNumber('--trace-limit', traceLimit, 1, MAX_MEGABYTES, 'megabytes');
  return {
    uid,
    /** Whether `--master` was given: the cluster elects a master, which may be any server. */
    isMaster: isSet('master'),
    /** Whether `--heartbeats` was given, which implies `--master`. */
    hasHeartbeats: isSet('heartbeats'),
    leaseMs: parseLease(flags),
    /** Whether `--rejoin` was given. */
    rejoins: isSet('rejoin'),
    isNewCluster: isSet('newCluster'),
    isMoved: isSet('moved'),
    hasExternalLock: isSet('externalLock'),
    sharesDirectory:
      flags['stateDir'] === DEFAULT_STATE_DIR && [...cluster.values()].every(isLoopback),
    cluster,
    listen: listen === undefined ? null : parseListenAddress(listen),
    stateDirectory: String(flags['stateDir']),
    traceFile: trace === undefined ? null : String(trace),
    traceLimitBytes: megabytes * BYTES_PER_MEGABYTE,
    faults: parseFaults(flags),
    protection: { key, trustsNetwork: isSet('trustNetwork') },
    isVerbose: isSet('verbose'),
    isQuiet: isSet('quiet'),
    isColoured: isSet('color'),
    time: parseTimeStyle(flags['time']),
  };
}

function parseLease({ lease, heartbeats }: OptionValues): number | null {
  if (lease === undefined) return null;
  if (heartbeats === true)
    return parseWholeNumber('--lease', lease, MIN_WINDOW_MS, MAX_WINDOW_MS, 'milliseconds');
  throw new UsageError('--lease requires --heartbeats: add that flag, or omit --lease');
}

function checkQuorumOfOthers(servers: number): void {
  if (quorumOf(servers) < servers) return;
  const detail = servers === 1 ? 'there are none' : 'there is only one, which is not a quorum';
  const why = `--rejoin needs a quorum of other servers, but in this cluster ${detail}`;
  throw new UsageError(`${why}: see ${RECOVERY_GUIDE}`);
}

/** Parses the address in a flag. Throws a `UsageError` that begins with `subject`. */
export function parseAddressFlag(subject: string, text: string | undefined): Address {
  try {
    return parseAddress(subject, text);
  } catch (error) {
    throw new UsageError(describeError(error));
  }
}

function parseListenAddress(text: string): Address {
  return { ...parseAddressFlag('--listen', text), origin: '--listen' };
}

function parseTimeStyle(text: string): TimeStyle {
  if (text === 'short' || text === 'full') return text;
  throw new UsageError(`--time must be short or full, not ${JSON.stringify(text)}`);
}

function parseFaults({ drop, duplicate, delay }: OptionValues): NetworkFaults {
  // Matches `MIN-MAX`. Without a match both are NaN, which fails the comparison below.
  const [, from, to] = /^([0-9]{1,6}) ?- ?([0-9]{1,6})$/.exec(delay) ?? [];
  const minDelayMs = Number(from);
  const maxDelayMs = Number(to);
  if (!(minDelayMs <= maxDelayMs && maxDelayMs <= MAX_DELAY_MS)) {
    const expected = `two whole numbers of milliseconds like 0-50, up to ${MAX_DELAY_MS}`;
    throw new UsageError(`--delay must be ${expected}, not ${JSON.stringify(delay)}`);
  }
  return {
    drop: parseProbability('--drop', drop),
    duplicate: parseProbability('--duplicate', duplicate),
    minDelayMs,
    maxDelayMs,
  };
}

function parseProbability(option: string, text: string): number {
  // Matches 0, 1, and decimals like `0.2` or `.2`.
  if (/^(0|1|[01]?\.[0-9]+)$/.test(text) && Number(text) <= 1) return Number(text);
  throw new UsageError(`${option} must be a number from 0 to 1, not ${JSON.stringify(text)}`);
}
