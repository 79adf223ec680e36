/** Unit tests for the acceptor, proposer and learner. `stories/` covers the remaining behaviour. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  type AcceptedMessage,
  Acceptor,
  Learner,
  type PromiseMessage,
  type ProposalId,
  Proposer,
  quorumOf,
  type Uid,
} from '../../src/composable-paxos.ts';

const id = (number: number, uid: Uid): ProposalId => ({ number, uid });
const prepare = (proposalId: ProposalId) => ({ type: 'prepare', proposalId }) as const;
const accept = (proposalId: ProposalId, proposalValue: string) => {
  return { type: 'accept', proposalId, proposalValue } as const;
};
const accepted = (proposalId: ProposalId, proposalValue: string): AcceptedMessage<string> => {
  return { type: 'accepted', proposalId, proposalValue };
};
const nack = (proposalId: ProposalId, promisedProposalId: ProposalId) => {
  return { type: 'nack', proposalId, promisedProposalId } as const;
};
const promise = (
  proposalId: ProposalId,
  lastAcceptedId: ProposalId | null = null,
  lastAcceptedValue: string | null = null,
): PromiseMessage<string> => {
  return { type: 'promise', proposalId, lastAcceptedId, lastAcceptedValue };
};

test('a quorum is more than half of the servers', () => {
  const quorums = [1, 2, 3, 4, 5, 6, 7, 8, 9].map(quorumOf);
  assert.deepEqual(quorums, [1, 2, 2, 3, 3, 4, 4, 5, 5]);
});

test('acceptor: a duplicate message gets the same answer, and needs no save', () => {
  const acceptor = new Acceptor<string>();
  const promised = acceptor.receivePrepare(prepare(id(2, 'A')));
  const afterPrepare = acceptor.state;
  assert.deepEqual(acceptor.receivePrepare(prepare(id(2, 'A'))), promised);
  assert.equal(acceptor.state, afterPrepare);

  const answer = acceptor.receiveAccept(accept(id(2, 'A'), 'x'));
  const afterAccept = acceptor.state;
  assert.deepEqual(acceptor.receiveAccept(accept(id(2, 'A'), 'x')), answer);
  assert.equal(acceptor.state, afterAccept);
});

/** Returns A's proposer in a cluster of three, after it has prepared its first round, 2.A. */
function preparedProposer(): Proposer<string> {
  const proposer = new Proposer<string>('A', 2, null);
  assert.deepEqual(proposer.prepare(), prepare(id(2, 'A')));
  return proposer;
}

test('proposer: the next proposal number is higher than every number seen', () => {
  const proposer = new Proposer('A', 2, null);
  proposer.observe(id(6, 'B'));
  proposer.observe(id(4, 'C'));
  assert.deepEqual(proposer.prepare(), prepare(id(7, 'A')));
  proposer.receiveNack(nack(id(7, 'A'), id(9, 'C')));
  assert.deepEqual(proposer.prepare(), prepare(id(10, 'A')));
  proposer.receiveNack(nack(id(2, 'A'), id(20, 'C')));
  assert.deepEqual(proposer.prepare(), prepare(id(21, 'A')));
  assert.deepEqual(proposer.prepare(), prepare(id(22, 'A')));
});

test('proposer: promises of another round do not count', () => {
  const proposer = preparedProposer();
  proposer.receivePromise('A', promise(id(2, 'A')));
  proposer.prepare();
  const { state } = proposer;
  for (const other of [id(2, 'A'), id(3, 'B'), id(4, 'A')]) {
    assert.equal(proposer.receivePromise('B', promise(other, id(1, 'C'), 'old')), false);
  }
  assert.equal(proposer.state, state);
  assert.equal(proposer.receivePromise('A', promise(id(3, 'A'))), false);
  assert.equal(proposer.receivePromise('C', promise(id(3, 'A'))), true);
});

test('proposer: a value in a promise is ignored if its accepted id is missing', () => {
  const proposer = preparedProposer();
  for (const from of ['A', 'B']) {
    proposer.receivePromise(from, { ...promise(id(2, 'A')), lastAcceptedValue: 'of nobody' });
  }
  assert.deepEqual(proposer.accept('mine'), accept(id(2, 'A'), 'mine'));
});

test('proposer: the value in a late promise is adopted if none is proposed yet', () => {
  const proposer = preparedProposer();
  proposer.receivePromise('A', promise(id(2, 'A')));
  assert.equal(proposer.receivePromise('B', promise(id(2, 'A'))), true);
  assert.equal(proposer.accept(null), null);
  assert.equal(proposer.receivePromise('B', promise(id(2, 'A'), id(1, 'C'), 'old')), false);
  assert.equal(proposer.receivePromise('D', promise(id(2, 'A'))), false);
  assert.equal(proposer.receivePromise('C', promise(id(2, 'A'), id(1, 'C'), 'late')), true);
  assert.deepEqual(proposer.accept('mine'), accept(id(2, 'A'), 'late'));
});

test('proposer: proposing throws without a quorum of promises, or twice in a round', () => {
  const proposer = preparedProposer();
  assert.throws(() => new Proposer('A', 2, null).accept('x'), /without a quorum/);
  assert.throws(() => proposer.accept('x'), /without a quorum/);
  proposer.receivePromise('A', promise(id(2, 'A')));
  assert.throws(() => proposer.accept('x'), /without a quorum/);
  proposer.receivePromise('B', promise(id(2, 'A')));
  assert.deepEqual(proposer.accept('x'), accept(id(2, 'A'), 'x'));
  assert.throws(() => proposer.accept('y'), /twice/);
  assert.throws(() => proposer.accept('x'), /twice/);
});

test('learner: a value is chosen once a quorum has accepted it, and this is reported once', () => {
  const learner = new Learner<string>(2);
  assert.equal(learner.receiveAccepted('A', accepted(id(2, 'A'), 'x')), false);
  assert.equal(learner.state.chosen, null);
  assert.equal(learner.receiveAccepted('C', accepted(id(2, 'A'), 'x')), true);
  assert.deepEqual(learner.state.chosen, accepted(id(2, 'A'), 'x'));
  assert.equal(learner.receiveAccepted('B', accepted(id(2, 'A'), 'x')), false);
  assert.equal(learner.receiveAccepted('B', accepted(id(3, 'B'), 'x')), false);
});
