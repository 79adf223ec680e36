/** Unit tests of master leases on a single server whose messages and clock the test controls. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EMPTY_CHAIN, type Link } from '../../src/chain.ts';
import { UNTOUCHED } from '../../src/composable-paxos.ts';
import { MasterReplica } from '../../src/learn/simulation/replicas.ts';
import { HOLDER_WINDOW_MS, LEASE_WINDOW_MS, LOOK_EVERY_MS } from '../../src/master-strategy.ts';
import type { Accept, PeerMessage } from '../../src/messages.ts';
import { OneReplica } from '../support/replica-harness.ts';

const THREE = ['A', 'B', 'C'];
const requestId = '0123456789abcdef-1-1';
const transfer = (to: string) => ({ type: 'transfer', requestId, to }) as const;

/** Makes B accept A's latest proposal, so that it is chosen. */
function agree(one: OneReplica): void {
  const { instanceNumber, proposalId, proposalValue } = one.lastSent('accept');
  one.replica.receive('B', { type: 'accepted', instanceNumber, proposalId, proposalValue });
}

/** Makes B answer A's latest `prepare` with a promise. */
function promise(one: OneReplica): void {
  const { instanceNumber, proposalId } = one.lastSent('prepare');
  const nothing = { lastAcceptedId: null, lastAcceptedValue: null };
  one.replica.receive('B', { type: 'promise', instanceNumber, proposalId, ...nothing });
}

/** Returns server A just after it became master, in instance 2. */
function startAsMaster(): OneReplica {
  const one = new OneReplica(MasterReplica, THREE);
  one.replica.start();
  one.wait(0);
  promise(one);
  agree(one);
  assert.equal(one.replica.isMaster, true);
  return one;
}

/** Returns a restarted server A, which knows that B has a lease but not how old it is. */
function startUnderLeaseOfB(luck = 0): OneReplica {
  const lease = { holder: 'B', id: 'B-00000001-1' };
  const state = { uid: 'A', members: THREE, instanceNumber: 2, votesFrom: 1 };
  const one = new OneReplica(MasterReplica, THREE, {
    ...{ ...state, ...EMPTY_CHAIN, ...UNTOUCHED, lease },
  });
  one.luck = luck;
  one.replica.start();
  return one;
}

const accepts = (sent: readonly PeerMessage[]) =>
  sent.filter((message): message is Accept => message.type === 'accept');
const proposedLinks = (sent: readonly PeerMessage[]): readonly Link[] =>
  accepts(sent).map(({ proposalValue }) => proposalValue);
const hasPrepare = (sent: readonly PeerMessage[]) => sent.some(({ type }) => type === 'prepare');

test('a master stays master until the exact end of its lease window', () => {
  const one = startAsMaster();
  assert.equal(one.replica.master, 'A');
  one.nowMs += HOLDER_WINDOW_MS - 1;
  assert.equal(one.replica.leaseLeftMs, 1);
  assert.equal(one.replica.isMaster, true);
  one.nowMs += 1;
  assert.equal(one.replica.isMaster, false);
  assert.equal(one.replica.master, null);
  one.nowMs += 1;
  assert.equal(one.replica.leaseLeftMs, 0);
});

test('a master that is releasing its lease refuses writes and reads', () => {
  const one = startAsMaster();
  const request = { type: 'request', requestId, value: 'x' } as const;
  one.replica.receiveFromClient('a client', request);
  agree(one);
  assert.equal(one.replies.at(-1)?.type, 'chosen');
  one.replica.retire(() => {});
  assert.ok(one.replica.leaseLeftMs > 0);
  assert.equal(one.replica.isMaster, false);
  one.replica.receiveFromClient('a client', request);
  one.replica.receiveFromClient('a client', { type: 'read', requestId, isLocal: false });
  assert.deepEqual(
    one.replies.slice(1).map(({ type }) => type),
    ['refused', 'refused'],
  );
});

test('a master uses the reserved proposal number at most once per instance', () => {
  const one = startAsMaster();
  one.replica.submit('x');
  const { instanceNumber, proposalId } = one.lastSent('accept');
  assert.deepEqual(proposalId, { number: 1, uid: 'A' });
  const promisedProposalId = { number: 2, uid: 'C' };
  one.replica.receive('C', { type: 'nack', instanceNumber, proposalId, promisedProposalId });
  const sent = one.wait(10);
  assert.deepEqual(accepts(sent), []);
  assert.deepEqual(one.lastSent('prepare').proposalId, { number: 3, uid: 'A' });
});

test('a master whose lease has expired proposes none of its queued values', () => {
  const one = startAsMaster();
  one.replica.submit('x');
  one.replica.submit('y');
  one.nowMs += HOLDER_WINDOW_MS;
  const before = one.sent.length;
  agree(one);
  assert.equal(one.replica.instanceNumber, 3);
  assert.deepEqual(
    one.sent.slice(before).filter(({ type }) => type === 'prepare' || type === 'accept'),
    [],
  );
});

test('a server asked to become master waits until the current lease has expired', () => {
  const one = startUnderLeaseOfB();
  one.replica.receiveFromClient('a client', transfer('A'));
  assert.equal(hasPrepare(one.wait(LEASE_WINDOW_MS - 1)), false);
  assert.equal(hasPrepare(one.wait(1)), true);
});

test('a single server becomes master at once when asked to, and stays master', () => {
  const one = new OneReplica(MasterReplica, ['A']);
  one.luck = 0.9;
  one.replica.start();
  one.replica.receiveFromClient('a client', transfer('A'));
  assert.equal(one.replica.isMaster, true);
  for (let n = 0; n < 10; n += 1) {
    one.wait(3_000);
    assert.equal(one.replica.isMaster, true);
  }
});

/** A replica that releases its lease on any client message, without naming a successor. */
class Resigning extends MasterReplica {
  override receiveFromClient(): void {
    this.resign(() => {});
  }
}

test('a server that gave up its lease accepts values when it is master again', () => {
  const one = new OneReplica(Resigning, ['A']);
  one.replica.start();
  one.wait(0);
  one.replica.receiveFromClient('a client', transfer('B'));
  assert.equal(one.replica.isMaster, false);
  one.wait(999);
  assert.equal(one.replica.isMaster, false);
  one.wait(1);
  assert.equal(one.replica.isMaster, true);
  one.replica.submit('x');
  assert.equal(one.replica.chain.currentValue, 'x');
});

test('a lease that is chosen after its window has passed makes no master', () => {
  const one = new OneReplica(MasterReplica, THREE);
  one.replica.start();
  one.wait(0);
  promise(one);
  one.nowMs += HOLDER_WINDOW_MS;
  agree(one);
  assert.deepEqual([one.replica.isMaster, one.replica.leaseLeftMs], [false, 0]);
  const lease = one.decisions.filter((decision) => decision.event === 'lease').at(-1);
  assert.equal(lease?.what, 'unknown');
});

test('a lease that is chosen just before its window ends makes a master', () => {
  const one = new OneReplica(MasterReplica, THREE);
  one.replica.start();
  one.wait(0);
  promise(one);
  one.nowMs += HOLDER_WINDOW_MS - 1;
  const before = new Set(one.timers);
  agree(one);
  assert.equal(one.replica.isMaster, true);
  const set = [...one.timers].filter((timer) => !before.has(timer)).map(({ atMs }) => atMs);
  assert.equal(Math.min(...set), one.nowMs, 'it asks for the next one now, and not in the past');
});

test('a candidate that has only sent a prepare can retire at once', () => {
  const one = new OneReplica(MasterReplica, THREE);
  one.replica.start();
  one.wait(0);
  let isDone = false;
  one.replica.retire(() => {
    isDone = true;
  });
  assert.equal(isDone, true);
});

test('a master stops polling the clock once none of its leases can be valid', () => {
  const one = startAsMaster();
  const looks = () => [...one.timers].some(({ atMs }) => atMs <= one.nowMs + LOOK_EVERY_MS);
  one.wait(LEASE_WINDOW_MS / 2);
  assert.equal(looks(), true);
  one.wait(HOLDER_WINDOW_MS - 1); // the end of the renewal that it has just proposed
  assert.equal(looks(), true);
  one.wait(100);
  assert.equal(looks(), false);
});

test('a master that stops leaves no timer, even if its disk is full', () => {
  for (const isDiskFull of [false, true]) {
    const one = startAsMaster();
    one.wait(LEASE_WINDOW_MS / 2);
    agree(one); // chooses the renewal
    one.isDiskFull = isDiskFull;
    if (isDiskFull) assert.throws(() => one.replica.stop(), /no space/);
    else one.replica.stop();
    assert.equal(one.timers.size, 0);
  }
});

test('a server asked several times to become master runs only once', () => {
  const one = new OneReplica(MasterReplica, THREE);
  one.luck = 0.9; // delays its own candidacy until 450 ms
  one.replica.start();
  for (let n = 0; n < 2; n += 1) one.replica.receiveFromClient('a client', transfer('A'));
  one.wait(450);
  const wanted = () =>
    one.decisions.filter((decision) => decision.event === 'lease' && decision.what === 'wanted');
  assert.equal(wanted().length, 1);
  promise(one);
  one.replica.receiveFromClient('a client', transfer('A'));
  const before = one.sent.length;
  agree(one);
  assert.equal(one.replica.isMaster, true);
  assert.deepEqual(proposedLinks(one.sent.slice(before)), [], 'it asks for nothing more');
});

test('a master asked for two lease transfers performs only the first', () => {
  const one = startAsMaster();
  one.replica.receive('C', { ...one.lastSent('accept'), type: 'accepted' }); // shows that C is up
  one.replica.submit('x'); // A stays master until this is chosen
  one.replica.receiveFromClient('a client', transfer('B'));
  one.replica.receiveFromClient('another one', transfer('C'));
  agree(one);
  promise(one);
  agree(one);
  const told = one.replies.map((reply) => JSON.stringify(reply));
  const [first, ...others] = told.filter((reply) => reply.includes('the lease is handed back'));
  assert.match(first ?? '', /"master":"B"/);
  assert.deepEqual(others, []);
});

test('a retired master does not run for master again', () => {
  const one = startAsMaster();
  one.wait(LEASE_WINDOW_MS / 2 - 1); // just before it would renew the lease
  one.replica.retire(() => {});
  promise(one);
  one.wait(1_000);
  agree(one);
  one.wait(60_000);
  const news = one.decisions.filter((decision) => decision.event === 'lease');
  assert.deepEqual(
    news.map(({ what, lastsMs }) => [what, lastsMs]),
    [
      ['wanted', 0],
      ['ours', HOLDER_WINDOW_MS],
      ['handing back', 0],
      ['over', 0],
    ],
  );
});
