/** Tests the command `floor` in a leaderless cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rescueLeaderlessKeys } from '../../src/epaxos/rescue.ts';
import { Cluster } from '../support/leaderless-cluster.ts';

test('leaderless servers agree on the versions of writes that race with a floor', () => {
  for (let delayMs = 0; delayMs < 5; delayMs += 1) {
    const cluster = new Cluster();
    for (const line of ['set a 1', 'floor 1000', 'set a 2']) cluster.ask('A', 'request', line);
    cluster.run(delayMs);
    cluster.ask('B', 'request', 'set b 1');
    cluster.ask('C', 'request', 'lock other carol 60000');
    cluster.run(1_000);
    cluster.ask('C', 'request', 'lock job bob 60000');
    cluster.run(1_000);
    const token = Number(cluster.answers.at(-1)?.replace('token ', ''));
    assert.ok(token > 1_000, cluster.answers.join());
    assert.equal(cluster.digests.size, 1);
    const states = cluster.uids.map((uid) => cluster.world.machine(uid).disk.synced);
    assert.equal(rescueLeaderlessKeys(states).highestNumber, token);
  }
});

test('a write that reaches a leaderless server after a floor gets a version above it', () => {
  const cluster = new Cluster();
  const { network } = cluster.world;
  // A write that overtakes the floor at a peer forms a cycle with it.
  network.conditions = { ...network.conditions, maxDelayMs: 30 };
  for (let floor = 1_000; floor <= 10_000; floor += 1_000) {
    for (const line of [`floor ${floor}`, 'set a 1']) cluster.ask('A', 'request', line);
    cluster.run(500);
    cluster.ask('B', 'query', 'entry a');
    cluster.run(200);
    assert.ok(Number.parseInt(cluster.answers.at(-1) ?? '', 10) >= floor, cluster.answers.join());
  }
});
