/** Tests how `MemberChanges` measures the lag of a new voter, and what it does at a catch-up. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PROGRESS_POLL_INTERVAL_MS } from '../../../src/beyond/store/members.ts';
import { MembersReplica } from '../../../src/beyond/store/replicas.ts';
import { parseMembersChange } from '../../../src/learn/simulation/story/grammar.ts';
import { ReplicaHarness } from '../../support/replica-harness.ts';

// A is in instance 2 when it is asked for D's vote. `A 500` means that A then reaches instance 500,
// and `D 2` that D reports instance 2. At `poll`, A repeats its poll.
for (const [condition, change, steps, isProposed] of [
  ['lacks only the links in flight', 'vote D', 'B 2, A 500, D 2', true],
  ['catches up during the poll', 'vote D', 'B 500, A 500, D 2, D 500', true],
  ['lags as much as the server that is asked', 'vote D', 'B 500, D 2', false],
  ['stays as far behind as it was', 'vote D', 'B 500, D 2, A 1000, D 500', false],
  ['lags, and misses the first poll', 'vote D', 'B 2, A 500, poll, D 2', false],
  ['lags, and no other voter is polled', 'vote D, remove B C', 'A 500, D 2', false],
] as const) {
  test(`a new member that ${condition} gets ${isProposed ? 'the' : 'no'} vote`, () => {
    const server = new ReplicaHarness(MembersReplica, ['A', 'B', 'C']);
    const { replica } = server;
    const ask = (requestId: string, text: string) =>
      replica.receiveFromClient('client', {
        type: 'change',
        requestId,
        ...parseMembersChange(text),
      });
    replica.start();
    ask('0123456789abcdef-1-1', 'join D');
    replica['applyChosenLinks']([replica['nextLink']() ?? assert.fail('no join is proposed')]);

    ask('0123456789abcdef-1-2', change);
    for (const [uid = '', instance] of steps.split(', ').map((step) => step.split(' '))) {
      const instanceNumber = Number(instance);
      const { question } = server.lastSent('level_request');
      if (uid === 'poll') server.wait(PROGRESS_POLL_INTERVAL_MS);
      else if (uid === 'A')
        replica.receive('B', { type: 'catchup', instanceNumber, ...replica.chain });
      else replica.receive(uid, { type: 'level', instanceNumber, question });
    }
    assert.equal(replica['nextLink']() !== null, isProposed);
  });
}

test('a catch-up with a copy of the same members does not end a pending change', () => {
  const server = new ReplicaHarness(MembersReplica, ['A', 'B', 'C']);
  const { replica } = server;
  const join = (requestId: string, uid: string) => {
    const change = parseMembersChange(`join ${uid}`);
    replica.receiveFromClient('client', { type: 'change', requestId, ...change });
    return replica['nextLink']() ?? assert.fail('no join is proposed');
  };
  replica.start();
  replica['applyChosenLinks']([join('0123456789abcdef-1-1', 'D')]);
  const link = join('0123456789abcdef-1-2', 'E');
  replica.receive('B', { type: 'catchup', instanceNumber: 9, ...structuredClone(replica.chain) });
  assert.equal(replica.instanceNumber, 9);
  assert.equal(replica['nextLink'](), link);
});
