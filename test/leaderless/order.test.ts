/** Tests that an EPaxos server keeps its commands in order when a no-op replaces one of them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaderlessReplica } from '../../src/beyond/leaderless/replicas.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

for (const [later, isProposedAgain] of [
  ['set other 2', true],
  ['set k 2', false],
] as const) {
  const result = isProposedAgain ? 'is proposed again' : 'is dropped';
  test(`"set k 1", replaced by a no-op while "${later}" is in flight, ${result}`, () => {
    const server = new ReplicaHarness(LeaderlessReplica, ['A', 'B', 'C']);
    server.replica.start();
    for (const command of ['set k 1', later]) server.replica.submit(command);
    const noOp = { placed: null, after: [], id: 'B-00000000-1' };
    server.replica.receive('B', { type: 'commit', instanceNumber: 1, link: noOp });
    assert.equal(server.replica.waitingCount, isProposedAgain ? 2 : 1);
  });
}
