/** Tests that a server with a low file descriptor limit survives a burst of HTTP connections. */
import assert from 'node:assert/strict';
import { connect, type Socket } from 'node:net';
import { test } from 'node:test';
import { LOOPBACK } from '../../../src/io/processes/free-port.ts';
import { freeTcpPort } from '../../support/http-cluster.ts';
import { prepareCluster, startProgram } from '../../support/processes.ts';

const MAX_OPEN_FILES = 128;
const CLIENTS = 200;
const VERSION_AND_HOST = 'HTTP/1.1\r\nhost: localhost\r\n';
const skip = process.platform === 'win32' && 'Windows has no ulimit';

/** Sends a request, and returns the first chunk of the response. Rejects if there is none. */
function sendRequest(socket: Socket, request: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const onClose = () => reject(new Error('the server closed the connection without an answer'));
    if (socket.readableEnded || socket.destroyed) return onClose();
    socket.once('end', onClose).once('close', onClose);
    socket.once('data', (chunk) => {
      socket.off('end', onClose).off('close', onClose);
      resolve(`${chunk}`);
    });
    socket.write(request);
  });
}

test('excess connections get 503, and the server can still save', { skip }, async (t) => {
  const cluster = await prepareCluster(t, { uids: ['A'], flags: ['--store'] });
  const port = await freeTcpPort();
  const node = ['sh', '-c', `ulimit -n ${MAX_OPEN_FILES}; exec "$@"`, 'sh', process.execPath];
  const flags = cluster.server('A').commandLine('--http', `${port}`, '--trace-limit', '1');
  const server = startProgram(t, 'server.ts', flags, { node });
  await server.waitForOutput(/ start /);
  const open = () => {
    // Half-open, so that a refused client holds on to its connection, too.
    const socket = connect({ port, host: LOOPBACK, allowHalfOpen: true }).on('error', () => {});
    t.after(() => socket.destroy());
    return socket;
  };
  const writer = open();
  const put = (value: string) => {
    return sendRequest(
      writer,
      `PUT /kv/a ${VERSION_AND_HOST}content-length: ${value.length}\r\n\r\n${value}`,
    );
  };
  assert.match(await put('first'), /^HTTP\/1\.1 201 /);

  const visit = () => sendRequest(open(), `GET /kv/a?local ${VERSION_AND_HOST}\r\n`);
  const responses = await Promise.all(Array.from({ length: CLIENTS }, visit));
  const refused = responses.filter((response) => !response.startsWith('HTTP/1.1 200 '));
  assert.ok(refused.length > CLIENTS - MAX_OPEN_FILES && refused.length < CLIENTS);
  for (const response of refused) assert.match(response, /^HTTP\/1\.1 503 .*\(ulimit -n\)/s);

  // Enough to compact the journal and to rotate the trace, which both open files.
  for (let count = 0; count < 60; count += 1) {
    assert.match(await put(`${count}`.padEnd(30_000, 'x')), /^HTTP\/1\.1 200 /);
  }
  assert.deepEqual([server.hasEnded, server.stderr], [false, '']);
});
