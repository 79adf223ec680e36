/** Unit tests of rejoining after a lost disk: the requests, and which answers count. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { EMPTY_CHAIN } from '../../../src/chain.ts';
import type { PeerMessage } from '../../../src/messages.ts';
import { PlainReplica } from '../../../src/simulator/world/replicas.ts';
import { stateAfterDiskLoss } from '../../../src/state.ts';
import { ReplicaHarness } from '../../support/replica-harness.ts';
import { evaluateConstant } from '../../support/sources.ts';

const UIDS = ['A', 'B', 'C'];

suite('A server that rejoins after losing its acceptor state', () => {
  function startWithLostState(): ReplicaHarness {
    const server = new ReplicaHarness(PlainReplica, UIDS, stateAfterDiskLoss('A', UIDS));
    server.replica.start();
    return server;
  }

  function nonceOf(server: ReplicaHarness): string {
    return server.lastSent('rejoin_request').question;
  }

  /** Makes B and C report these open instances. Returns the instance from which A may vote. */
  function deliverAnswers(
    server: ReplicaHarness,
    question: string,
    instanceAtB: number,
    instanceAtC: number,
  ): number | null {
    server.replica.receive('B', { type: 'rejoin_answer', instanceNumber: instanceAtB, question });
    server.replica.receive('C', { type: 'rejoin_answer', instanceNumber: instanceAtC, question });
    return server.replica.votesFrom;
  }

  const countRequests = (sent: readonly PeerMessage[]) =>
    sent.filter(({ type }) => type === 'rejoin_request').length;

  test('reports only once that it is stuck when too many peers are also rejoining', () => {
    const server = startWithLostState();
    const question = nonceOf(server);
    for (const peer of ['B', 'B', 'C']) {
      server.replica.receive(peer, { type: 'rejoin_request', instanceNumber: 1, question });
    }
    const reports = server.decisions.filter((decision) => {
      return decision.event === 'rejoin' && decision.what === 'stuck';
    });
    assert.equal(reports.length, 1);
  });

  test('repeats its rejoin request until enough servers have answered', () => {
    const intervalMs = evaluateConstant(
      'src/layers/lost-disk/rejoin-strategy.ts',
      'RETRY_INTERVAL_MS',
    );
    const server = startWithLostState();
    assert.equal(countRequests(server.wait(intervalMs - 1)), 0);
    assert.equal(countRequests(server.wait(1)), 1);
    assert.equal(countRequests(server.wait(intervalMs)), 1);
    assert.equal(deliverAnswers(server, nonceOf(server), 4, 3), 6);
    assert.equal(server.saved?.votesFrom, 6);
    assert.equal(countRequests(server.wait(9_000)), 0);
    assert.equal(deliverAnswers(server, nonceOf(server), 9, 9), 6, 'later answers change nothing');
  });

  test('counts only answers to its own rejoin request, and each server once', () => {
    const server = startWithLostState();
    assert.equal(deliverAnswers(server, 'A-00000009-1', 9, 9), null);
    const question = nonceOf(server);
    for (const instanceNumber of [3, 4]) {
      server.replica.receive('B', { type: 'rejoin_answer', instanceNumber, question });
    }
    assert.equal(server.replica.votesFrom, null);
    assert.equal(deliverAnswers(server, question, 4, 2), 6);
  });

  test('rejects an answer with an implausibly high instance number', () => {
    const server = startWithLostState();
    assert.equal(deliverAnswers(server, nonceOf(server), 2 ** 48, 2), null);
    assert.equal(deliverAnswers(server, nonceOf(server), 2, 2), 4);
  });

  test('does not answer another server’s rejoin request until it may vote again', () => {
    const server = startWithLostState();
    const request = {
      type: 'rejoin_request',
      instanceNumber: 1,
      question: 'B-00000001-1',
    } as const;
    server.replica.receive('B', request);
    assert.equal(deliverAnswers(server, nonceOf(server), 1, 1), 3);
    server.replica.receive('B', request); // it knows its safe instance, but has not reached it yet
    assert.ok(!server.sent.some(({ type }) => type === 'rejoin_answer'));
  });

  const rejoinSteps = (server: ReplicaHarness) =>
    server.decisions.flatMap((decision) => (decision.event === 'rejoin' ? [decision.what] : []));

  test('votes immediately if its chain is past every instance it may have voted in', () => {
    const server = startWithLostState();
    server.replica.receive('B', { type: 'catchup', instanceNumber: 9, ...EMPTY_CHAIN });
    assert.equal(deliverAnswers(server, nonceOf(server), 2, 2), 4);
    assert.deepEqual(rejoinSteps(server), ['asking', 'counting', 'waiting', 'voting']);
  });

  test('cancels all its timers when it stops, even if its disk is full', () => {
    for (const isDiskFull of [false, true]) {
      const server = startWithLostState();
      server.replica.receive('B', { type: 'catchup', instanceNumber: 3, ...EMPTY_CHAIN });
      server.isDiskFull = isDiskFull;
      if (isDiskFull) assert.throws(() => server.replica.stop(), /no space/);
      else server.replica.stop();
      assert.equal(server.timers.size, 0);
    }
  });
});
