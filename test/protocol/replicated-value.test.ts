/** Tests edge cases of `ReplicatedValue` that no story or simulator seed covers. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ChainState, EMPTY_CHAIN, type Link } from '../../src/chain.ts';
import type { Uid } from '../../src/composable-paxos.ts';
import { ClientAnswers } from '../../src/layers/clients/answers.ts';
import { Rejoin } from '../../src/layers/lost-disk/rejoin-strategy.ts';
import { ReplicatedValue } from '../../src/replicated-value.ts';
import { BackoffResolution } from '../../src/resolution-strategy.ts';
import { PlainReplica } from '../../src/simulator/world/replicas.ts';
import { CatchUp } from '../../src/sync-strategy.ts';
import { UpdateQueue } from '../../src/update-queue.ts';
import { MAX_NUMBER_LEAP } from '../../src/validation/plausibility.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';
import { SAVE_WITHIN_MS, SILENCE_MS } from '../support/timers.ts';

test('ReplicatedValue.jump throws unless its target is a later instance', () => {
  class Jumping extends PlainReplica {
    jumpTo(instanceNumber: number, chain: ChainState): void {
      this.jump(instanceNumber, chain);
    }
  }
  const { replica } = new ReplicaHarness(Jumping, ['A', 'B', 'C']);
  const jumping = replica as Jumping;
  jumping.start();
  jumping.jumpTo(7, EMPTY_CHAIN);
  assert.throws(() => jumping.jumpTo(7, EMPTY_CHAIN), /already at #7/);
  assert.throws(() => jumping.jumpTo(3, EMPTY_CHAIN), /already at #7/);
  assert.equal(jumping.instanceNumber, 7);
});

test('a server without mixins reports no lease, no master and no waiting values', () => {
  const { replica } = new ReplicaHarness(ReplicatedValue as typeof PlainReplica, ['A', 'B', 'C']);
  replica.start();
  const { hasLeases, master, leaseLeftMs, isMaster, waitingCount, isAllowedToVote } = replica;
  assert.deepEqual(
    { hasLeases, master, leaseLeftMs, isMaster, waiting: waitingCount, votes: isAllowedToVote },
    { hasLeases: false, master: null, leaseLeftMs: 0, isMaster: false, waiting: 0, votes: true },
  );
});

test('an unchanged state is not saved again at shutdown', () => {
  const server = new ReplicaHarness(PlainReplica, ['A']);
  server.replica.start();
  server.replica.stop();
  assert.equal(server.saved, null);

  const firstRun = new ReplicaHarness(PlainReplica, ['A']);
  firstRun.replica.start();
  firstRun.replica.submit('hello');
  firstRun.replica.stop();
  const { saved } = firstRun;
  const secondRun = new ReplicaHarness(PlainReplica, ['A'], saved);
  secondRun.replica.start();
  secondRun.replica.stop();
  assert.equal(secondRun.saved, saved);
});

test('an unchanged state is not saved again after a duplicate prepare', () => {
  const server = new ReplicaHarness(PlainReplica, ['A', 'B', 'C']);
  server.replica.start();
  const proposalId = { number: 2, uid: 'B' };
  server.replica.receive('B', { type: 'prepare', instanceNumber: 1, proposalId });
  const { saved } = server;
  assert.equal(saved?.promisedId, proposalId);
  server.replica.receive('B', { type: 'prepare', instanceNumber: 1, proposalId });
  assert.equal(server.saved, saved);
});

test('a server does not retry a failed save at shutdown', () => {
  const server = new ReplicaHarness(PlainReplica, ['A']);
  server.replica.start();
  server.replica.submit('hello');
  server.isDiskFull = true;
  assert.throws(() => server.wait(SAVE_WITHIN_MS), /no space/);
  server.replica.stop();
});

test('a message that no mixin handles is ignored, and the reason is traced', () => {
  const server = new ReplicaHarness(ReplicatedValue as typeof PlainReplica, ['A', 'B', 'C']);
  server.replica.start();
  const requestId = '0123456789abcdef-1-1';
  server.replica.receiveFromClient('a client', { type: 'read', requestId, isLocal: false });
  server.replica.receive('B', { type: 'sync_request', instanceNumber: 1, digest: '00000000' });
  const reasons = server.decisions.map((decision) => decision.event === 'ignore' && decision.why);
  assert.deepEqual(reasons.slice(1), [
    'this server does not support read requests',
    'no layer here knows sync_request',
  ]);
});

test('a message for another instance is ignored, and the reason is traced', () => {
  const server = new ReplicaHarness(ReplicatedValue as typeof PlainReplica, ['A', 'B', 'C']);
  server.replica.start();
  const proposalId = { number: 2, uid: 'B' };
  const proposalValue = { update: 'x', id: 'B-00000001-1' };
  const accepted = { type: 'accepted', instanceNumber: 1, proposalId, proposalValue } as const;
  server.replica.receive('B', { ...accepted, instanceNumber: 2 });
  for (const from of ['B', 'C', 'A']) server.replica.receive(from, accepted);
  const ignored = server.decisions.filter((decision) => decision.event === 'ignore');
  assert.deepEqual(
    ignored.map(({ why }) => why),
    ['this instance is not open yet', 'this instance is closed'],
  );
});

test('a prepare for a later instance triggers catch-up, even with a huge proposal number', () => {
  const server = new ReplicaHarness(PlainReplica, ['A', 'B', 'C']);
  server.replica.start();
  const proposalId = { number: 2 ** 21, uid: 'B' };
  const before = server.sent.length;
  server.replica.receive('B', { type: 'prepare', instanceNumber: 5, proposalId });
  assert.deepEqual(
    server.sent.slice(before).map(({ type }) => type),
    ['sync_request'],
  );
});

test('a huge proposal number is promised only if it is sent twice in the same instance', () => {
  const server = new ReplicaHarness(PlainReplica, ['A', 'B', 'C']);
  server.replica.start();
  const prepareWith = (number: number) => {
    const { instanceNumber } = server.replica;
    const proposalId = { number, uid: 'B' };
    server.replica.receive('B', { type: 'prepare', instanceNumber, proposalId });
    return server.replica.acceptorState.promisedId?.number;
  };
  const hugeNumber = 2 * MAX_NUMBER_LEAP;
  assert.equal(prepareWith(hugeNumber), undefined);
  server.replica.receive('B', { type: 'catchup', instanceNumber: 2, ...EMPTY_CHAIN });
  assert.equal(prepareWith(hugeNumber), undefined);
  assert.equal(prepareWith(hugeNumber), hugeNumber);
});

/** Returns a base class that records the names of its called hooks in `calledHooks`. */
function recordingBase(calledHooks: Set<string>) {
  return class Base extends ReplicatedValue {
    override submit(value: string): void {
      calledHooks.add('submit');
      super.submit(value);
    }
    protected override pursue(): void {
      calledHooks.add('pursue');
      super.pursue();
    }
    protected override drive(): void {
      calledHooks.add('drive');
      super.drive();
    }
    protected override heard(from: Uid): void {
      calledHooks.add('heard');
      super.heard(from);
    }
    protected override preempted(from: Uid): void {
      calledHooks.add('preempted');
      super.preempted(from);
    }
    protected override rested(): void {
      calledHooks.add('rested');
      super.rested();
    }
    protected override advanced(link: Link | null): void {
      calledHooks.add('advanced');
      super.advanced(link);
    }
    protected override nextLink(): Link | null {
      calledHooks.add('nextLink');
      return super.nextLink();
    }
  };
}

test('every mixin forwards hook calls to the mixins below it', () => {
  const calledHooks = new Set<string>();
  const Base = recordingBase(calledHooks);
  class Composed extends ClientAnswers(Rejoin(UpdateQueue(BackoffResolution(CatchUp(Base))))) {}
  const server = new ReplicaHarness(Composed, ['A', 'B', 'C']);
  const assertCallsHooks = (action: () => void, ...names: string[]) => {
    calledHooks.clear();
    action();
    for (const name of names) assert.ok(calledHooks.has(name), name);
  };
  server.replica.start();
  const round = () => {
    const { instanceNumber, proposalId } = server.lastSent('prepare');
    return { instanceNumber, proposalId };
  };
  const link = { update: 'x', id: 'B-00000001-1' };
  assertCallsHooks(() => server.replica.submit('hello'), 'submit', 'pursue', 'drive');
  assertCallsHooks(() => {
    const promisedProposalId = { number: 9, uid: 'C' };
    server.replica.receive('C', { type: 'nack', ...round(), promisedProposalId });
  }, 'preempted');
  const choose = (id: string) => {
    const { instanceNumber } = server.replica;
    const proposalId = { number: 10, uid: 'B' };
    const fields = { instanceNumber, proposalId, proposalValue: { ...link, id } };
    for (const from of ['B', 'C']) server.replica.receive(from, { type: 'accepted', ...fields });
  };
  assertCallsHooks(() => choose('A-00000000-1'), 'heard', 'advanced', 'pursue', 'nextLink');
  assertCallsHooks(
    () => {
      const proposalId = { number: 2, uid: 'B' };
      server.replica.receive('B', { type: 'prepare', instanceNumber: 2, proposalId });
      server.wait(SILENCE_MS);
      const nothingAccepted = { lastAcceptedId: null, lastAcceptedValue: null };
      server.replica.receive('B', { type: 'promise', ...round(), ...nothingAccepted });
    },
    'heard',
    'drive',
    'nextLink',
    'rested',
  );
});

test('of two prepares for future instances, a server buffers the one it will reach first', () => {
  const server = new ReplicaHarness(PlainReplica, ['A', 'B', 'C']);
  server.replica.start();
  for (const [uid, instanceNumber] of [
    ['B', 2 ** 36],
    ['C', 5],
  ] as const) {
    server.replica.receive(uid, {
      type: 'prepare',
      instanceNumber,
      proposalId: { number: 2, uid },
    });
  }
  server.replica.receive('B', { type: 'catchup', instanceNumber: 5, ...EMPTY_CHAIN });
  assert.equal(server.lastSent('promise').proposalId.uid, 'C');
});
