/** Tests what a store tells of a request id that another command has used. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StoreReplica } from '../../src/store/replicas.ts';
import { describeStoreReply } from '../../src/trace/store-text.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

test('the terminal shows the answer for a retry, but not for another command under its id', () => {
  const server = new ReplicaHarness(StoreReplica, ['A']);
  server.replica.start();
  for (const value of ['set a 1', 'set b 2', 'set a 1']) {
    const requestId = '00000000000000aa-1-1';
    server.replica.receiveFromClient('client', { type: 'request', requestId, value });
    server.wait(100);
  }
  const ok = { before: 'the answer is ', value: 'ok' };
  const reused = { before: 'no effect: another command has used this id' };
  assert.deepEqual(server.replies.map(describeStoreReply), [ok, reused, ok]);
});
