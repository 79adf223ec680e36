/** Tests the HTTP server with a certificate. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { suite, test } from 'node:test';
import { connect, type TLSSocket } from 'node:tls';
import { LOOPBACK } from '../../../src/io/processes/free-port.ts';
import { watch } from '../../examples/watch.ts';
import { openCertificate, SHORT_LIVED_TLS, TEST_TLS } from '../../support/certificate.ts';
import { type HttpFixture, startHttpFixture } from '../../support/http-server.ts';

const HOST = 'host: localhost\r\n';
const PUT = `PUT /kv/a HTTP/1.1\r\n${HOST}content-length: 6\r\n\r\nsecret`;
const GET = `GET /kv/a HTTP/1.1\r\n${HOST}\r\n`;

/** Opens a connection, verifies the server's certificate, and sends these requests. */
function send({ port }: HttpFixture, requests: string): TLSSocket {
  const socket = connect({ host: LOOPBACK, port, ca: TEST_TLS.cert });
  socket.write(requests);
  return socket;
}

suite('An HTTPS server', () => {
  test('answers pipelined requests, also after the client has closed its side', async (t) => {
    const server = await startHttpFixture(t, { tls: openCertificate(t).certificate });
    assert.match(server.server.url, /^https:/);
    assert.match(await text(send(server, PUT + GET).end()), /^HTTP\/1.1 201 .* 200 .*secret$/s);
  });

  test('does not answer plain HTTP, and reports why', async (t) => {
    const server = await startHttpFixture(t, { tls: openCertificate(t).certificate });
    assert.doesNotMatch(await server.raw(PUT), /HTTP/);
    assert.match(server.rejects.join(), /TLS handshake failed .*: use https:/);
    assert.match(await text(send(server, GET).end()), /^HTTP\/1.1 404 /);
  });

  test('closes a connection that never begins its handshake', async (t) => {
    const server = await startHttpFixture(t, {
      tls: openCertificate(t).certificate,
      limits: { headersMs: 50 },
    });
    assert.equal(await server.raw(), '');
  });

  test('keeps the limit on headers', async (t) => {
    const server = await startHttpFixture(t, { tls: openCertificate(t).certificate });
    const request = `GET /kv HTTP/1.1\r\n${HOST}x: ${'x'.repeat(9_000)}\r\n\r\n`;
    assert.match(await text(send(server, request)), /^HTTP\/1.1 431 /);
  });

  test('sends the 503 for too many connections over TLS, and survives plain HTTP', async (t) => {
    const server = await startHttpFixture(t, {
      tls: openCertificate(t).certificate,
      limits: { connections: 1 },
    });
    const watcher = send(server, `GET /watch HTTP/1.1\r\n${HOST}\r\n`);
    t.after(() => watcher.destroy());
    await once(watcher, 'data');
    t.mock.timers.enable({ apis: ['setTimeout'] }); // a slow handshake must not run out of time
    assert.doesNotMatch(await server.raw(GET), /HTTP/);
    assert.match(await text(send(server, GET)), /^HTTP\/1.1 503 .*too many connections/s);
    t.mock.timers.reset();
  });

  test('serves a renewed certificate, also in a refusal, and keeps its connections', async (t) => {
    const { certificate, write, reports } = openCertificate(t, SHORT_LIVED_TLS);
    const limits = { lookEveryMs: 10, connections: 2 };
    const server = await startHttpFixture(t, { tls: certificate, limits });
    assert.match(reports.lines.join(), /^warning: .* the certificate expired on/);
    const before = connect({ host: LOOPBACK, port: server.port, rejectUnauthorized: false });
    await once(before, 'secureConnect');
    write(TEST_TLS);
    await once(reports, 'line');
    const after = send(server, PUT);
    t.after(() => after.destroy());
    assert.match(`${await once(after, 'data')}`, /^HTTP\/1.1 201 /);
    t.mock.timers.enable({ apis: ['setTimeout'] }); // a slow handshake must not run out of time
    assert.match(await text(send(server, GET)), /^HTTP\/1.1 503 /);
    t.mock.timers.reset();
    assert.match(await text(before.end(GET)), /secret$/);
  });

  test('makes examples/watch.ts throw if it does not trust the certificate', async (t) => {
    const { server } = await startHttpFixture(t, { tls: openCertificate(t).certificate });
    await assert.rejects(
      watch([server.url.slice(0, -1)], '', '0', () => {}),
      ({ cause }: Error) => /self.signed/.test(`${cause}`),
    );
  });
});
