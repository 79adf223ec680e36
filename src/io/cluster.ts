/**
 * The cluster configuration: the servers and their addresses. It is written as a JSON object,
 * `{"A": "10.0.0.1:1234", "B": "10.0.0.2:1234", "C": "three.example:1234"}`;
 * an IPv6 address has brackets, `"[fd00::1]:1234"`.
 */

import { isIP, SocketAddress } from 'node:net';
import { DEFAULT_CLUSTER } from '../../config.ts';
import type { Uid } from '../composable-paxos.ts';
import { checkVersion } from '../validation/format-version.ts';
import { isRecord, UID } from '../validation/shapes.ts';
import { describeError, Failure, UsageError } from './cli/failure.ts';

export interface Address {
  /** A host name, or an IP address in canonical form. */
  readonly host: string;
  readonly port: number;
  /** Where the user wrote it, such as `config.ts` or `--listen`. Only for error messages. */
  readonly origin?: string;
}

/** The servers' addresses, sorted by uid. */
export type Cluster = ReadonlyMap<Uid, Address>;

/** The `origin` of the addresses if no cluster file is given. */
export const DEFAULT_ORIGIN = 'config.ts';

const MAX_SERVERS = 9;
const MAX_PORT = 65_535;
/** An error message quotes at most this many characters of invalid input. */
const MAX_QUOTED_LENGTH = 60;
/**
 * Captures the host and the port. The host is a name, an IPv4 address or an IPv6 address in
 * brackets. An IPv6 address may include a zone, which names its network interface: `fe80::1%eth0`.
 */
const ADDRESS = /^(?:\[([0-9a-fA-F:.]+(?:%[A-Za-z0-9_.-]+)?)\]|([A-Za-z0-9_.-]+)):([0-9]{1,5})$/;
const WILDCARD_HOSTS = ['0.0.0.0', '::'];

/** Returns the default cluster, from `config.ts`. Throws a `UsageError` if it is invalid. */
export function loadDefaultCluster(): Cluster {
  try {
    return withOrigin(parseCluster(DEFAULT_CLUSTER), DEFAULT_ORIGIN);
  } catch (error) {
    const why = `the cluster in config.ts cannot be used: ${describeError(error)}`;
    throw new UsageError(why, { cause: error });
  }
}

/** Names where a cluster is defined, for messages: `config.ts`, or `the cluster file FILE`. */
export function originOf(cluster: Cluster): string {
  return [...cluster.values()].find(({ origin }) => origin !== undefined)?.origin ?? 'this cluster';
}

/** Returns a copy of the cluster in which every address has this `origin`. */
export function withOrigin(cluster: Cluster, origin: string): Cluster {
  return new Map([...cluster].map(([uid, address]) => [uid, { ...address, origin }]));
}

/** An error in one entry of a cluster. `key` is the server's name exactly as it was written. */
export class EntryError extends Error {
  readonly key: string;

  constructor(key: string, message: string, options?: ErrorOptions) {
    super(message, options);
    this.key = key;
  }
}

/** Validates the contents of a cluster file or `config.ts`. Throws an `Error` if invalid. */
export function parseCluster(config: unknown): Cluster {
  if (!isRecord(config))
    throw new Error('the cluster must be an object like {"A": "127.0.0.1:1234"}');
  const { version, ...servers } = config;
  if (version !== undefined && !Number.isInteger(version)) {
    throw new EntryError(
      'version',
      'the "version" of the cluster format must be a whole number: correct it, or leave it out',
    );
  }
  checkVersion(version);
  const entries = Object.entries(servers);
  if (entries.length === 0)
    throw new Error('the cluster names no server: add one, as in {"A": "127.0.0.1:1234"}');
  if (entries.length > MAX_SERVERS) {
    throw new Error(`the cluster has ${entries.length} servers, but the maximum is ${MAX_SERVERS}`);
  }
  const cluster = new Map<Uid, Address>();
  for (const [key, text] of entries) {
    try {
      cluster.set(...parseEntry(key, text, cluster));
    } catch (error) {
      throw new EntryError(key, describeError(error), { cause: error });
    }
  }
  return new Map([...cluster].sort(([a], [b]) => (a < b ? -1 : 1)));
}

function parseEntry(key: string, text: unknown, parsedSoFar: Cluster): readonly [Uid, Address] {
  const uid = normalizeUid(key);
  if (!UID.test(uid)) {
    const name = JSON.stringify(key.slice(0, MAX_QUOTED_LENGTH));
    const example = '{"A": "127.0.0.1:1234", "B": "127.0.0.1:1235"}';
    throw new Error(`invalid server name ${name}: expected a name like A or D2, as in ${example}`);
  }
  if (parsedSoFar.has(uid)) throw new Error(`the cluster names server ${uid} twice`);
  const address = parseAddress(`the address of ${uid}`, text);
  const formatted = formatAddress(address);
  if (isWildcardAddress(address)) {
    const why = `the address of ${uid} must be one that the others can send to, not ${formatted}`;
    throw new Failure(why, { settingProblem: 'wildcard address' });
  }
  const [owner] =
    [...parsedSoFar].find(([, otherAddress]) => formatAddress(otherAddress) === formatted) ?? [];
  if (owner === undefined) return [uid, address];
  throw new Error(`${owner} and ${uid} have the same address: give ${uid} another port`);
}

/** Trims a server name and converts it to upper case. Does not validate it. */
export function normalizeUid(text: string): string {
  return text.trim().toUpperCase();
}

/**
 * Parses a server name that a user typed, in either case. Throws a `UsageError` if it is invalid.
 */
export function parseServerName(text: string): Uid {
  const uid = normalizeUid(text);
  if (UID.test(uid)) return uid;
  throw new UsageError(
    `a server name must be like D or D2, not ${JSON.stringify(text.slice(0, MAX_QUOTED_LENGTH))}`,
  );
}

/** Returns a server's address. Throws a `UsageError` that lists the servers if it is unknown. */
export function addressOf(cluster: Cluster, uid: Uid): Address {
  const address = cluster.get(uid);
  if (address !== undefined) return address;
  const names = [...cluster.keys()].join(', ');
  throw new UsageError(`there is no server ${uid} in ${originOf(cluster)}, only ${names}`);
}

/** Formats an address as `127.0.0.1:1234` or `[::1]:1234`. */
export function formatAddress({ host, port }: Address): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** Parses the output of `formatAddress`, without validating it. */
export function splitAddress(formatted: string): Address {
  const colon = formatted.lastIndexOf(':');
  const isBracketed = formatted.startsWith('[');
  const host = isBracketed ? formatted.slice(1, colon - 1) : formatted.slice(0, colon);
  return { host, port: Number(formatted.slice(colon + 1)) };
}

/** Returns the known addresses in a validated list of members. */
export function addressesOf(members: Readonly<Record<Uid, { address: string | null }>>): Cluster {
  const entries = Object.entries(members).flatMap(([uid, { address }]) => {
    if (address === null) return [];
    const { host, port } = splitAddress(address);
    return [[uid, { host: canonicalHost(host), port }] as const];
  });
  return new Map(entries);
}

/** Returns an IP address in the canonical form that sockets report, or a name in lower case. */
export function canonicalHost(host: string): string {
  const ipVersion = isIP(host);
  if (ipVersion === 0) return host.toLowerCase(); // not an IP address
  const [address = '', zone] = host.split('%');
  const family = ipVersion === 6 ? 'ipv6' : 'ipv4';
  const shortest = new SocketAddress({ address, family }).address;
  return zone === undefined ? shortest : `${shortest}%${zone}`;
}

/** Whether this is a wildcard address, which can be bound but is not a valid destination. */
export function isWildcardAddress({ host }: Address): boolean {
  return WILDCARD_HOSTS.includes(host);
}

/** Parses `host:port`. If the text is invalid, throws an `Error` that starts with `subject`. */
export function parseAddress(subject: string, text: unknown): Address {
  // Tolerates a space on either side of the colon before the port.
  const normalized = typeof text === 'string' ? text.trim().replace(/\s?:\s?(?=[0-9]+$)/, ':') : '';
  const [, ipv6, name, digits] = ADDRESS.exec(normalized) ?? [];
  const host = ipv6 ?? name;
  const port = Number(digits);
  const isHost = host !== undefined && (ipv6 === undefined || isIP(ipv6) === 6);
  if (!isHost || port < 1 || port > MAX_PORT) {
    const quoted = JSON.stringify(text)?.slice(0, MAX_QUOTED_LENGTH);
    const range = isHost ? `: a port is a number from 1 to ${MAX_PORT}` : '';
    throw new Error(`${subject} must be like 10.0.0.1:1234 or [::1]:1234, not ${quoted}${range}`);
  }
  return { host: canonicalHost(host), port };
}

/** Whether the host is a loopback IP address. Short forms such as `127.1` count as host names. */
export function isLoopback({ host }: Pick<Address, 'host'>): boolean {
  return host === '::1' || (host.startsWith('127.') && isIP(host) === 4);
}
