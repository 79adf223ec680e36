/** Tests the requests that a leaderless server refuses. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LeaderlessReplica } from '../../src/epaxos/replicas.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

test('a leaderless server refuses a create-only request, and leaves the lock free', () => {
  const server = new ReplicaHarness(LeaderlessReplica, ['A']);
  server.replica.start();
  const request = { type: 'request', requestId: '00000000000000aa-1-1' } as const;
  const value = 'lock job alice 60000';
  server.replica.receiveFromClient('c', { ...request, value, isCreateOnly: true });
  server.replica.receiveFromClient('c', { ...request, value: 'lock job bob 60000' });
  const [refusal, answer] = server.replies;
  assert.ok(refusal?.type === 'refused' && refusal.isFinal && answer?.type === 'answered');
  assert.match(refusal.why, /isCreateOnly is not supported/);
  assert.equal(answer.answer, 'token 1');
});
