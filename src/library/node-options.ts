/** Validates the options of `startNode`, except for the machine. */
import type { KeyObject } from 'node:crypto';
import { resolve } from 'node:path';
import { inspect, types } from 'node:util';
import { quorumOf, type Uid } from '../composable-paxos.ts';
import { MAX_WINDOW_MS, MIN_WINDOW_MS } from '../heartbeat-strategy.ts';
import {
  type Address,
  type Cluster,
  normalizeUid,
  parseAddress,
  parseCluster,
  withOrigin,
} from '../io/cluster.ts';
import type { ReplicaOptions } from '../io/host/host.ts';
import { createSharedKey } from '../io/udp/envelope.ts';
import { isRecord, UID } from '../validation/shapes.ts';
import type { NodeError, NodeOptions } from './layers/api.ts';
import { checkOptionNames } from './layers/machine-definition.ts';
import { explainError } from './node-errors.ts';

export type OptionsWithoutMachine = Omit<NodeOptions<unknown, unknown, unknown>, 'machine'>;

export interface ParsedNodeOptions extends ReplicaOptions {
  /** Null for the default. */
  readonly leaseMs: number | null;
  /** Whether the members can change. */
  readonly hasMembers: boolean;
  /** Whether the node joins a running cluster if it has no state. */
  readonly joins: boolean;
  readonly onWarning: (warning: NodeError) => void;
}

const OPTION_NAMES: readonly string[] = [
  'uid',
  'cluster',
  'stateDirectory',
  'machine',
  'key',
  'listen',
  'dynamicMembers',
  'join',
  'rejoin',
  'newCluster',
  'moved',
  'externalLock',
  'leaseMs',
  'onWarning',
] satisfies (keyof NodeOptions<unknown, unknown, unknown>)[];

const NO_FAULTS = { drop: 0, duplicate: 0, minDelayMs: 0, maxDelayMs: 0 };
const MAX_QUOTED_LENGTH = 60;

/** Throws a `NodeError` with the code `INVALID_OPTIONS` if an option is invalid or unknown. */
export function parseNodeOptions(options: unknown): ParsedNodeOptions {
  try {
    if (!isRecord(options)) throw invalid('the options', 'an object', options);
    checkOptionNames(options, OPTION_NAMES);
    const cluster = parseClusterOption(options['cluster']);
    return checkMembersOptions({
      uid: parseUid(options['uid'], cluster),
      cluster,
      listen: parseListen(options['listen']),
      stateDirectory: parseStateDirectory(options['stateDirectory']),
      hasMembers: parseFlag(options, 'dynamicMembers'),
      joins: parseFlag(options, 'join'),
      rejoins: checkRejoin(parseFlag(options, 'rejoin'), cluster),
      isNewCluster: parseFlag(options, 'newCluster'),
      isMoved: parseFlag(options, 'moved'),
      hasExternalLock: parseFlag(options, 'externalLock'),
      protection: { key: parseKey(options['key']), trustsNetwork: false },
      faults: NO_FAULTS,
      leaseMs: parseLease(options['leaseMs']),
      onWarning: parseOnWarning(options['onWarning']),
    });
  } catch (error) {
    throw explainError('INVALID_OPTIONS', error);
  }
}

function invalid(subject: string, expected: string, value: unknown): Error {
  const quoted = inspect(value, { depth: -1 }).slice(0, MAX_QUOTED_LENGTH);
  return new Error(`${subject} must be ${expected}, not ${quoted}`);
}

function parseClusterOption(cluster: unknown): Cluster {
  if (isRecord(cluster) && !types.isMap(cluster)) {
    return withOrigin(parseCluster(cluster), 'the option cluster');
  }
  throw invalid('the option cluster', "an object like { A: '127.0.0.1:4001' }", cluster);
}

function parseUid(uid: unknown, cluster: Cluster): Uid {
  if (typeof uid === 'string' && cluster.has(normalizeUid(uid))) return normalizeUid(uid);
  const names = [...cluster.keys()].join(', ');
  throw invalid('the option uid', `one of the names in cluster (${names})`, uid);
}

/** Parses the argument of a call that names a node. Throws `INVALID_OPTIONS`. */
export function parseNodeName(uid: unknown): Uid {
  if (typeof uid === 'string' && UID.test(normalizeUid(uid))) return normalizeUid(uid);
  throw explainError('INVALID_OPTIONS', invalid('the uid', 'a name like D or D2', uid));
}

function parseListen(listen: unknown): Address | null {
  if (listen === undefined) return null;
  const origin = 'the option listen';
  return { ...parseAddress(origin, listen), origin };
}

/** Returns an absolute path, so that the node keeps its files if the program changes directory. */
function parseStateDirectory(path: unknown): string {
  if (typeof path === 'string' && path !== '' && !path.includes('\0')) return resolve(path);
  throw invalid('the option stateDirectory', 'the path of a directory', path);
}

function parseFlag(options: Readonly<Record<string, unknown>>, name: string): boolean {
  const { [name]: value = false } = options;
  if (typeof value === 'boolean') return value;
  throw invalid(`the option ${name}`, 'true or false', value);
}

function checkRejoin(rejoin: boolean, { size }: Cluster): boolean {
  if (!rejoin || quorumOf(size) < size) return rejoin;
  throw new Error(
    `the option rejoin needs a quorum of other nodes, which a cluster of ${size} cannot have: ` +
      'start this node with the files that it had before',
  );
}

function checkMembersOptions(options: ParsedNodeOptions): ParsedNodeOptions {
  const { hasMembers, joins, rejoins, isNewCluster, cluster } = options;
  if (hasMembers && rejoins) {
    throw new Error(
      'the option rejoin cannot be used with dynamicMembers: ' +
        'remove a node that has lost its files, and let it join under a new name',
    );
  }
  if (!joins) return options;
  if (!hasMembers) throw new Error('the option join needs dynamicMembers: true, on all nodes');
  if (isNewCluster) throw new Error('the option join is for a running cluster: omit newCluster');
  if (cluster.size > 1) return options;
  throw new Error('the option join needs a running member in the option cluster: add its address');
}

function parseKey(key: unknown): KeyObject | null {
  if (key === undefined) return null;
  if (typeof key === 'string') return createSharedKey(Buffer.from(key));
  if (types.isUint8Array(key)) return createSharedKey(key);
  // The value may be a secret, so the message does not quote it.
  throw new Error('the option key must be a string or a Uint8Array');
}

function parseLease(leaseMs: unknown): number | null {
  if (leaseMs === undefined) return null;
  const isWhole = typeof leaseMs === 'number' && Number.isInteger(leaseMs);
  if (isWhole && leaseMs >= MIN_WINDOW_MS && leaseMs <= MAX_WINDOW_MS) return leaseMs;
  const expected = `a whole number from ${MIN_WINDOW_MS} to ${MAX_WINDOW_MS}`;
  throw invalid('the option leaseMs', expected, leaseMs);
}

function parseOnWarning(onWarning: unknown): (warning: NodeError) => void {
  if (onWarning === undefined) return emitWarning;
  if (typeof onWarning === 'function') return (warning) => onWarning(warning);
  throw invalid('the option onWarning', 'a function', onWarning);
}

function emitWarning(warning: NodeError): void {
  try {
    process.emitWarning(warning);
  } catch {
    // Node refuses an error of a `node:vm` context, such as Jest's, but accepts its text.
    process.emitWarning(warning.message, warning.name, warning.code);
  }
}
