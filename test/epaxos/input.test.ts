/** Tests EPaxos servers with extreme client requests and implausible peer messages. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { longTest } from '../support/extent.ts';
import { Cluster, forgedPreAccept } from '../support/leaderless-cluster.ts';

longTest('an EPaxos command that exceeds the dependency limit is still executed', () => {
  const keys = Array.from({ length: 500 }, (_, index) => `k${index}`);
  const cluster = new Cluster();
  for (const key of keys) {
    cluster.ask('A', 'request', `set ${key} 1`);
    cluster.run(5);
  }
  cluster.answers.length = 0;
  cluster.ask('B', 'request', `all ${keys.map((key) => `"set ${key} 2"`).join(' ')}`);
  cluster.ask('B', 'request', 'set other 1');
  cluster.run(5_000);
  cluster.ask('C', 'query', 'get k499');
  cluster.run(1_000);
  assert.equal(cluster.answers.length, 3, `${cluster.answers}`);
  assert.equal(cluster.answers[2], '2');
});

test('EPaxos commands that arrive together are batched into few instances', () => {
  const cluster = new Cluster();
  cluster.run(100);
  for (let number = 0; number < 100; number += 1) cluster.ask('A', 'request', `set k${number} 1`);
  cluster.run(1_000);
  assert.equal(cluster.answers.length, 100);
  assert.ok(cluster.chosen.size < 20, `${cluster.chosen.size} instances`);
});

longTest('EPaxos fills instances forged by a peer with no-ops and keeps serving', () => {
  const cluster = new Cluster();
  cluster.run(100);
  cluster.forge('C', 'A', forgedPreAccept([1_500]));
  cluster.ask('A', 'request', 'set a 2');
  cluster.ask('B', 'request', 'set b 2');
  cluster.run(8_000);
  cluster.ask('B', 'query', 'size');
  cluster.run(8_000);
  assert.deepEqual(cluster.answers, ['ok', 'ok', '2']);
});

test('an EPaxos server ignores a dependency on an implausibly high instance', () => {
  const cluster = new Cluster();
  cluster.run(100);
  cluster.forge('C', 'A', forgedPreAccept([9_000_000]));
  assert.match(cluster.ignored.at(-1) ?? '', /too far ahead of this server$/);
  cluster.ask('A', 'request', 'set a 2');
  cluster.run(100);
  assert.deepEqual(cluster.answers, ['ok']);
});

test('an EPaxos server ignores a proposed link that has no dependency list', () => {
  const cluster = new Cluster();
  const proposalValue = { update: 'set a 1', id: 'C-00000000-1' };
  const round = { instanceNumber: 3, proposalId: { number: 1, uid: 'C' }, proposalValue };
  for (const type of ['accept', 'accepted'] as const) {
    cluster.forge('C', 'A', { type, ...round });
    assert.equal(cluster.ignored.at(-1), 'implausible: the value is not an EPaxos command');
  }
});
