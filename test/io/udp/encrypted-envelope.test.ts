/** Tests sealed datagrams (encryption, handshake, replay protection) and shared key loading. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { shellQuote } from '../../../src/io/cli/invocation.ts';
import { isLoopback } from '../../../src/io/cluster.ts';
import { LOOPBACK } from '../../../src/io/processes/free-port.ts';
import {
  createEnvelope,
  EncryptedEnvelope,
  MAX_ENVELOPE_BYTES,
  MAX_PENDING_BODIES,
} from '../../../src/io/udp/encrypted-envelope.ts';
import {
  createSharedKey,
  type Envelope,
  isClientName,
  NO_AUTHENTICATION,
  type OpenedDatagram,
} from '../../../src/io/udp/envelope.ts';
import { loadSharedKey } from '../../../src/io/udp/shared-key.ts';
import { NEEDS_FILE_MODES, NEEDS_SPECIAL_FILES } from '../../support/platform.ts';
import {
  assertPrints,
  client,
  prepareCluster,
  run,
  sendBytes,
  startCluster,
  temporaryDirectory,
} from '../../support/processes.ts';

const KEY_TEXT = 'correct horse battery staple';
const KEY = createSharedKey(Buffer.from(KEY_TEXT));
const OTHER_KEY = createSharedKey(Buffer.from('0123456789abcdef'));
const BODY = Buffer.from('{"hello":1}');
const allowAnySender = () => true;

function bodyOf(opened: OpenedDatagram): string {
  assert.ok('body' in opened, JSON.stringify(opened));
  return Buffer.from(opened.body).toString();
}

function answersOf(opened: OpenedDatagram): readonly Uint8Array[] {
  assert.ok('answers' in opened, JSON.stringify(opened));
  return opened.answers;
}

function answerOf(opened: OpenedDatagram): Uint8Array {
  const [answer, ...others] = answersOf(opened);
  assert.ok(answer !== undefined && others.length === 0);
  return answer;
}

function rejectionOf(opened: OpenedDatagram): string {
  assert.ok('rejected' in opened, JSON.stringify(opened));
  return opened.rejected;
}

/** Returns the envelopes of A and B after they have completed the handshake. */
function afterHandshake(): { a: Envelope; b: Envelope } {
  const a = createEnvelope(KEY, 'A');
  const b = createEnvelope(KEY, 'B');
  assert.equal(bodyOf(deliver(a, b, 'A', 'B')), BODY.toString());
  assert.equal(bodyOf(b.open(a.seal('B', BODY), allowAnySender)), BODY.toString());
  return { a, b };
}

/** Sends a body on first contact: the datagram, the receiver's handshake, then the resend. */
function deliver(from: Envelope, to: Envelope, fromName: string, toName: string): OpenedDatagram {
  const handshake = answerOf(to.open(from.seal(toName, BODY), (name) => name === fromName));
  const resent = answerOf(from.open(handshake, (name) => name === toName));
  return to.open(resent, (name) => name === fromName);
}

suite('A sealed datagram', () => {
  test('does not show its body, before, during or after the handshake', () => {
    const a = createEnvelope(KEY, 'A');
    const b = createEnvelope(KEY, 'B');
    const first = a.seal('B', BODY);
    const resent = answerOf(a.open(answerOf(b.open(first, allowAnySender)), allowAnySender));
    assert.equal(bodyOf(b.open(resent, allowAnySender)), BODY.toString());
    for (const bytes of [first, resent, b.seal('A', BODY)]) {
      assert.equal(Buffer.from(bytes).includes('hello'), false);
    }
  });

  test('never has the key stream of another, whoever sends it, and after a restart', () => {
    // The ciphertext of zeros is the key stream. The slice is well inside the body.
    const zeros = Buffer.alloc(1_000);
    const streams = ['A', 'A', 'B'].flatMap((name) => {
      const envelope = createEnvelope(KEY, name);
      return ['C', 'C', 'D'].map((to) => Buffer.from(envelope.seal(to, zeros)).subarray(500, 532));
    });
    assert.equal(new Set(streams.map((stream) => stream.toString('hex'))).size, streams.length);
  });

  test('needs a one-round-trip handshake only the first time that a peer is contacted', () => {
    const { a, b } = afterHandshake();
    assert.deepEqual(a.open(b.seal('A', BODY), allowAnySender), { from: 'B', body: BODY });
  });

  test('is accepted exactly once, in any order of arrival', () => {
    const { a, b } = afterHandshake();
    const sealed = Array.from({ length: 100 }, (_, n) => a.seal('B', Buffer.from(`${n}`)));
    for (const bytes of sealed.toReversed()) bodyOf(b.open(bytes, allowAnySender));
    for (const bytes of sealed)
      assert.equal(
        rejectionOf(b.open(bytes, allowAnySender)),
        'duplicate, or older than the replay window',
      );
  });

  test('is rejected if it is older than the replay window', () => {
    const { a, b } = afterHandshake();
    const late = a.seal('B', BODY);
    for (let n = 0; n < 300; n += 1) bodyOf(b.open(a.seal('B', BODY), allowAnySender));
    assert.equal(
      rejectionOf(b.open(late, allowAnySender)),
      'duplicate, or older than the replay window',
    );
  });

  test('cannot be replayed after its receiver has restarted', () => {
    const { a, b } = afterHandshake();
    const recorded = a.seal('B', BODY);
    bodyOf(b.open(recorded, allowAnySender));
    const restarted = createEnvelope(KEY, 'B');
    const handshake = answerOf(restarted.open(recorded, allowAnySender));
    // A learns the new session, but does not resend what may already have been accepted.
    assert.deepEqual(answersOf(a.open(handshake, allowAnySender)), []);
    assert.equal(
      rejectionOf(a.open(handshake, allowAnySender)),
      'duplicate, or older than the replay window',
    );
    answersOf(restarted.open(recorded, allowAnySender));
    bodyOf(restarted.open(a.seal('B', BODY), allowAnySender));
  });

  test('cannot be replayed after its sender has restarted', () => {
    const { a, b } = afterHandshake();
    const recorded = a.seal('B', BODY);
    bodyOf(b.open(recorded, allowAnySender));
    const restarted = createEnvelope(KEY, 'A');
    bodyOf(deliver(restarted, b, 'A', 'B'));
    assert.equal(
      rejectionOf(b.open(recorded, allowAnySender)),
      'duplicate, or older than the replay window',
    );
    // The handshake worked both ways, so the restarted server accepts B's datagrams at once.
    bodyOf(restarted.open(b.seal('A', BODY), allowAnySender));
  });

  test('that was delayed while its sender restarted is accepted once', () => {
    const { a, b } = afterHandshake();
    const late = a.seal('B', BODY);
    bodyOf(deliver(createEnvelope(KEY, 'A'), b, 'A', 'B'));
    bodyOf(b.open(late, allowAnySender));
    assert.equal(
      rejectionOf(b.open(late, allowAnySender)),
      'duplicate, or older than the replay window',
    );
  });

  test('sent before the handshake is resent only once, even after two handshake replies', () => {
    const a = createEnvelope(KEY, 'A');
    const b = createEnvelope(KEY, 'B');
    const first = a.seal('B', BODY);
    const handshake = answerOf(b.open(first, allowAnySender));
    const other = answerOf(b.open(first, allowAnySender));
    bodyOf(b.open(answerOf(a.open(handshake, allowAnySender)), allowAnySender));
    assert.deepEqual(answersOf(a.open(other, allowAnySender)), []);
  });

  test('is not resent after the handshake if it was evicted from the full pending queue', () => {
    const a = createEnvelope(KEY, 'A');
    const b = createEnvelope(KEY, 'B');
    const sealed = Array.from({ length: MAX_PENDING_BODIES + 1 }, () => a.seal('B', BODY));
    const handshakes = sealed.map((bytes) => answerOf(b.open(bytes, allowAnySender)));
    const resent = handshakes.map(
      (handshake) => answersOf(a.open(handshake, allowAnySender)).length,
    );
    assert.deepEqual(resent, [0, ...Array.from({ length: MAX_PENDING_BODIES }, () => 1)]);
  });

  test('is rejected if it is altered, truncated, or made with another key', () => {
    const { a, b } = afterHandshake();
    const sealed = a.seal('B', BODY);
    for (const other of [
      createEnvelope(OTHER_KEY, 'A').seal('B', BODY),
      NO_AUTHENTICATION.seal('B', BODY),
    ]) {
      assert.equal(rejectionOf(b.open(other, allowAnySender)), 'it is not sealed with our key');
    }
    for (let index = 0; index < sealed.length; index += 1) {
      const forged = Uint8Array.from(sealed);
      forged[index] = (forged[index] ?? 0) ^ 1;
      assert.equal(rejectionOf(b.open(forged, allowAnySender)), 'it is not sealed with our key');
      const truncated = sealed.subarray(0, index);
      assert.equal(rejectionOf(b.open(truncated, allowAnySender)), 'it is not sealed with our key');
    }
    bodyOf(b.open(sealed, allowAnySender));
  });

  test('cannot be reflected, redirected, or sent from another address', () => {
    const { a, b } = afterHandshake();
    const sealed = a.seal('B', BODY);
    const c = createEnvelope(KEY, 'C');
    for (const other of [a, c]) {
      assert.equal(
        rejectionOf(other.open(sealed, allowAnySender)),
        'it is sealed for another receiver',
      );
    }
    const fromC = (name: string) => name === 'C';
    assert.equal(
      rejectionOf(b.open(sealed, fromC)),
      'its authenticated sender does not match its source address',
    );
    bodyOf(b.open(sealed, allowAnySender)); // the rejected attempts have not consumed it
  });

  test('triggers a new handshake if the server has evicted the session of its client', () => {
    const server = new EncryptedEnvelope(KEY, 'A', 3);
    const clients = [...'123456'].map((digit) => {
      const name = digit.repeat(16);
      return { name, envelope: createEnvelope(KEY, name) };
    });
    const [first, , , fourth, fifth, sixth] = clients;
    assert.ok(first && fourth && fifth && sixth);
    for (const { envelope, name } of clients.slice(0, 3)) {
      bodyOf(deliver(envelope, server, name, 'A'));
    }
    const recorded = first.envelope.seal('A', BODY);
    bodyOf(server.open(recorded, allowAnySender));
    bodyOf(deliver(fourth.envelope, server, fourth.name, 'A'));

    // The server has evicted the first client, so both must repeat the handshake.
    answerOf(first.envelope.open(server.seal(first.name, BODY), allowAnySender));
    const handshake = answerOf(server.open(recorded, allowAnySender));
    assert.deepEqual(answersOf(first.envelope.open(handshake, allowAnySender)), []);
    bodyOf(server.open(first.envelope.seal('A', BODY), allowAnySender));

    // There is room again: two clients handshake concurrently, and neither evicts the other.
    const newcomers = [fifth.envelope, sixth.envelope];
    const handshakes = newcomers.map((envelope) =>
      answerOf(server.open(envelope.seal('A', BODY), allowAnySender)),
    );
    for (const [index, envelope] of newcomers.entries()) {
      const resent = answerOf(envelope.open(handshakes[index] ?? BODY, allowAnySender));
      bodyOf(server.open(resent, allowAnySender));
    }
  });

  test('has at most MAX_ENVELOPE_BYTES of overhead, even with the longest names', () => {
    const sealed = createEnvelope(KEY, '0'.repeat(16)).seal('1'.repeat(16), BODY);
    assert.ok(sealed.length - BODY.length <= MAX_ENVELOPE_BYTES);
  });
});

suite('A shared key', () => {
  test('is read from a file, else from PAXOS_KEY, and is optional', (t) => {
    const file = join(temporaryDirectory(t), 'key');
    assert.equal(loadSharedKey(undefined, {}), null);
    for (const end of ['', '\n', '\r\n']) {
      writeFileSync(file, `${KEY_TEXT}${end}`, { mode: 0o600 });
      assert.ok(loadSharedKey(file, {})?.equals(KEY));
    }
    assert.ok(loadSharedKey(undefined, { PAXOS_KEY: KEY_TEXT })?.equals(KEY));
    assert.ok(loadSharedKey(file, { PAXOS_KEY: 'another one, and long' })?.equals(KEY));
  });

  test('must have at least 16 bytes, and never appears in an error', (t) => {
    const file = join(temporaryDirectory(t), 'key');
    writeFileSync(file, 'too short\n', { mode: 0o600 });
    const isShortKeyError = ({ message }: Error) =>
      /cannot be used: the key has [0-9]+ bytes, but the minimum is 16/.test(message) &&
      !message.includes('short');
    assert.throws(() => loadSharedKey(file, {}), isShortKeyError);
    assert.throws(() => loadSharedKey(undefined, { PAXOS_KEY: 'short' }), isShortKeyError);
    assert.throws(() => loadSharedKey(undefined, { PAXOS_KEY: '' }), isShortKeyError);
    assert.throws(() => loadSharedKey(`${file}.not`, {}), /no such file/);
    assert.equal(JSON.stringify({ KEY }).includes('horse'), false);
  });

  test('must not consist of white space only', (t) => {
    const blank = ' \t\n\u00a0'.repeat(16);
    assert.throws(() => loadSharedKey(keyFile(t, blank), {}), /cannot be used: .* white space: /);
    assert.throws(() => loadSharedKey(undefined, { PAXOS_KEY: blank }), /nothing but white space/);
  });

  test('is not read from a device or a FIFO', NEEDS_SPECIAL_FILES, (t) => {
    const fifo = join(temporaryDirectory(t), 'fifo');
    execFileSync('mkfifo', ['-m', '600', fifo]);
    for (const file of ['/dev/zero', fifo]) {
      assert.throws(
        () => loadSharedKey(file, {}),
        /cannot be used: it is not a regular file$/,
        file,
      );
    }
  });

  test('is not read from a directory or a large file', (t) => {
    const directory = temporaryDirectory(t);
    assert.throws(() => loadSharedKey(directory, {}), /cannot be used: it is not a regular file$/);
    const large = keyFile(t, KEY_TEXT.repeat(1_000));
    assert.throws(() => loadSharedKey(large, {}), /it has 28001 bytes, but the maximum is 4096$/);
  });

  test('is refused unless its file is private or has mode 0440', NEEDS_FILE_MODES, (t) => {
    const file = keyFile(t);
    for (const mode of [0o640, 0o604, 0o620, 0o601, 0o444, 0o460]) {
      chmodSync(file, mode);
      const hasAdvice = ({ message }: Error) =>
        message.endsWith(`\`chmod 600 ${shellQuote(file)}\``);
      assert.throws(() => loadSharedKey(file, {}), hasAdvice, mode.toString(8));
    }
    for (const mode of [0o600, 0o400, 0o440]) {
      chmodSync(file, mode);
      assert.ok(loadSharedKey(file, {})?.equals(KEY));
    }
  });

  test('is required on a non-loopback address, unless --trust-network is given', async (t) => {
    for (const host of ['127.0.0.1', '127.9.9.9', '::1']) assert.ok(isLoopback({ host }));
    // Some systems resolve 127.1 to 127.0.0.1, but only by a lookup, so it does not count.
    const others = ['10.0.0.1', '::', '1::1', '128.0.0.1', '127.1'];
    for (const host of others) assert.ok(!isLoopback({ host }));

    const cluster = await prepareCluster(t, { uids: ['A'] });
    const elsewhere = `192.0.2.1:${cluster.server('A').port}`; // reserved for examples
    writeFileSync(cluster.clusterFile, JSON.stringify({ A: elsewhere }));
    const line = cluster.server('A').commandLine();
    const refused = await run('server.ts', ...line);
    assert.equal(refused.code, 2);
    assert.match(refused.stderr, /^error: .*192\.0\.2\.1:\d+.*--key-file.*--trust-network\n$/);
    const trusting = await run('server.ts', ...line, '--trust-network');
    assert.match(trusting.stderr, /does not belong to this machine/);
    const keyed = await run('server.ts', ...line, '--key-file', keyFile(t));
    assert.match(keyed.stderr, /does not belong to this machine/);
  });

  test('lets servers and a client get values chosen, even after restarts', async (t) => {
    const key = ['--key-file', keyFile(t)];
    const cluster = await startCluster(t, { flags: [...key, '--duplicate', '1'] });
    const restarted = [cluster.server('A'), cluster.server('B')];
    for (const value of ['first', 'second']) {
      assertPrints(await client(cluster, 'A', value, ...key), /^chosen in instance /);
      await cluster.waitFor('agreement', () => cluster.agreesOn(value));
      await Promise.all(restarted.map((server) => server.kill()));
      await Promise.all(restarted.map((server) => server.start()));
    }
    assert.equal(cluster.server('C').program.stdout.includes('horse'), false);
  });

  for (const { how, delayMs, isFromElsewhere } of [
    { how: 'that is slow', delayMs: 500, isFromElsewhere: false },
    { how: 'from another address', delayMs: 0, isFromElsewhere: true },
  ]) {
    test(`lets a client with --no-wait send its value once after a handshake ${how}`, async (t) => {
      const { server, clientFlags } = await openServer(t);
      const responder = isFromElsewhere ? (await openServer(t)).server : server;
      const envelope = createEnvelope(KEY, 'A');
      const bodies: string[] = [];
      const end = new Promise<void>((ended) => {
        server.on('message', (bytes, { port }) => {
          const opened = envelope.open(bytes, isClientName);
          if ('rejected' in opened) return ended();
          if ('body' in opened) return bodies.push(bodyOf(opened));
          for (const answer of answersOf(opened))
            setTimeout(() => responder.send(answer, port), delayMs);
        });
      });
      const { code, stderr } = await run('client.ts', 'A', 'fired', '--no-wait', ...clientFlags);
      assert.deepEqual([code, stderr], [0, '']);
      await sendBytes(server.address().port, 'the end');
      await end;
      assert.equal(bodies.length, 1);
      assert.match(bodies[0] ?? '', /"propose".*"fired"/);
    });
  }

  test('makes a client exit with an error if its handshake gets no answer', async (t) => {
    const { clientFlags } = await openServer(t);
    const { code, stderr } = await run('client.ts', 'A', 'fired', '--no-wait', ...clientFlags);
    assert.equal(code, 1);
    assert.match(
      stderr,
      /^error: server A has not answered .* not delivered; .*same shared key.*UDP/,
    );
  });
});

function keyFile(t: TestContext, text = KEY_TEXT): string {
  const file = join(temporaryDirectory(t), 'key');
  writeFileSync(file, `${text}\n`, { mode: 0o600 });
  return file;
}

/** Opens a silent mock of server A. Returns its socket, and the flags for its clients. */
async function openServer(t: TestContext) {
  const server = createSocket('udp4');
  t.after(() => server.unref());
  server.bind(0, LOOPBACK);
  await once(server, 'listening');
  const clusterFile = join(temporaryDirectory(t), 'cluster.json');
  writeFileSync(clusterFile, JSON.stringify({ A: `${LOOPBACK}:${server.address().port}` }));
  return { server, clientFlags: ['--cluster', clusterFile, '--key-file', keyFile(t)] };
}
