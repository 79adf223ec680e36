/** Unit tests of rejoining after a lost disk: the requests, and which answers count. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { EMPTY_CHAIN } from '../../src/chain.ts';
import { PlainReplica } from '../../src/learn/simulation/replicas.ts';
import type { PeerMessage } from '../../src/messages.ts';
import { lostState } from '../../src/state.ts';
import { OneReplica } from '../support/replica-harness.ts';

const THREE = ['A', 'B', 'C'];

suite('A server that has lost its votes', () => {
  function lost(): OneReplica {
    const one = new OneReplica(PlainReplica, THREE, lostState('A', THREE));
    one.replica.start();
    return one;
  }

  function questionOf(one: OneReplica): string {
    return one.lastSent('rejoin_request').question;
  }

  /** Makes B and C report these open instances. Returns the instance from which A may vote. */
  function answered(one: OneReplica, question: string, b: number, c: number): number | null {
    one.replica.receive('B', { type: 'rejoin_answer', instanceNumber: b, question });
    one.replica.receive('C', { type: 'rejoin_answer', instanceNumber: c, question });
    return one.replica.votesFrom;
  }

  const requests = (sent: readonly PeerMessage[]) =>
    sent.filter(({ type }) => type === 'rejoin_request').length;

  test('asks again every second until enough servers have answered', () => {
    const one = lost();
    assert.equal(requests(one.wait(999)), 0);
    assert.equal(requests(one.wait(1)), 1);
    assert.equal(requests(one.wait(1_000)), 1);
    assert.equal(answered(one, questionOf(one), 4, 3), 6);
    assert.equal(one.saved?.votesFrom, 6);
    assert.equal(requests(one.wait(9_000)), 0);
    assert.equal(answered(one, questionOf(one), 9, 9), 6, 'later answers change nothing');
  });

  test('counts only answers to its own question, and each server once', () => {
    const one = lost();
    assert.equal(answered(one, 'A-00000009-1', 9, 9), null);
    const question = questionOf(one);
    for (const instanceNumber of [3, 4]) {
      one.replica.receive('B', { type: 'rejoin_answer', instanceNumber, question });
    }
    assert.equal(one.replica.votesFrom, null);
    assert.equal(answered(one, question, 4, 2), 6);
  });

  test('rejects an answer that is too far ahead', () => {
    const one = lost();
    assert.equal(answered(one, questionOf(one), 2 ** 48, 2), null);
    assert.equal(answered(one, questionOf(one), 2, 2), 4);
  });

  test('does not answer the rejoin request of another server until it votes again', () => {
    const one = lost();
    const request = {
      type: 'rejoin_request',
      instanceNumber: 1,
      question: 'B-00000001-1',
    } as const;
    one.replica.receive('B', request);
    assert.equal(answered(one, questionOf(one), 1, 1), 3);
    one.replica.receive('B', request); // it knows its safe instance, but has not reached it yet
    assert.ok(!one.sent.some(({ type }) => type === 'rejoin_answer'));
  });

  const news = (one: OneReplica) =>
    one.decisions.flatMap((decision) => (decision.event === 'rejoin' ? [decision.what] : []));

  test('can vote at once if it is already past the safe instance', () => {
    const one = lost();
    one.replica.receive('B', { type: 'catchup', instanceNumber: 9, ...EMPTY_CHAIN });
    assert.equal(answered(one, questionOf(one), 2, 2), 4);
    assert.deepEqual(news(one), ['asking', 'counting', 'waiting', 'voting']);
  });

  test('leaves no timer when it stops, even if its disk is full', () => {
    for (const isDiskFull of [false, true]) {
      const one = lost();
      one.replica.receive('B', { type: 'catchup', instanceNumber: 3, ...EMPTY_CHAIN });
      one.isDiskFull = isDiskFull;
      if (isDiskFull) assert.throws(() => one.replica.stop(), /no space/);
      else one.replica.stop();
      assert.equal(one.timers.size, 0);
    }
  });
});
