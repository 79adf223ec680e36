/** Tests to whom a master sends its accepts, and what a follower's failure then costs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HeartbeatStoreReplica } from '../../src/store/replicas.ts';
import {
  MAX_LAG_MS,
  RACE_INTERVAL_MS,
  THRIFTY_TIMEOUT_MS,
  ThriftyAccepts,
} from '../../src/store/thrifty-accepts.ts';
import { HarnessCluster } from '../support/harness-cluster.ts';

const start = () => new HarnessCluster(ThriftyAccepts(HeartbeatStoreReplica, 'own'));

/** Makes a write. Returns the recipients of its accepts, and how long its answer took. */
function write(cluster: HarnessCluster, address = 'own', value = 'add n 1') {
  const [sentBefore, repliesBefore] = [cluster.sent.length, cluster.master.replies.length];
  cluster.request(value, address);
  cluster.wait(0);
  let ms = 0;
  for (; cluster.master.replies.length === repliesBefore && ms < 100; ms += 1) cluster.wait(1);
  const accepts = cluster.sent.slice(sentBefore).filter(({ message }) => message.type === 'accept');
  return `${accepts.map(({ to }) => to).join('')} in ${ms} ms`;
}

const lagOf = ({ master, servers }: HarnessCluster, uid: string) =>
  master.replica.instanceNumber - (servers.get(uid)?.replica.instanceNumber ?? 0);

test('ThriftyAccepts asks only the fastest follower, and the other stays close behind', () => {
  const cluster = start();
  const writes = [1, 2, 3].map(() => write(cluster));
  assert.deepEqual(writes, ['BC in 0 ms', 'B in 0 ms', 'B in 0 ms']);
  assert.deepEqual([lagOf(cluster, 'B'), lagOf(cluster, 'C')], [0, 2]);
  cluster.wait(MAX_LAG_MS);
  assert.equal(lagOf(cluster, 'C'), 0);
  cluster.wait(RACE_INTERVAL_MS);
  assert.equal(write(cluster), 'BC in 0 ms');
});

test('ThriftyAccepts loses one short timeout when the fastest follower dies', () => {
  const cluster = start();
  for (const _ of [1, 2]) write(cluster);
  cluster.deaf.add('B');
  const writes = [1, 2, 3].map(() => write(cluster));
  assert.deepEqual(writes, [`BC in ${THRIFTY_TIMEOUT_MS} ms`, 'BC in 0 ms', 'C in 0 ms']);
});

test('ThriftyAccepts asks all followers for a long write, and for one of another client', () => {
  for (const [address, value] of [
    ['own', `set k ${'x'.repeat(2_000)}`],
    ['other', 'add n 1'],
  ]) {
    const cluster = start();
    for (const _ of [1, 2]) write(cluster);
    assert.equal(write(cluster, address, value), 'BC in 0 ms');
    assert.equal(lagOf(cluster, 'C'), 0);
  }
});
