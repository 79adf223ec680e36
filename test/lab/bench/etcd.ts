/**
 * A local three-member etcd cluster, for comparison. It is as durable as the stores, since it also
 * fsyncs its log before it replies. Its clients use the same HTTP code, and talk to the leader.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts, LOOPBACK } from '../../../src/programs/common/free-port.ts';
import { Failure } from '../../../src/shell/runtime/failure.ts';
import { HttpClients, type HttpRequest } from './http-clients.ts';

const MEMBER_NAMES = ['A', 'B', 'C'] as const;
const ELECTION_TIMEOUT_MS = 60_000;
const POLL_MS = 100;

/** Returns the first line of `program --version`, or null if that command fails. */
export function etcdVersion(program: string): string | null {
  const { status, stdout } = spawnSync(program, ['--version']);
  return status === 0 ? (stdout.toString().split('\n')[0] ?? '') : null;
}

/** Starts etcd, which writes only into this directory. `onSpawn` is called with each process. */
export async function startEtcd(
  program: string,
  directory: string,
  onSpawn: (child: ChildProcess) => void,
): Promise<HttpClients> {
  mkdirSync(directory, { recursive: true });
  const ports = await freePorts(2 * MEMBER_NAMES.length);
  const urlAt = (index: number) => `http://${LOOPBACK}:${ports[index]}`;
  const members = MEMBER_NAMES.map(
    (name, index) => `${name}=${urlAt(MEMBER_NAMES.length + index)}`,
  ).join(',');
  for (const [index, name] of MEMBER_NAMES.entries()) {
    const client = urlAt(index);
    const peer = urlAt(MEMBER_NAMES.length + index);
    const flags = ['--name', name, '--data-dir', join(directory, name), '--log-level', 'error'];
    const clientFlags = ['--listen-client-urls', client, '--advertise-client-urls', client];
    const peerFlags = ['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer];
    const cluster = ['--initial-cluster', members, '--initial-cluster-state', 'new'];
    onSpawn(
      spawn(program, [...flags, ...clientFlags, ...peerFlags, ...cluster], { stdio: 'ignore' }),
    );
  }
  return findLeader(ports.slice(0, MEMBER_NAMES.length));
}

interface Status {
  readonly leader?: string;
  readonly header?: { readonly member_id?: string };
}

/** Polls the members until one reports that it is the leader, and returns clients for it. */
async function findLeader(ports: readonly number[]): Promise<HttpClients> {
  for (let waitedMs = 0; waitedMs < ELECTION_TIMEOUT_MS; waitedMs += POLL_MS) {
    for (const port of ports) {
      const clients = new HttpClients(port);
      const statusRequest = { method: 'POST', path: '/v3/maintenance/status', body: '{}' };
      const body = await clients.ask(statusRequest).catch(() => '{}'); // it may not listen yet
      const { leader, header } = JSON.parse(body) as Status;
      if (leader !== undefined && leader === header?.member_id) return clients;
      clients.close();
    }
    await sleep(POLL_MS);
  }
  throw new Failure('etcd has no leader');
}

export function etcdPut(key: string, value: string): HttpRequest {
  const body = JSON.stringify({ key: toBase64(key), value: toBase64(value) });
  return { method: 'POST', path: '/v3/kv/put', body };
}

/** Builds a linearizable read, for which etcd confirms that its leader is still the leader. */
export function etcdGet(key: string): HttpRequest {
  return { method: 'POST', path: '/v3/kv/range', body: JSON.stringify({ key: toBase64(key) }) };
}

function toBase64(text: string): string {
  return Buffer.from(text).toString('base64');
}
