/** Tests the benchmark's own clients against Node's servers. No error may count as a write. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import http2, { type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo, Server } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { LOOPBACK } from '../../../src/io/processes/free-port.ts';
import { longTest } from '../../support/extent.ts';
import { measureClosedLoop } from './closed-loop.ts';
import { EtcdClient } from './etcd.ts';
import { writeToAny } from './failover.ts';
import { HttpClients } from './http-clients.ts';
import { encodeMessage, readField } from './protobuf.ts';

const fromHex = (text: string) => Buffer.from(text.replaceAll(' ', ''), 'hex');

/** Starts a server, and returns a client of it. Both are closed after the test. */
async function connectTo<Client extends { close(): void }>(
  t: TestContext,
  server: Server,
  ClientClass: new (port: number) => Client,
): Promise<Client> {
  await once(server.listen(0, LOOPBACK), 'listening');
  const client = new ClientClass((server.address() as AddressInfo).port);
  t.after(() => {
    client.close();
    server.close();
  });
  return client;
}

type GrpcHandler = (stream: ServerHttp2Stream, request: Buffer, path: unknown) => void;

function fakeEtcd(t: TestContext, handle: GrpcHandler): Promise<EtcdClient> {
  const server = http2.createServer().on('stream', (stream: ServerHttp2Stream, headers) => {
    const chunks: Buffer[] = [];
    stream.on('error', () => {}); // some tests reset the stream
    stream.on('data', (chunk: Buffer) => chunks.push(chunk));
    stream.on('end', () => handle(stream, Buffer.concat(chunks), headers[':path']));
  });
  return connectTo(t, server, EtcdClient);
}

function fakeStore(t: TestContext, handle: RequestListener): Promise<HttpClients> {
  return connectTo(t, createServer(handle), HttpClients);
}

/** Sends a gRPC response. The client does not read the length in the five bytes of its prefix. */
function respond(stream: ServerHttp2Stream, status: string, message = Buffer.alloc(0)): void {
  stream.respond({ ':status': 200 }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': status }));
  stream.end(Buffer.concat([Buffer.alloc(5), message]));
}

test('encodeMessage numbers its fields, and gives their lengths in bytes as varints', () => {
  assert.deepEqual(encodeMessage('k', 'é'), fromHex('0a 01 6b  12 02 c3a9'));
  assert.deepEqual(encodeMessage('x'.repeat(300)).subarray(0, 4), fromHex('0a ac02 78'));
});

test('readField skips other fields, and returns no bytes for an absent one', () => {
  const message = fromHex('08 ffffffffffffffffff01  12 02 1807  18 ac02');
  assert.deepEqual(readField(message, 2), fromHex('1807'));
  assert.deepEqual(readField(message, 3), fromHex('ac02'));
  assert.deepEqual(readField(message, 4), fromHex(''));
});

longTest('EtcdClient encodes a put, and reads responses beyond its first window', async (t) => {
  const calls: unknown[] = [];
  const response = Buffer.alloc(60_000, 'r');
  const etcd = await fakeEtcd(t, (stream, request, path) => {
    calls.push([path, request]);
    respond(stream, '0', response);
  });
  const responses = await Promise.all(Array.from({ length: 20 }, () => etcd.put('k', 'v')));
  assert.deepEqual(responses, Array(20).fill(response));
  const call = ['/etcdserverpb.KV/Put', fromHex('00 00000006  0a 01 6b  12 01 76')];
  assert.deepEqual(calls, Array(20).fill(call));
});

test('EtcdClient rejects every outcome except grpc-status 0, and then still works', async (t) => {
  const answerAtOnce = (headers: object) => (stream: ServerHttp2Stream) =>
    stream.respond({ ...headers }, { endStream: true });
  let handle: GrpcHandler;
  const etcd = await fakeEtcd(t, (...call) => handle(...call));
  const failures: [GrpcHandler, RegExp][] = [
    [(stream) => respond(stream, '14'), /Put failed: grpc-status is 14$/],
    [answerAtOnce({ 'grpc-status': '8' }), /grpc-status is 8$/],
    [answerAtOnce({ ':status': 200 }), /grpc-status is missing$/],
    [(stream) => stream.end('no trailers'), /grpc-status is missing$/],
    [(stream) => stream.close(http2.constants.NGHTTP2_INTERNAL_ERROR), /reset the stream$/],
    [(stream) => stream.session?.destroy(), /Put failed/],
  ];
  for (const [fail, message] of failures) {
    handle = fail;
    await assert.rejects(
      measureClosedLoop(
        1,
        (sent) => sent < 1,
        () => etcd.put('k', 'v'),
      ),
      message,
    );
    handle = (stream) => respond(stream, '0');
    await etcd.put('k', 'v');
  }
});

test('EtcdClient finds the leader by comparing the two ids of a status', async (t) => {
  const leaderFields = ['20 ac02', '20 ac03', ''];
  const etcd = await fakeEtcd(t, (stream) => {
    respond(stream, '0', fromHex(`0a 05 0801 10ac02 ${leaderFields.shift()}`));
  });
  for (const expected of [true, false, false]) assert.equal(await etcd.isLeader(), expected);
});

test('HttpClients reuse a connection, wait for the whole body, and reject errors', async (t) => {
  const sockets = new Set();
  const http = await fakeStore(t, async (request, response) => {
    sockets.add(request.socket);
    if (request.url === '/closed') return request.socket.destroy();
    response.statusCode = Number(request.url?.slice(1));
    return response.end(await buffer(request));
  });
  for (const body of ['x'.repeat(100_000), '']) {
    assert.equal(await http.ask({ method: 'PUT', path: '/200', body }), body);
  }
  await assert.rejects(http.ask({ method: 'PUT', path: '/503', body: 'busy' }), /503 .* busy$/);
  await assert.rejects(http.ask({ method: 'GET', path: '/closed' }), /an HTTP request failed/);
  assert.ok(sockets.size < 4, 'each request had a connection of its own');
});

test('writeToAny ignores attempts that fail or hang, and ends at a confirmation', async () => {
  const outcomes = [() => Promise.reject(new Error('no leader')), () => new Promise(() => {})];
  let confirmations = 0;
  const put = () => outcomes.shift()?.() ?? Promise.resolve(confirmations++);
  await writeToAny([{ put }]);
  assert.equal(confirmations, 1);
});
