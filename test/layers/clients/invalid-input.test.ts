/** Tests input that only a program with its own I/O can pass, because no datagram can hold it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientSession } from '../../../src/layers/clients/session.ts';
import { MasterReplica, PlainReplica } from '../../../src/simulator/world/replicas.ts';
import { ReplicaHarness } from '../../support/replica-harness.ts';

const LONG_VALUE = 'x'.repeat(40_000);

test('a replica refuses a request that it could not load, for good, and goes on', () => {
  const { replica, replies } = new ReplicaHarness(PlainReplica, ['A']);
  replica.start();
  for (const [requestId, value] of [
    ['0123456789abcdef-1-1', LONG_VALUE],
    ['0123456789ABCDEF-1-1', 'hello'],
    ['0123456789abcdef-1-2', 'hello'],
  ] as const) {
    replica.receiveFromClient('client', { type: 'request', requestId, value });
  }
  const answers = replies.map((reply) => (reply.type === 'refused' ? reply.isFinal : reply.type));
  assert.deepEqual(answers, [true, true, 'chosen']);
});

test('a follower does not hold an invalid value for the master', () => {
  const { replica } = new ReplicaHarness(MasterReplica, ['A', 'B', 'C']);
  replica.start();
  replica.submit(LONG_VALUE);
  assert.equal(replica.waitingCount, 0);
});

test('ClientSession refuses an id with capitals', () => {
  const environment = { after: () => assert.fail(), send: () => assert.fail() };
  const create = () => new ClientSession('0123456789ABCDEF', ['A'], environment);
  assert.throws(create, /invalid session id: expected a string of 16 lowercase hex digits/);
});
