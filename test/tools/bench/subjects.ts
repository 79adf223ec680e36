/** Starts the clusters of the store benchmark, and defines the requests of each subject. */
import type { ChildProcess } from 'node:child_process';
import type { BenchClients, Measurement, RequestBuilder } from './client.ts';
import { measureClosedLoop } from './closed-loop.ts';
import { findLeader, type Member } from './members.ts';
import type { BenchProcesses } from './processes.ts';
import type { StoreSubject } from './store-report.ts';

/** Every subject cycles through this many keys, and writes the same value. */
const KEYS = 1_000;
const VALUE = 'x'.repeat(64);

/** Requests of one kind, to one cluster. */
export interface Workload {
  /** Makes about `count` requests from `clients` concurrent clients. */
  measure(clients: number, count: number): Promise<Measurement>;
  /** The cluster's processes, with the leader first. */
  readonly servers: readonly ChildProcess[];
  /** Whether the first server is still the leader. */
  hasSameLeader(): Promise<boolean>;
}

let requestCount = 0;

export function nextKey(): string {
  requestCount += 1;
  return `key-${requestCount % KEYS}`;
}

export function nextSetCommand(): string {
  return `set ${nextKey()} ${VALUE}`;
}

const buildSet: RequestBuilder = (requestId) => {
  return { type: 'request', requestId, value: nextSetCommand() };
};
const buildGet: RequestBuilder = (requestId) => {
  return { type: 'query', requestId, query: `get ${nextKey()}`, isLocal: false };
};

export async function startFloor(processes: BenchProcesses): Promise<[StoreSubject, Workload][]> {
  const floor = await processes.startCluster('append');
  const servers = processes.membersOf(floor).map(({ process }) => process.child);
  return [['floor', { servers, hasSameLeader: async () => true, ...overUdp(floor, buildSet) }]];
}

export async function startStore(
  processes: BenchProcesses,
  flags: readonly string[],
): Promise<[StoreSubject, Workload][]> {
  const store = await processes.startCluster('store', flags);
  const { writes, reads } = await workloadsAtLeader(processes.membersOf(store));
  return [
    ['store', { ...writes, ...overUdp(store, buildSet) }],
    ['store http', writes],
    ['read', { ...reads, ...overUdp(store, buildGet) }],
    ['read http', reads],
  ];
}

/** Starts a store with `--lease-reads`. Its writes are like those of any other. */
export async function startLeaseReads(
  processes: BenchProcesses,
  flags: readonly string[],
): Promise<[StoreSubject, Workload][]> {
  const store = await processes.startCluster('store', [...flags, '--lease-reads']);
  const { reads } = await workloadsAtLeader(processes.membersOf(store));
  return [['lease read http', reads]];
}

export async function startEtcd(
  processes: BenchProcesses,
  program: string,
): Promise<[StoreSubject, Workload][]> {
  const { writes, reads } = await workloadsAtLeader(await processes.startEtcd(program));
  return [
    ['etcd', writes],
    ['etcd read', reads],
  ];
}

function overUdp(udp: BenchClients, buildRequest: RequestBuilder): Pick<Workload, 'measure'> {
  return { measure: (clients, count) => udp.measure(clients, count, buildRequest) };
}

/** Writes every key once, so that reads find it, and returns the workloads. */
async function workloadsAtLeader(
  members: readonly Member[],
): Promise<{ writes: Workload; reads: Workload }> {
  const leader = await findLeader(members);
  const followers = members.filter((member) => member !== leader);
  const workloadOf = (request: () => Promise<unknown>): Workload => ({
    measure: (clients, count) => measureClosedLoop(clients, (sent) => sent < count, request),
    servers: [leader, ...followers].map(({ process }) => process.child),
    hasSameLeader: async () => (await findLeader(members)) === leader,
  });
  const writes = workloadOf(() => leader.put(nextKey(), VALUE));
  await writes.measure(50, KEYS);
  return { writes, reads: workloadOf(() => leader.get(nextKey())) };
}
