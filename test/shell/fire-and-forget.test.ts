/** Tests that a client which waits for no answer still reports what the kernel tells it. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { longTest } from '../support/extent.ts';
import { NEEDS_ICMP } from '../support/platform.ts';
import { type Cluster, prepareCluster, startProgram } from '../support/processes.ts';

/**
 * Fails the sends with these numbers as Node does after a firewall's EPERM: only in a callback.
 * Also stretches the timeout of the handshake, so that a slow server fails no test.
 */
const refuseSends = (...numbers: number[]) => `
  const { setTimeout } = globalThis;
  globalThis.setTimeout = (callback, ms) => setTimeout(callback, 100 * ms);
  Socket.prototype.send = function (...args) {
    if (![${numbers}].includes(++count)) return send.apply(this, args);
    const error = Object.assign(new Error('send EPERM'), { errno: -${constants.errno.EPERM} });
    if (typeof args.at(-1) === 'function') process.nextTick(args.at(-1), error);
  };`;

/** Blocks the process after the send with this number, as a busy machine may. */
const stallAfterSend = (number: number, ms: number) => `
  const cell = new Int32Array(new SharedArrayBuffer(4));
  Socket.prototype.send = function (...args) {
    if (++count === ${number}) setImmediate(() => Atomics.wait(cell, 0, 0, ${ms}));
    send.apply(this, args);
  };`;

/** Prepares a cluster of one server. Returns it, and the flags that its clients need. */
async function prepare(t: TestContext, hasKey: boolean) {
  const cluster = await prepareCluster(t, { uids: ['A'] });
  const keyFile = join(cluster.directory, 'key');
  writeFileSync(keyFile, 'correct horse battery staple\n', { mode: 0o600 });
  return { cluster, flags: hasKey ? ['--key-file', keyFile] : [] };
}

/** Runs a client for A, after the code in `fault` has replaced the `send` of its sockets. */
function runClient(t: TestContext, cluster: Cluster, fault: string, args: string[], input = '') {
  const preload = join(cluster.directory, 'fault.mjs');
  const source = `import { Socket } from 'node:dgram';
    const { send } = Socket.prototype;
    let count = 0;
    ${fault}`;
  writeFileSync(preload, source);
  const node = [process.execPath, '--import', pathToFileURL(preload).href];
  const allArgs = ['A', ...args, '--cluster', cluster.clusterFile];
  const client = startProgram(t, 'client.ts', allArgs, { node, hasInput: true });
  client.type(input);
  client.endInput();
  return client.end();
}

// With a key, a value takes three sends: two that ask for the handshake, and then the value.
suite('A client without --wait', { concurrency: 4 }, () => {
  for (const [what, hasKey, numbers] of [
    ['its value', false, [1]],
    ['both requests for a handshake', true, [1, 2]],
    ['its value after the handshake', true, [3]],
  ] as const) {
    test(`exits with 1 if the kernel refuses ${what}`, async (t) => {
      const { cluster, flags } = await prepare(t, hasKey);
      await cluster.start(...flags);
      const { code, stderr } = await runClient(t, cluster, refuseSends(...numbers), [
        'x',
        ...flags,
      ]);
      assert.equal(code, 1);
      assert.match(stderr, /^error: cannot send the message to 127\.0\.0\.1:\d+: .*EPERM\)?\n$/);
    });
  }

  test('stops at the piped line that the kernel refuses', async (t) => {
    const { cluster } = await prepare(t, false);
    await cluster.start();
    const { code, stderr } = await runClient(t, cluster, refuseSends(2), [], 'one\ntwo\nthree\n');
    assert.equal(code, 1);
    assert.match(stderr, /^error: line 2: cannot send .*EPERM.*remaining lines were not sent\n$/);
  });

  for (const number of [1, 2]) {
    test(`delivers its value if only request ${number} for a handshake is refused`, async (t) => {
      const { cluster, flags } = await prepare(t, true);
      await cluster.start(...flags);
      const { code, stderr } = await runClient(t, cluster, refuseSends(number), ['x', ...flags]);
      assert.deepEqual([code, stderr], [0, '']);
      await cluster.waitFor('the value', () => cluster.agreesOn('x'));
    });
  }

  test(
    'reports a closed port although it stalls for longer than it waits',
    NEEDS_ICMP,
    async (t) => {
      const { cluster } = await prepare(t, false);
      const { code, stderr } = await runClient(t, cluster, stallAfterSend(1, 200), ['x']);
      assert.equal(code, 1);
      assert.match(stderr, /^error: no server listens/);
    },
  );

  longTest('accepts a handshake that has arrived during a stall', async (t) => {
    const { cluster, flags } = await prepare(t, true);
    await cluster.start(...flags);
    const { code, stderr } = await runClient(t, cluster, stallAfterSend(2, 10_000), [
      'x',
      ...flags,
    ]);
    assert.deepEqual([code, stderr], [0, '']);
  });
});
