/** Tests that a client which waits for no answer still reports what the kernel tells it. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { longTest } from '../../support/extent.ts';
import { type Cluster, prepareCluster, startProgram } from '../../support/processes.ts';

/**
 * Fails the send with this number as Node does after a firewall's EPERM: only in a callback.
 * Also stretches the timeout of the handshake, so that a slow server fails no test.
 */
const refuseSend = (number: number) => `
  const { setTimeout } = globalThis;
  globalThis.setTimeout = (callback, ms) => setTimeout(callback, 100 * ms);
  Socket.prototype.send = function (...args) {
    if (++count !== ${number}) return send.apply(this, args);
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
function runClient(t: TestContext, cluster: Cluster, fault: string, args: string[]) {
  const preload = join(cluster.directory, 'fault.mjs');
  const source = `import { Socket } from 'node:dgram';
    const { send } = Socket.prototype;
    let count = 0;
    ${fault}`;
  writeFileSync(preload, source);
  const node = [process.execPath, '--import', pathToFileURL(preload).href];
  const allArgs = ['A', 'x', '--no-wait', ...args, '--cluster', cluster.clusterFile];
  return startProgram(t, 'client.ts', allArgs, { node }).end();
}

// With a key, a value takes two sends: one that opens the session, and then the value.
suite('A client with --no-wait', { concurrency: 4 }, () => {
  for (const [what, hasKey, number] of [
    ['its value', false, 1],
    ['its request for a handshake', true, 1],
    ['its value after the handshake', true, 2],
  ] as const) {
    test(`exits with 1 if the kernel refuses ${what}`, async (t) => {
      const { cluster, flags } = await prepare(t, hasKey);
      await cluster.start(...flags);
      const { code, stderr } = await runClient(t, cluster, refuseSend(number), flags);
      assert.equal(code, 1);
      assert.match(stderr, /^error: cannot send the message to 127\.0\.0\.1:\d+: .*EPERM\)?\n$/);
    });
  }

  for (const hasKey of [false, true]) {
    test(`delivers its value in silence ${hasKey ? 'with' : 'without'} a key`, async (t) => {
      const { cluster, flags } = await prepare(t, hasKey);
      await cluster.start(...flags);
      const { code, stdout, stderr } = await runClient(t, cluster, refuseSend(0), flags);
      assert.deepEqual([code, stdout, stderr], [0, '', '']);
      await cluster.waitFor('the value', () => cluster.agreesOn('x'));
    });
  }

  longTest('accepts a handshake that has arrived during a stall', async (t) => {
    const { cluster, flags } = await prepare(t, true);
    await cluster.start(...flags);
    const { code, stderr } = await runClient(t, cluster, stallAfterSend(1, 10_000), flags);
    assert.deepEqual([code, stderr], [0, '']);
  });
});
