/**
 * Test support: three server processes with `--http`, and a scenario in which one client writes and
 * another watches while servers are killed.
 */
import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import type { TestContext } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import type { Link } from '../../src/chain.ts';
import type { Uid } from '../../src/composable-paxos.ts';
import { freePort, LOOPBACK } from '../../src/io/processes/free-port.ts';
import { quoteWord } from '../../src/store/machine/state-machine.ts';
import { unbatchLink } from '../../src/store/messages/links.ts';
import { watch } from '../examples/watch.ts';
import { type Cluster, prepareCluster, run } from './processes.ts';

export const UIDS = ['A', 'B', 'C'] as const;
/** The interval for polling who is master. It leaves CPU time for the servers. */
const POLL_INTERVAL_MS = 50;

/** Returns a free TCP port on the loopback interface. */
export async function freeTcpPort(): Promise<number> {
  for (;;) {
    const port = await freePort();
    const server = createServer();
    const isFree = await new Promise<boolean>((resolve) => {
      server.once('error', () => resolve(false));
      server.listen(port, LOOPBACK, () => resolve(true));
    });
    await new Promise((resolve) => server.close(resolve));
    if (isFree) return port;
  }
}

/** A cluster whose servers answer over HTTP, and their ports. */
export class HttpCluster {
  readonly cluster: Cluster;
  readonly #ports: ReadonlyMap<Uid, number>;

  constructor(cluster: Cluster, ports: ReadonlyMap<Uid, number>) {
    this.cluster = cluster;
    this.#ports = ports;
  }

  start(uid: Uid): Promise<void> {
    return this.cluster.server(uid).start('--http', `${this.#ports.get(uid)}`);
  }

  urlOf(uid: Uid): string {
    return `http://${LOOPBACK}:${this.#ports.get(uid)}`;
  }

  request(uid: Uid, path: string, options: RequestInit = {}): Promise<Response> {
    return fetch(`${this.urlOf(uid)}${path}`, options);
  }

  /**
   * Retries a request while the status is 503. Use it only for requests that are safe to repeat.
   */
  async requestWithRetry(uid: Uid, path: string, options: RequestInit = {}): Promise<Response> {
    for (;;) {
      const response = await this.request(uid, path, options);
      if (response.status !== 503) return response;
      await response.text();
    }
  }

  /** The server that `uid` believes is master; null if it knows of none. */
  async masterKnownTo(uid: Uid): Promise<Uid | null> {
    return ((await (await this.request(uid, '/status')).json()) as { master: Uid | null }).master;
  }

  /** Waits until all servers name the same master. */
  async master(): Promise<Uid> {
    for (;;) {
      const [first = null, ...others] = await Promise.all(
        UIDS.map((uid) => this.masterKnownTo(uid)),
      );
      if (first !== null && others.every((other) => other === first)) return first;
      await setTimeout(POLL_INTERVAL_MS);
    }
  }

  /** Fetches the first 1,000 links that this server keeps. */
  async log(uid: Uid): Promise<readonly Link[]> {
    const response = await this.request(uid, '/log?limit=1000');
    const { links } = (await response.json()) as { links: readonly { link: Link }[] };
    return links.map(({ link }) => link);
  }
}

/** Starts three stores. `file` is the program that they run. */
export async function startHttpCluster(
  t: TestContext,
  master: boolean,
  file = 'server.ts',
): Promise<HttpCluster> {
  const cluster = await prepareCluster(t, { master, flags: ['--store'] });
  for (const server of cluster.servers) server.file = file;
  const ports = new Map<Uid, number>();
  for (const uid of UIDS) ports.set(uid, await freeTcpPort());
  const http = new HttpCluster(cluster, ports);
  await Promise.all(UIDS.map((uid) => http.start(uid)));
  return http;
}

/** Returns the commands in a log, without the duplicates that retries have caused. */
function distinctCommands(log: readonly Link[]): string[] {
  const changes = new Map<string, string>();
  for (const single of log.flatMap(unbatchLink)) {
    if (!('update' in single && 'request' in single) || changes.has(single.request)) continue;
    changes.set(single.request, single.update.replace(/ if .*/, ''));
  }
  return [...changes.values()];
}

/**
 * Sets the key `n` to each number from 1 to `count`, and fails over when a server is unreachable.
 */
async function writeCounter(http: HttpCluster, uids: readonly Uid[], count: number): Promise<void> {
  let failovers = 0;
  for (let number = 1; number <= count; number += 1) {
    const id = `00000000000000aa-1-${number}`; // retries reuse this id, so they are deduplicated
    for (;;) {
      const uid = uids[failovers % uids.length] ?? 'A';
      const options = { method: 'PUT', body: `${number}`, headers: { 'request-id': id } };
      const status = await http.request(uid, '/kv/n', options).then(
        (response) => response.status,
        () => null,
      );
      if (status === 200 || status === 201) break;
      assert.ok(status === null || status === 503, `${status}`);
      if (status === null) failovers += 1;
    }
  }
}

/**
 * Writes and reads keys through each server, over HTTP and with `client.ts`. Then kills two servers
 * in turn, the master first, while one client writes and another watches. Asserts that the watcher
 * receives every change exactly once and in order.
 */
export async function assertWatchSurvivesFailover(t: TestContext, master: boolean): Promise<void> {
  const http = await startHttpCluster(t, master);
  const client = (...args: string[]) => {
    return run('client.ts', '--cluster', http.cluster.clusterFile, ...args);
  };
  for (const uid of UIDS) {
    const put = await http.requestWithRetry(uid, `/kv/from${uid}`, { method: 'PUT', body: uid });
    assert.equal(put.status, 201);
  }
  for (const uid of UIDS) {
    const text = await (await http.requestWithRetry(uid, '/kv?prefix=from')).text();
    assert.match(text, /"fromA",.*"value":"A".*"fromB",.*"value":"B".*"fromC",.*"value":"C"/);
  }
  const set = await client('A', 'set color "dark blue"');
  const [, instance] = /chosen in instance ([0-9]+)/.exec(set.stdout) ?? [];
  const color = await http.requestWithRetry('B', '/kv/color');
  assert.deepEqual([color.headers.get('etag'), await color.text()], [`"${instance}"`, 'dark blue']);
  const headers = { 'if-match': `"${instance}"` };
  const swap = await http.requestWithRetry('C', '/kv/color', {
    method: 'PUT',
    body: 'red',
    headers,
  });
  assert.equal(swap.status, 200);
  const read = await client('A', '--read', 'get color');
  assert.match(read.stdout, /^"red", answered by [ABC]\n$/);

  const victim = master ? await http.master() : 'A';
  const [other, last] = UIDS.filter((uid) => uid !== victim) as [Uid, Uid];
  const received: string[] = [];
  let checkReceived = () => {};
  const waitForChange = (change: string) =>
    new Promise<void>((resolve) => {
      checkReceived = () => received.includes(change) && resolve();
      checkReceived();
    });
  const urls = [victim, other].map((uid) => http.urlOf(uid));
  const watching = watch(urls, '', '0', (event) => {
    const [, data] = /^event: set\ndata: (.*)$/m.exec(event) ?? [];
    if (data === undefined) return;
    const { key, value } = JSON.parse(data);
    received.push(`set ${key} ${quoteWord(value)}`);
    checkReceived();
    if (key === 'end') throw new Error('last event received');
  });
  const watchEnded = assert.rejects(watching, /last event received/);
  const writing = writeCounter(http, UIDS, 60);
  await waitForChange('set n 20');
  await http.cluster.server(victim).kill();
  await writing;
  await waitForChange('set n 60');
  await http.cluster.server(other).kill();
  await http.start(victim);
  await http.requestWithRetry(last, '/kv/end', { method: 'PUT', body: 'end' });
  await watchEnded;
  await http.start(other);

  const log = await http.log(last);
  assert.deepEqual(received, distinctCommands(log));
  for (const uid of UIDS) {
    const serverLog = await http.log(uid);
    assert.deepEqual(serverLog.slice(0, log.length), log.slice(0, serverLog.length));
  }
}
