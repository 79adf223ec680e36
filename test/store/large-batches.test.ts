/** Tests when a master's batches may be larger than one value. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unbatchLink } from '../../src/chain.ts';
import { isShortEnough } from '../../src/io/udp/udp-messenger.ts';
import { HeartbeatStoreReplica } from '../../src/store/replicas.ts';
import { HarnessCluster } from '../support/harness-cluster.ts';

const COMMAND = `set k ${'x'.repeat(15_000)}`;
const [SMALL, LARGE] = [2, 11];

function start(isCarried = true) {
  const cluster = new HarnessCluster(HeartbeatStoreReplica);
  cluster.master.environment.messenger.carriesLargeBatches = () => isCarried;
  return cluster;
}

/** Sends a burst of long writes. Returns the number of them in the first batch. */
function burst(cluster: HarnessCluster, command = COMMAND) {
  const [sentBefore, repliesBefore] = [cluster.sent.length, cluster.master.replies.length];
  for (let n = 0; n < 14; n += 1) cluster.request(command);
  cluster.wait(1);
  assert.equal(cluster.master.replies.length - repliesBefore, 14);
  const sizes = cluster.sent.slice(sentBefore).map(({ message }) => {
    return message.type === 'accept' ? unbatchLink(message.proposalValue).length : 0;
  });
  return sizes.find((size) => size > 1);
}

test('a master makes large batches only if its messenger carries them', () => {
  assert.deepEqual([burst(start(true)), burst(start(false))], [LARGE, SMALL]);
});

test('a master that cannot send a large batch makes one as large as a value', () => {
  const cluster = start();
  cluster.master.environment.messenger.canCarry = (link) => isShortEnough(link, 40_000);
  assert.equal(burst(cluster, `set k ${'x'.repeat(10_000)}`), 3);
});

test('batches stay large after an accept had to be sent again', () => {
  const cluster = start();
  const { messenger } = cluster.master.environment;
  const { send } = messenger;
  messenger.send = (to, message) => void (message.type === 'accept' || send(to, message));
  cluster.request('add n 1');
  cluster.wait(0);
  messenger.send = send;
  cluster.wait(1_000);
  assert.equal(burst(cluster), LARGE);
});

test('batches stay small while a peer catches up', () => {
  const cluster = start();
  cluster.deaf.add('C');
  for (let n = 0; n < 20; n += 1) {
    cluster.request('add n 1');
    cluster.wait(0);
  }
  cluster.deaf.clear();
  cluster.wait(200);
  assert.equal(burst(cluster), SMALL);
  cluster.wait(500);
  assert.equal(burst(cluster), LARGE);
});
