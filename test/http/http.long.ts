/**
 * Slow HTTP tests: startup errors, killed servers, a paused master, floods and corrupt requests.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { LOOPBACK } from '../../src/programs/common/free-port.ts';
import { assertNothingIsMissed, freeTcpPort, startHttp, UIDS } from '../support/http-cluster.ts';
import { openDoor } from '../support/http-server.ts';
import { run, sendBytes, startCluster } from '../support/processes.ts';

test('without a master, a watcher misses no change while servers are killed', (t) => {
  return assertNothingIsMissed(t, false);
});

test('a paused ex-master serves no stale read and applies no stale write', async (t) => {
  const http = await startHttp(t, true);
  const old = await http.master();
  const [other = 'B'] = UIDS.filter((uid) => uid !== old);
  const before = await http.insist(old, '/kv/k', { method: 'PUT', body: 'old' });
  const stale = { 'if-match': `${before.headers.get('etag')}` };
  const { program, port } = http.cluster.server(old);
  program.signal('SIGSTOP');
  // Fill the paused server's UDP buffer, so that messages about the new master are dropped.
  for (let count = 0; count < 20; count += 1) await sendBytes(port, Buffer.alloc(60_000));

  const after = await http.insist(other, '/kv/k', { method: 'PUT', body: 'new' });
  const tag = after.headers.get('etag');
  assert.deepEqual([after.status, tag === stale['if-match']], [200, false]);
  const idOf = (number: number) => `00000000000000${number}0-1-1`;
  const ask = (number: number) => {
    const headers = { ...stale, 'request-id': idOf(number) };
    return [
      http.ask(old, '/kv/k'),
      http.ask(old, '/kv?prefix=k'),
      http.ask(old, '/kv/k', { headers: { 'if-none-match': stale['if-match'] } }),
      http.ask(old, '/kv/k', { method: 'PUT', body: `late ${number}`, headers }),
    ];
  };
  // These requests wait in its sockets, so they are the first that it sees when it wakes up.
  const asked = ask(1);
  for (const answer of asked) void answer.catch(() => {});
  assert.notEqual(await http.masterBy(other), old);
  program.signal('SIGCONT');
  for (const [index, answer] of (await Promise.all([...asked, ...ask(2)])).entries()) {
    const isPut = index % 4 === 3;
    const text = await answer.text();
    if (answer.status === 503) {
      assert.ok(!isPut || /"outcome":"(unknown|no effect)"/.test(text), text);
      assert.equal(answer.headers.get('retry-after'), '1');
    } else if (isPut) assert.equal(answer.status, 412, text);
    else assert.match(`${answer.status} ${text}`, /^200 (new$|.*"value":"new")/);
  }
  // The outcomes that were unknown are known now.
  for (const number of [1, 2]) {
    const headers = { ...stale, 'request-id': idOf(number) };
    const put = { method: 'PUT', body: `late ${number}`, headers };
    assert.equal((await http.insist(other, '/kv/k', put)).status, 412);
  }
  for (const uid of UIDS) {
    const now = await http.insist(uid, '/kv/k');
    assert.deepEqual([await now.text(), now.headers.get('etag')], ['new', tag]);
  }
});

test('a flood of requests on many connections takes only limited memory', async (t) => {
  const at = await openDoor(t, { limits: { connections: 50 } });
  const flood = 'GET /kv HTTP/1.1\r\nhost: localhost\r\n\r\n'.repeat(3_000);
  const before = process.memoryUsage().rss;
  for (let round = 0; round < 3; round += 1) {
    const answers = await Promise.all(Array.from({ length: 10 }, () => at.raw(flood)));
    // A client that is cut off while it writes may not get the last answers.
    for (const answer of answers) assert.ok(answer.split('HTTP/1.1 ').length <= 35);
  }
  assert.ok(process.memoryUsage().rss - before < 400_000_000);
  assert.equal((await at.ask('GET', '/health')).status, 200);
});

test('a request with a corrupt byte in its head gets 4xx and has no effect', async (t) => {
  const at = await openDoor(t);
  const head = 'PUT /kv/a HTTP/1.1\r\nhost: localhost\r\ncontent-length: 5\r\n\r\n';
  const before = at.replica.digest;
  for (let index = 0; index < head.length; index += 1) {
    for (const byte of [0x00, 0x01, 0x1b, 0x7f, 0xff]) {
      const bytes = Buffer.from(`${head}value`);
      bytes[index] = byte;
      const { socket, closed } = at.connect();
      socket.end(bytes);
      const [, status = '400'] = /^HTTP\/1\.1 ([0-9]{3}) /.exec(await closed) ?? [];
      const where = `${byte} in place of ${JSON.stringify(head[index])} at ${index}`;
      assert.match(status, /^4/, where);
      assert.equal(at.replica.digest, before, where);
    }
  }
});

test('--http reports a port in use, and enforces its token on 0.0.0.0', async (t) => {
  const taken = createServer();
  const port = await freeTcpPort();
  await new Promise<void>((listening) => taken.listen(port, LOOPBACK, listening));
  t.after(() => taken.close());
  const cluster = await startCluster(t, { uids: ['A'], flags: ['--store'] });
  await cluster.server('A').interrupt();
  const flags = cluster.server('A').commandLine('--http', `${port}`);
  const exit = await run('server.ts', ...flags);
  assert.deepEqual([exit.code, exit.stdout], [1, '']);
  assert.match(exit.stderr, /is in use: choose another one with --http\n$/);

  const token = 'long-enough-for-a-token';
  const file = join(cluster.directory, 'token');
  writeFileSync(file, `${token}\n`, { mode: 0o600 });
  const free = await freeTcpPort();
  await cluster.server('A').start('--http', `0.0.0.0:${free}`, '--http-token-file', file);
  const ask = (headers: Record<string, string>) =>
    fetch(`http://${LOOPBACK}:${free}/health`, { headers });
  assert.equal((await ask({})).status, 401);
  assert.equal((await ask({ authorization: `Bearer ${token}` })).status, 200);
  const { code, stdout } = await cluster.server('A').interrupt();
  assert.equal(code, 0);
  assert.match(stdout, new RegExp(`\nserver A answers HTTP at http://0\\.0\\.0\\.0:${free}/\n`));
  assert.ok(!stdout.includes(token));
});
