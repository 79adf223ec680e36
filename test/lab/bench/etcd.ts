/**
 * A local three-member etcd cluster, for comparison. It is as durable as the stores, since it also
 * fsyncs its log before it replies. Its clients use the same HTTP code, and talk to the leader.
 */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { freePorts, LOOPBACK } from '../../../src/programs/common/free-port.ts';
import { Failure } from '../../../src/shell/runtime/failure.ts';
import { HttpClients, type HttpRequest } from './http-clients.ts';

const NAMES = ['A', 'B', 'C'] as const;
const LEADER_WITHIN_MS = 60_000;
const POLL_MS = 100;

/** Returns the first line of `program --version`, or null if that command fails. */
export function etcdVersion(program: string): string | null {
  const { status, stdout } = spawnSync(program, ['--version']);
  return status === 0 ? (stdout.toString().split('\n')[0] ?? '') : null;
}

/** Starts etcd, which writes only into this directory. `started` is called with each process. */
export async function startEtcd(
  program: string,
  directory: string,
  started: (child: ChildProcess) => void,
): Promise<HttpClients> {
  mkdirSync(directory, { recursive: true });
  const ports = await freePorts(2 * NAMES.length);
  const urlOf = (index: number) => `http://${LOOPBACK}:${ports[index]}`;
  const members = NAMES.map((name, index) => `${name}=${urlOf(NAMES.length + index)}`).join(',');
  for (const [index, name] of NAMES.entries()) {
    const [client, peer] = [urlOf(index), urlOf(NAMES.length + index)];
    const flags = ['--name', name, '--data-dir', join(directory, name), '--log-level', 'error'];
    const urls = [
      ...['--listen-client-urls', client, '--advertise-client-urls', client],
      ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
    ];
    const cluster = ['--initial-cluster', members, '--initial-cluster-state', 'new'];
    started(spawn(program, [...flags, ...urls, ...cluster], { stdio: 'ignore' }));
  }
  return findLeader(ports.slice(0, NAMES.length));
}

interface Status {
  readonly leader?: string;
  readonly header?: { readonly member_id?: string };
}

/** Polls the members until one reports that it is the leader, and returns clients for it. */
async function findLeader(ports: readonly number[]): Promise<HttpClients> {
  for (let waitedMs = 0; waitedMs < LEADER_WITHIN_MS; waitedMs += POLL_MS) {
    for (const port of ports) {
      const clients = new HttpClients(port);
      const status = { method: 'POST', path: '/v3/maintenance/status', body: '{}' };
      const answer = await clients.ask(status).catch(() => '{}'); // it may not listen yet
      const { leader, header } = JSON.parse(answer) as Status;
      if (leader !== undefined && leader === header?.member_id) return clients;
      clients.close();
    }
    await pause(POLL_MS);
  }
  throw new Failure('etcd has no leader');
}

export function etcdPut(key: string, value: string): HttpRequest {
  const body = JSON.stringify({ key: inBase64(key), value: inBase64(value) });
  return { method: 'POST', path: '/v3/kv/put', body };
}

/** Builds a linearizable read, for which etcd confirms that its leader is still the leader. */
export function etcdGet(key: string): HttpRequest {
  return { method: 'POST', path: '/v3/kv/range', body: JSON.stringify({ key: inBase64(key) }) };
}

function inBase64(text: string): string {
  return Buffer.from(text).toString('base64');
}
