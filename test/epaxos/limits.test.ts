/** Tests EPaxos at its limits: the numbers of locks, dependencies and retained instances. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Instances } from '../../src/epaxos/instances.ts';
import { MAX_DEPENDENCIES } from '../../src/epaxos/messages.ts';
import { MAX_LOCKS } from '../../src/store/machine/locks.ts';
import { longTest } from '../support/extent.ts';
import { Cluster } from '../support/leaderless-cluster.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

longTest('one below the lock limit, EPaxos grants only one of two concurrent lock requests', () => {
  const cluster = new Cluster();
  for (let lock = 1; lock < MAX_LOCKS; lock += 1) {
    cluster.ask('A', 'request', `lock l${lock} me 86000000`);
  }
  cluster.run(1_000);
  assert.equal(cluster.answers.length, MAX_LOCKS - 1);
  cluster.answers.length = 0;
  cluster.ask('A', 'request', 'lock x one 86000000');
  cluster.ask('B', 'request', 'lock y two 86000000');
  cluster.run(100);
  const refused = cluster.answers.filter((answer) => !answer.startsWith('token '));
  assert.equal(cluster.answers.length, 2);
  assert.deepEqual(refused, [`${MAX_LOCKS} locks are held already`]);
  assert.equal(cluster.digests.size, 1);
});

test('an EPaxos command over the dependency limit is retried after a barrier command', () => {
  const cluster = new Cluster();
  cluster.run(100);
  cluster.ask('A', 'request', 'set a 1');
  for (const [index, from] of ['A', 'B', 'C'].entries()) {
    if (from === 'A') continue;
    const after = Array.from({ length: MAX_DEPENDENCIES }, (_, round) => 1 + index + 3 * round);
    cluster.forge(from, 'A', { type: 'pre_accepted', instanceNumber: 1, after });
  }
  cluster.run(100);
  assert.deepEqual(cluster.answers, ['ok']);
  // A no-op, the barrier and the command: the retry does not loop.
  assert.deepEqual([...cluster.chosen].sort(), [1, 4, 7]);
});

longTest('an EPaxos server finds its oldest instance among 200,000 retained ones', () => {
  class Retaining extends Instances {
    retain(count: number) {
      for (let number = 5; number < 5 + count; number += 1) this.getOrCreateInstance(number);
    }
  }
  const replica = new ReplicaHarness(Retaining, ['A', 'B', 'C']).replica as Retaining;
  replica.retain(200_000);
  assert.equal(replica.firstKept, 5);
});
