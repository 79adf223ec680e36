/**
 * Slow HTTP tests: startup errors, killed servers, a paused master, floods and corrupt requests.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { LOOPBACK } from '../../../src/io/processes/free-port.ts';
import {
  assertWatchSurvivesFailover,
  freeTcpPort,
  startHttpCluster,
  UIDS,
} from '../../support/http-cluster.ts';
import { startHttpFixture } from '../../support/http-server.ts';
import { run, sendBytes, startCluster } from '../../support/processes.ts';

test('without a master, a watcher misses no change while servers are killed', (t) => {
  return assertWatchSurvivesFailover(t, false);
});

test('/health does not count a peer that runs with other flags', async (t) => {
  const http = await startHttpCluster(t, false);
  assert.equal((await http.requestWithRetry('A', '/health')).status, 200);
  await Promise.all(['B', 'C'].map((uid) => http.cluster.server(uid).kill()));
  await http.cluster.server('B').start('--master');
  const response = await http.request('A', '/health');
  const { reached } = (await response.json()) as { reached: string[] };
  assert.deepEqual([response.status, reached], [503, ['A']]);
});

test('a paused ex-master serves no stale read and applies no stale write', async (t) => {
  const http = await startHttpCluster(t, true);
  const oldMaster = await http.master();
  const [other = 'B'] = UIDS.filter((uid) => uid !== oldMaster);
  const before = await http.requestWithRetry(oldMaster, '/kv/k', { method: 'PUT', body: 'old' });
  const stale = { 'if-match': `${before.headers.get('etag')}` };
  const { program, port } = http.cluster.server(oldMaster);
  program.signal('SIGSTOP');
  // Fill the paused server's UDP buffer, so that messages about the new master are dropped.
  for (let count = 0; count < 20; count += 1) await sendBytes(port, Buffer.alloc(60_000));

  const after = await http.requestWithRetry(other, '/kv/k', { method: 'PUT', body: 'new' });
  const etag = after.headers.get('etag');
  assert.deepEqual([after.status, etag === stale['if-match']], [200, false]);
  const requestIdOf = (number: number) => `00000000000000${number}0-1-1`;
  const sendRequests = (number: number) => {
    const headers = { ...stale, 'request-id': requestIdOf(number) };
    return [
      http.request(oldMaster, '/kv/k'),
      http.request(oldMaster, '/kv?prefix=k'),
      http.request(oldMaster, '/kv/k', { headers: { 'if-none-match': stale['if-match'] } }),
      http.request(oldMaster, '/kv/k', { method: 'PUT', body: `late ${number}`, headers }),
    ];
  };
  // These requests wait in its sockets, so they are the first that it sees when it wakes up.
  const pending = sendRequests(1);
  for (const response of pending) void response.catch(() => {});
  assert.notEqual(await http.masterKnownTo(other), oldMaster);
  program.signal('SIGCONT');
  for (const [index, response] of (await Promise.all([...pending, ...sendRequests(2)])).entries()) {
    const isPut = index % 4 === 3;
    const text = await response.text();
    if (response.status === 503) {
      assert.ok(!isPut || /"outcome":"(unknown|no effect)"/.test(text), text);
      assert.equal(response.headers.get('retry-after'), '1');
    } else if (isPut) assert.equal(response.status, 412, text);
    else assert.match(`${response.status} ${text}`, /^200 (new$|.*"value":"new")/);
  }
  // The outcomes that were unknown are known now.
  for (const number of [1, 2]) {
    const headers = { ...stale, 'request-id': requestIdOf(number) };
    const put = { method: 'PUT', body: `late ${number}`, headers };
    assert.equal((await http.requestWithRetry(other, '/kv/k', put)).status, 412);
  }
  for (const uid of UIDS) {
    const current = await http.requestWithRetry(uid, '/kv/k');
    assert.deepEqual([await current.text(), current.headers.get('etag')], ['new', etag]);
  }
});

test('a flood of requests on many connections takes only limited memory', async (t) => {
  const server = await startHttpFixture(t, { limits: { connections: 50 } });
  const flood = 'GET /kv HTTP/1.1\r\nhost: localhost\r\n\r\n'.repeat(3_000);
  const before = process.memoryUsage().rss;
  for (let round = 0; round < 3; round += 1) {
    const responses = await Promise.all(Array.from({ length: 10 }, () => server.raw(flood)));
    // A client that is cut off while it writes may not get the last answers.
    for (const response of responses) assert.ok(response.split('HTTP/1.1 ').length <= 35);
  }
  assert.ok(process.memoryUsage().rss - before < 400_000_000);
  assert.equal((await server.request('GET', '/health')).status, 200);
});

test('a request with a corrupt byte in its head gets 4xx and has no effect', async (t) => {
  const server = await startHttpFixture(t);
  const head = 'PUT /kv/a HTTP/1.1\r\nhost: localhost\r\ncontent-length: 5\r\n\r\n';
  const before = server.replica.digest;
  for (let index = 0; index < head.length; index += 1) {
    for (const byte of [0x00, 0x01, 0x1b, 0x7f, 0xff]) {
      const bytes = Buffer.from(`${head}value`);
      bytes[index] = byte;
      const { socket, closed } = server.connect();
      socket.end(bytes);
      const [, status = 'no answer'] = /^HTTP\/1\.1 ([0-9]{3}) /.exec(await closed) ?? [];
      const context = `${byte} in place of ${JSON.stringify(head[index])} at ${index}`;
      assert.match(status, /^4/, context);
      assert.equal(server.replica.digest, before, context);
    }
  }
});

test('--http fails if its port is in use, and requires the bearer token on 0.0.0.0', async (t) => {
  const blocker = createServer();
  const port = await freeTcpPort();
  await new Promise<void>((resolve) => blocker.listen(port, LOOPBACK, resolve));
  t.after(() => blocker.close());
  const cluster = await startCluster(t, { uids: ['A'], flags: ['--store'] });
  await cluster.server('A').interrupt();
  const flags = cluster.server('A').commandLine('--http', `${port}`);
  const exit = await run('server.ts', ...flags);
  assert.deepEqual([exit.code, exit.stdout], [1, '']);
  assert.match(exit.stderr, /is in use: choose another one with --http\n$/);

  const token = 'long-enough-for-a-token';
  const file = join(cluster.directory, 'token');
  writeFileSync(file, `${token}\n`, { mode: 0o600 });
  const freePort = await freeTcpPort();
  const httpFlags = ['--http', `0.0.0.0:${freePort}`, '--http-token-file', file];
  await cluster.server('A').start(...httpFlags, '--trust-network');
  const getStatus = (headers: Record<string, string>) =>
    fetch(`http://${LOOPBACK}:${freePort}/status`, { headers });
  assert.equal((await getStatus({})).status, 401);
  assert.equal((await getStatus({ authorization: `Bearer ${token}` })).status, 200);
  const { code, stdout } = await cluster.server('A').interrupt();
  assert.equal(code, 0);
  assert.match(
    stdout,
    new RegExp(`\nserver A answers HTTP at http://0\\.0\\.0\\.0:${freePort}/\n`),
  );
  assert.ok(!stdout.includes(token));
});
