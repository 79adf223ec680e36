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
