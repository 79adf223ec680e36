/**
 * Tests how the HTTP server handles malformed, slow, oversized, ambiguous and pipelined requests.
 */

import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { suite, test } from 'node:test';
import { writesOf } from '../../../src/store/groups.ts';
import { longTest } from '../../support/extent.ts';
import { type HttpFixture, startHttpFixture } from '../../support/http-server.ts';
import { IS_WINDOWS } from '../../support/platform.ts';

const HOST = 'host: localhost\r\n';
const CHUNKED = 'transfer-encoding: chunked\r\n';
/** The beginnings of requests that read and change a key. */
const GET_A = `GET /kv/a HTTP/1.1\r\n${HOST}`;
const PUT_A = `PUT /kv/a HTTP/1.1\r\n${HOST}`;
const CONNECT_REQUEST = 'CONNECT localhost:1 HTTP/1.1\r\n\r\n';
const ONE_BYTE_BODY = 'content-length: 1\r\n\r\nx';
const CLOSING_REQUEST = `GET /health HTTP/1.1\r\n${HOST}connection: close\r\n\r\n`;

function put(key: string, value: string, headers = ''): string {
  const length = `content-length: ${value.length}`;
  return `PUT /kv/${key} HTTP/1.1\r\n${HOST}${headers}${length}\r\n\r\n${value}`;
}

/** Returns the status codes of the responses in `text`, in order. */
function parseStatuses(text: string): number[] {
  return [...text.matchAll(/HTTP\/1\.1 ([0-9]{3}) /g)].map(([, status]) => Number(status));
}

/** Asserts that the server still answers, and that the store contains exactly `stored`. */
async function assertStoreContains(
  server: HttpFixture,
  stored: Readonly<Record<string, string>> = {},
) {
  const { status, json } = await server.request('GET', '/kv');
  assert.equal(status, 200);
  const keys: readonly { readonly key: string; readonly value: string }[] = json.keys;
  assert.deepEqual(Object.fromEntries(keys.map(({ key, value }) => [key, value])), stored);
}

suite('invalid HTTP', () => {
  const cases: Readonly<Record<string, readonly [status: number, text: string | Buffer]>> = {
    'a missing request line': [400, 'hello\r\n\r\n'],
    'binary garbage': [400, Buffer.from([0, 1, 2, 255, 13, 10, 13, 10])],
    TLS: [400, Buffer.from('160301020001000001fc0303', 'hex')],
    'HTTP/2': [400, 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'],
    'HTTP/0.9': [400, 'GET /kv/a\r\n'],
    'an unknown HTTP version': [400, `GET /kv/a HTTP/3.7\r\n${HOST}\r\n`],
    'an unknown method': [501, `BREW /kv/a HTTP/1.1\r\n${HOST}\r\n`],
    'a NUL in the target': [400, `GET /kv/a\0b HTTP/1.1\r\n${HOST}\r\n`],
    'a NUL in a header': [400, `${GET_A}x: \0\r\n\r\n`],
    'a space in the target': [400, `GET /kv/a b HTTP/1.1\r\n${HOST}\r\n`],
    'a header without a name': [400, `${GET_A}: x\r\n\r\n`],
    'a space before a colon': [400, `${PUT_A}content-length : 1\r\n\r\nx`],
    'a folded header': [400, `${PUT_A}x: y\r\n ${CHUNKED}\r\n`],
    'a lone CR': [400, `${GET_A}x: a\rcontent-length: 5\r\n\r\n`],
    'a missing Host header': [400, 'GET /kv/a HTTP/1.1\r\n\r\n'],
    'two Host headers': [400, `${GET_A}${HOST}\r\n`],
    'Content-Length before Transfer-Encoding': [
      400,
      `${PUT_A}content-length: 4\r\n${CHUNKED}\r\n0\r\n\r\n`,
    ],
    'Transfer-Encoding before Content-Length': [
      400,
      `${PUT_A}${CHUNKED}content-length: 4\r\n\r\n0\r\n\r\n`,
    ],
    'two Content-Length headers': [400, `${PUT_A}content-length: 1\r\ncontent-length: 2\r\n\r\nxy`],
    'two values in one Content-Length': [400, `${PUT_A}content-length: 1, 1\r\n\r\nx`],
    'a negative Content-Length': [400, `${PUT_A}content-length: -1\r\n\r\nx`],
    'a Content-Length with a plus sign': [400, `${PUT_A}content-length: +1\r\n\r\nx`],
    'a hexadecimal Content-Length': [400, `${PUT_A}content-length: 0x1\r\n\r\nx`],
    'a 20-digit Content-Length': [400, `${PUT_A}content-length: 99999999999999999999\r\n\r\nx`],
    'an encoding other than chunked': [501, `${PUT_A}transfer-encoding: xchunked\r\n\r\n0\r\n\r\n`],
    'Transfer-Encoding: chunked, identity': [
      400,
      `${PUT_A}transfer-encoding: chunked, identity\r\n\r\n0\r\n\r\n`,
    ],
    'a gzip transfer coding': [501, `${PUT_A}transfer-encoding: gzip, chunked\r\n\r\n0\r\n\r\n`],
    'chunks in HTTP/1.0': [
      400,
      `PUT /kv/a HTTP/1.0\r\n${HOST}connection: keep-alive\r\n${CHUNKED}\r\n0\r\n\r\n`,
    ],
    'HTTP/2.0 in the request line': [505, `GET /kv/a HTTP/2.0\r\n${HOST}\r\n`],
    'HTTP/0.9 in the request line': [505, `GET /kv/a HTTP/0.9\r\n${HOST}\r\n`],
    'a PUT with Content-Range': [400, `${PUT_A}content-range: bytes 0-0/5\r\n${ONE_BYTE_BODY}`],
    'an unknown Expect value': [417, `${PUT_A}expect: x\r\n${ONE_BYTE_BODY}`],
    'a second Expect value': [417, `${PUT_A}expect: 100-continue, x\r\n${ONE_BYTE_BODY}`],
    'a CONNECT request': [405, CONNECT_REQUEST],
    'a chunk that is longer than announced': [400, `${PUT_A}${CHUNKED}\r\n1\r\nxy\r\n0\r\n\r\n`],
    'a chunk without a length': [400, `${PUT_A}${CHUNKED}\r\nz\r\nx\r\n0\r\n\r\n`],
    'headers that are too long': [431, `${GET_A}x: ${'y'.repeat(9_000)}\r\n\r\n`],
    'a target that is too long': [431, `GET /kv/${'a'.repeat(9_000)} HTTP/1.1\r\n${HOST}\r\n`],
    'too many headers': [431, `${GET_A}${'x: y\r\n'.repeat(5_000)}\r\n`],
    'a Content-Length above the limit': [413, `${PUT_A}content-length: 40000\r\n\r\n`],
    'an oversized body with Expect: 100-continue': [
      413,
      `${PUT_A}expect: 100-continue\r\ncontent-length: 40000\r\n\r\n`,
    ],
    'a chunked body that is too long': [
      413,
      `${PUT_A}${CHUNKED}\r\n9000\r\n${'x'.repeat(0x9000)}\r\n0\r\n\r\n`,
    ],
    'chunks with long extensions': [413, `${PUT_A}${CHUNKED}\r\n1;${'x'.repeat(20_000)}\r\nx\r\n`],
  };

  for (const [description, [status, text]] of Object.entries(cases)) {
    test(`the server answers ${status} and closes the connection on ${description}`, async (t) => {
      const server = await startHttpFixture(t);
      const response = await server.raw(text, put('smuggled', 'x'), CLOSING_REQUEST);
      assert.deepEqual(parseStatuses(response), [status], response);
      assert.match(response, /\r\ncontent-type: application\/problem\+json\r\n/);
      assert.match(response, /\r\nconnection: close\r\n/i);
      assert.match(response, /\r\ndate: .* GMT\r\n/i); // Node does not add it to every response
      await assertStoreContains(server);
    });
  }
});

suite('slow and incomplete requests', () => {
  const limits = { headersMs: 200, requestMs: 400, lookEveryMs: 50 };

  for (const [description, start, chunk] of [
    ['a silent client', '', ''],
    ['headers sent byte by byte', 'GET /kv/a HTTP/1.1\r\nx: ', 'x'],
    ['a body sent byte by byte', `${PUT_A}content-length: 1000\r\n\r\n`, 'x'],
    ['a chunked body sent byte by byte', `${PUT_A}${CHUNKED}\r\n`, '1\r\nx\r\n'],
  ] as const) {
    test(`the server times out with 408 on ${description}`, async (t) => {
      const server = await startHttpFixture(t, { limits });
      let response = '';
      // A byte that crosses the timeout resets the connection, which can discard the response.
      // Only Windows does that even if the client stops writing at the timeout.
      for (let tries = 0; tries < (IS_WINDOWS ? 100 : 1) && response === ''; tries += 1) {
        const { socket, closed } = server.connect();
        socket.write(start);
        const rejects = server.rejects.length;
        const timer = setInterval(
          () => server.rejects.length === rejects && socket.write(chunk),
          20,
        );
        response = await closed;
        clearInterval(timer);
      }
      assert.deepEqual(parseStatuses(response), [408]);
      // On a slow machine, even a whole request can miss these limits.
      for (let tries = 0; tries < 100 && !/^HTTP\/1\.1 (?!408)/.test(response); tries += 1) {
        response = await server.raw(`GET /kv HTTP/1.1\r\n${HOST}connection: close\r\n\r\n`);
      }
      assert.match(response, /^HTTP\/1\.1 200 .*"keys":\[\]/s);
    });
  }

  test('a truncated request has no effect', async (t) => {
    const server = await startHttpFixture(t);
    const request = put('a', 'value');
    for (let bytes = 1; bytes < request.length; bytes += 7) {
      const { socket, closed } = server.connect();
      socket.end(request.slice(0, bytes));
      await closed;
    }
    await assertStoreContains(server);
  });

  longTest('a connection is closed if its client does not read the response', async (t) => {
    const server = await startHttpFixture(t, { limits: { idleMs: 2_000 } });
    for (let number = 1; number <= 40; number += 1) await server.set(['a', 'x'.repeat(32_000)]);
    const requests = `GET /log?limit=1000 HTTP/1.1\r\n${HOST}\r\n`.repeat(20);
    // Node's HTTP server stops managing a connection after a CONNECT request.
    const pausedSockets = [requests, `${requests}${CONNECT_REQUEST}`].map((sent) => {
      const { socket } = server.connect();
      socket.pause().write(sent);
      return socket;
    });
    await server.waitForMetrics(/^paxos_http_connections 1$/m);
    for (const socket of pausedSockets) socket.destroy();
  });
});

suite('HTTP request and connection limits', () => {
  test('too many pipelined requests get 503', async (t) => {
    const server = await startHttpFixture(t, { limits: { pipelined: 3 } });
    const request = `GET /health HTTP/1.1\r\n${HOST}\r\n`;
    const response = await server.raw(request.repeat(500));
    const statuses = parseStatuses(response);
    assert.deepEqual([statuses.at(-1), statuses.length < 10], [503, true]);
    assert.match(response, /too many pending requests on this connection/);
  });

  test('sequential requests on one connection do not count as pipelined', async (t) => {
    const server = await startHttpFixture(t, { limits: { pipelined: 3 } });
    const { socket, closed } = server.connect();
    for (let time = 0; time < 6; time += 1) {
      socket.write(`${GET_A}\r\n`);
      await once(socket, 'data');
    }
    socket.write(CLOSING_REQUEST);
    assert.deepEqual(parseStatuses(await closed), [...Array(6).fill(404), 200]);
  });

  test('a connection above the limit gets 503 until another one is closed', async (t) => {
    const server = await startHttpFixture(t, { limits: { connections: 3 } });
    const connections = [server.connect(), server.connect(), server.connect()];
    for (const { socket } of connections) socket.write(`${GET_A}\r\n`);
    await Promise.all(connections.map(({ socket }) => once(socket, 'data')));
    const { status, headers, json } = await server.request('PUT', '/kv/a', {}, 'refused');
    assert.deepEqual([status, headers['retry-after'], json.outcome], [503, '1', 'no effect']);
    assert.match(server.rejects.join(), /HTTP: too many connections: 3 are allowed;/);
    for (const { socket } of connections) socket.write(CLOSING_REQUEST);
    await Promise.all(connections.map(({ closed }) => closed));
    let response = await server.request('GET', '/kv/a');
    // The server may notice the closed connections later than their clients do.
    while (response.status === 503) response = await server.request('GET', '/kv/a');
    assert.equal(response.status, 404);
  });

  test('watchers get at most half of the connections', async (t) => {
    const server = await startHttpFixture(t, { limits: { connections: 4 } });
    const watch = async () => (await server.open('GET', '/watch')).on('error', () => {}).statusCode;
    assert.deepEqual([await watch(), await watch(), await watch()], [200, 200, 503]);
    await server.assertExchanges(['PUT /kv/a 1', 201]);
  });

  test('a connection that pipelines requests behind a watch stream is closed', async (t) => {
    const server = await startHttpFixture(t);
    const request = `GET /health HTTP/1.1\r\n${HOST}\r\n`;
    await server.raw(`GET /watch HTTP/1.1\r\n${HOST}\r\n`, request.repeat(10_000));
    await server.waitForMetrics(/^paxos_http_connections 1$/m);
    // The closed connection's requests no longer count, so a smaller burst still gets its 503.
    assert.equal(parseStatuses(await server.raw(request.repeat(100))).at(-1), 503);
  });
});

suite('pipelined HTTP requests', () => {
  const putA1 = put('a', '1');
  const putA2 = put('a', '2');
  const putB = put('b', '3');
  const closing = put('a', '1', 'connection: close\r\n');
  const upgrade = put('a', '1', 'connection: upgrade\r\nupgrade: h2c\r\n');
  const local = `GET /kv/a?local HTTP/1.1\r\n${HOST}\r\n`;
  const proxied = `GET http://localhost/kv/a HTTP/1.1\r\n${HOST}\r\n`;
  const noLength = `${PUT_A}content-length: x\r\n\r\n`;
  const unread = `PUT /kv/%ZZ HTTP/1.1\r\n${HOST}${ONE_BYTE_BODY}`;
  const chunks = `${PUT_A}${CHUNKED}\r\n1\r\nx\r\n2;e=1\r\nyz\r\n0\r\nt: u\r\n\r\n`;
  /**
   * For each case: the bytes sent, the expected statuses, and the final value of the only key, `a`.
   */
  const cases: Readonly<Record<string, readonly [string, readonly number[], string]>> = {
    'continue after an error': [`${GET_A}\r\n${putA1}${CLOSING_REQUEST}`, [404, 201, 200], '1'],
    'see the writes of earlier requests': [
      `${putA1}${local}${CLOSING_REQUEST}`,
      [201, 200, 200],
      '1',
    ],
    'can have an absolute URL, as from a proxy': [
      `${putA1}${proxied}${CLOSING_REQUEST}`,
      [201, 200, 200],
      '1',
    ],
    'can have chunks and trailers': [`${chunks}${CLOSING_REQUEST}`, [201, 200], 'xyz'],
    'stop at a malformed request': [`${putA1}${putA2}x\r\n\r\n${putB}`, [201, 200, 400], '2'],
    'stop at an invalid Content-Length': [
      `${putA1}${putA2}${noLength}${putB}`,
      [201, 200, 400],
      '2',
    ],
    'stop at a CONNECT request': [
      `${putA1}${putA2}${CONNECT_REQUEST}${putB}`,
      [201, 200, 405],
      '2',
    ],
    'stop after a request whose body was not read': [`${putA1}${unread}${putB}`, [201, 400], '1'],
    'stop after Connection: close': [`${closing}${putB}`, [201], '1'],
    'stop after an Upgrade request': [`${upgrade}${putB}`, [201], '1'],
    'stop after an HTTP/1.0 request': [
      `${putA1}GET /kv/a HTTP/1.0\r\n\r\n${putB}`,
      [201, 200],
      '1',
    ],
  };
  for (const [description, [sent, statuses, finalValue]] of Object.entries(cases)) {
    test(description, async (t) => {
      const server = await startHttpFixture(t);
      assert.deepEqual(parseStatuses(await server.raw(sent)), statuses);
      await assertStoreContains(server, { a: finalValue });
    });
  }

  test('take effect in the order in which they were sent', async (t) => {
    const server = await startHttpFixture(t);
    const values = Array.from({ length: 20 }, (_, index) => `${index}`);
    const response = await server.raw(
      `${values.map((value) => put('a', value)).join('')}${CLOSING_REQUEST}`,
    );
    assert.deepEqual(parseStatuses(response), [201, ...Array(20).fill(200)]);
    const { json } = await server.request('GET', '/log');
    const updates = json.links.map(({ link }: { link: { update: string } }) => link.update);
    assert.equal(updates.join(), values.map((value) => `set a ${value}`).join());
  });
});

test('requests of several connections are handled in order, after all are read', async (t) => {
  const server = await startHttpFixture(t);
  const countHandled = () => server.events.filter(({ event }) => event === 'receive').length;
  const parsedKeys: string[] = [];
  let handledWhileReading: number | undefined;
  const onParsed = (message: unknown) => {
    parsedKeys.push(`${(message as { request: IncomingMessage }).request.url?.at(-1)}`);
    setImmediate(() => {
      handledWhileReading ??= countHandled();
    });
  };
  const connections = [server.connect(), server.connect()] as const;
  await server.waitForMetrics(/^paxos_http_connections 3$/m);
  const handledBefore = countHandled();
  subscribe('http.server.request.start', onParsed);
  t.after(() => unsubscribe('http.server.request.start', onParsed));
  // A PUT takes more steps than a DELETE, because it has a body.
  connections[0].socket.write(put('a', '1', 'connection: close\r\n'));
  connections[1].socket.write(`DELETE /kv/b HTTP/1.1\r\n${HOST}connection: close\r\n\r\n`);
  await Promise.all(connections.map(({ closed }) => closed));
  const links = server.replica.linksFrom(1, 2) ?? [];
  const appliedKeys = links.flatMap(writesOf).map(({ update }) => update.split(' ')[1]);
  assert.deepEqual(appliedKeys, parsedKeys);
  assert.equal(handledWhileReading, handledBefore);
});

test('the HTTP server supports Expect: 100-continue', async (t) => {
  const server = await startHttpFixture(t);
  const { socket, closed } = server.connect();
  socket.write(`${PUT_A}expect: 100-continue\r\ncontent-length: 2\r\n\r\n`);
  await once(socket, 'data');
  socket.write(`hi${CLOSING_REQUEST}`);
  assert.deepEqual(parseStatuses(await closed), [100, 201, 200]);
  await assertStoreContains(server, { a: 'hi' });
});

test('a client that closes its sending side gets all responses, and then the end', async (t) => {
  const server = await startHttpFixture(t, { uids: ['A', 'B'], limits: { patienceMs: 20 } });
  const { socket, closed } = server.connect();
  socket.end(`${put('a', '1')}${GET_A}\r\n`);
  assert.deepEqual(parseStatuses(await closed), [503, 503]);
});

test('the stream of a watcher ends when the watcher closes its sending side', async (t) => {
  const server = await startHttpFixture(t, { limits: { heartbeatMs: 2 ** 30, idleMs: 2 ** 30 } });
  const watch = `GET /watch HTTP/1.1\r\n${HOST}\r\n`;
  const [early, late] = [server.connect(), server.connect()];
  early.socket.end(put('a', '1') + watch);
  late.socket.write(watch);
  await once(late.socket, 'data');
  late.socket.end();
  assert.deepEqual(parseStatuses(await early.closed), [201, 200]);
  assert.deepEqual(parseStatuses(await late.closed), [200]);
  await server.waitForMetrics(/^paxos_http_watchers 0$/m);
});

test('reports of rejected requests are rate-limited and printable ASCII', async (t) => {
  const server = await startHttpFixture(t);
  await server.request('GET', '/', { host: 'a\u00a0b' });
  const startMs = performance.now();
  await Promise.all(Array.from({ length: 100 }, () => server.raw('\u001b[2J\r\n\r\n')));
  const seconds = Math.ceil((performance.now() - startMs) / 1_000);
  const { length } = server.rejects;
  assert.ok(length >= 10 && length <= 12 * (seconds + 1), `${length} in ${seconds} s`);
  assert.match(server.rejects[0] ?? '', /host/i);
  for (const reason of server.rejects) assert.match(reason, /^[ -~]+$/);
});
