/** Tests how `MemberChanges` measures the lag of a new voter, and what it does at a catch-up. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseMembersChange } from '../../../src/simulator/stories/grammar.ts';
import { PROGRESS_POLL_INTERVAL_MS } from '../../../src/store/members/members.ts';
import { MembersReplica } from '../../../src/store/replicas.ts';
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

/** Starts A, which chooses D's join. `catchUp` takes A further, with a copy of the same members. */
function startAfterJoin() {
  const server = new ReplicaHarness(MembersReplica, ['A', 'B', 'C']);
  const { replica } = server;
  const ask = (requestId: string, text: string) => {
    replica.receiveFromClient('client', { type: 'change', requestId, ...parseMembersChange(text) });
    return replica['nextLink']() ?? assert.fail(`nothing is proposed for "${text}"`);
  };
  const catchUp = () => {
    replica.receive('B', { type: 'catchup', instanceNumber: 9, ...structuredClone(replica.chain) });
    assert.equal(replica.instanceNumber, 9);
  };
  replica.start();
  replica['applyChosenLinks']([ask('0123456789abcdef-1-1', 'join D')]);
  return { server, ask, catchUp };
}

test('a catch-up with a copy of the same members does not end a pending change', () => {
  const { server, ask, catchUp } = startAfterJoin();
  const link = ask('0123456789abcdef-1-2', 'join E');
  catchUp();
  assert.equal(server.replica['nextLink'](), link);
});

test('a catch-up with a copy of the same members confirms a chosen change at once', () => {
  const { server, catchUp } = startAfterJoin();
  catchUp();
  assert.equal(server.replies.at(-1)?.type, 'changed');
});

test('a catch-up with a copy of the same members keeps an answer that awaits a read', () => {
  const { server, ask, catchUp } = startAfterJoin();
  const read = ask('0123456789abcdef-2-2', 'remove X');
  catchUp();
  server.replica['applyChosenLinks']([read]);
  assert.match(JSON.stringify(server.replies.at(-1)), /"refused".*there is no member X/);
});

test('a member whose release is too old gets no vote, even by force', () => {
  const { server } = startAfterJoin();
  const { replica } = server;
  server.environment.messenger.olderThan = () => ['D'];
  const change = { ...parseMembersChange('vote D'), isForced: true };
  replica.receiveFromClient('client', {
    type: 'change',
    requestId: '0123456789abcdef-2-2',
    ...change,
  });
  for (const uid of 'BC') {
    const { question } = server.lastSent('level_request');
    replica.receive(uid, { type: 'level', instanceNumber: 2, question });
  }
  server.wait(1_500);
  replica['applyChosenLinks']([replica['nextLink']() ?? assert.fail('no read is proposed')]);
  assert.match(
    JSON.stringify(server.replies.at(-1)),
    /"refused".*D runs a release that is too old/,
  );
});
