/**
 * Validates the flags of part I, and converts them to a server's options. `extension-options.ts`
 * does the same for the other flags.
 */

import type { OptionValues } from 'commander';
import { quorumOf } from '../../composable-paxos.ts';
import { MAX_WINDOW_MS, MIN_WINDOW_MS } from '../../heartbeat-strategy.ts';
import { describeError, RECOVERY_GUIDE, UsageError } from '../../io/cli/failure.ts';
import { parseWholeNumber } from '../../io/cli/program.ts';
import { type Address, addressOf, type Cluster, parseAddress } from '../../io/cluster.ts';
import { loadCluster } from '../../io/cluster-file.ts';
import { loadSharedKey } from '../../io/udp/shared-key.ts';
import type { NetworkFaults } from '../../io/udp/udp-messenger.ts';
import type { TimeStyle } from '../../trace/line.ts';
import type { CommandLine } from './flags.ts';

/** The parsed options, as described in the help. A null field means that a flag was not given. */
export type PlainOptions = ReturnType<typeof parsePlainOptions>;

const MAX_DELAY_MS = 60_000;
const MAX_MEGABYTES = 1_000_000;
const BYTES_PER_MEGABYTE = 1_000_000;

/** Returns the options of a server without extensions. Throws a `UsageError`. */
export function toPlainOptions(commandLine: CommandLine): PlainOptions {
  const cluster = loadCluster(commandLine.flags['cluster']);
  addressOf(cluster, commandLine.uid); // throws if the cluster has no such server
  return parsePlainOptions(commandLine, cluster);
}

/** Converts the flags of part I to options. Throws a `UsageError` if a value is invalid. */
export function parsePlainOptions({ uid, flags }: CommandLine, cluster: Cluster) {
  const key = loadSharedKey(flags['keyFile']);
  const { listen, trace, traceLimit } = flags;
  const isSet = (name: string) => flags[name] === true;
  if (traceLimit !== undefined && trace === undefined) {
    throw new UsageError('--trace-limit requires --trace: add --trace FILE, or omit the limit');
  }
  if (isSet('leaseReads') && !isSet('master')) {
    throw new UsageError('--lease-reads requires --master: without it there is no lease');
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
    hasLeaseReads: isSet('leaseReads'),
    /** Whether `--rejoin` was given. */
    rejoins: isSet('rejoin'),
    isNewCluster: isSet('newCluster'),
    isMoved: isSet('moved'),
    mayFoundWithQuorum: !['store', 'leaderless', 'members'].some(isSet),
    hasExternalLock: isSet('externalLock'),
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

export function parseFaults({ drop, duplicate, delay }: OptionValues): NetworkFaults {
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
