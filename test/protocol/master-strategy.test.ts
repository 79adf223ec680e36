/** Unit tests of master leases on a single server whose messages and clock the test controls. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EMPTY_CHAIN, type Link } from '../../src/chain.ts';
import { UNTOUCHED } from '../../src/composable-paxos.ts';
import { CLOCK_POLL_MS, HOLDER_WINDOW_MS, LEASE_WINDOW_MS } from '../../src/master-strategy.ts';
import type { Accept, PeerMessage } from '../../src/messages.ts';
import { MasterReplica } from '../../src/simulator/world/replicas.ts';
import type { ServerState } from '../../src/state.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

const UIDS = ['A', 'B', 'C'];
const requestId = '0123456789abcdef-1-1';
const transfer = (to: string) => ({ type: 'transfer', requestId, to }) as const;

/** Makes B accept A's latest proposal, so that it is chosen. */
function acceptAtB(server: ReplicaHarness): void {
  const { instanceNumber, proposalId, proposalValue } = server.lastSent('accept');
  server.replica.receive('B', { type: 'accepted', instanceNumber, proposalId, proposalValue });
}

/** Makes B answer A's latest `prepare` with a promise. */
function promiseAtB(server: ReplicaHarness): void {
  const { instanceNumber, proposalId } = server.lastSent('prepare');
  const nothingAccepted = { lastAcceptedId: null, lastAcceptedValue: null };
  server.replica.receive('B', { type: 'promise', instanceNumber, proposalId, ...nothingAccepted });
}

/** Returns server A just after it became master: in instance 2, unless it has a saved state. */
function startAsMaster(saved: ServerState | null = null): ReplicaHarness {
  const server = new ReplicaHarness(MasterReplica, UIDS, saved);
  server.replica.start();
  server.wait(0);
  promiseAtB(server);
  acceptAtB(server);
  assert.equal(server.replica.isMaster, true);
  return server;
}

/** Returns a restarted server A, which knows that B has a lease but not how old it is. */
function startUnderLeaseOfB(randomValue = 0): ReplicaHarness {
  const lease = { holder: 'B', id: 'B-00000001-1' };
  const state = { uid: 'A', members: UIDS, instanceNumber: 2, votesFrom: 1 };
  const server = new ReplicaHarness(MasterReplica, UIDS, {
    ...state,
    ...EMPTY_CHAIN,
    ...UNTOUCHED,
    lease,
  });
  server.randomValue = randomValue;
  server.replica.start();
  return server;
}

const accepts = (sent: readonly PeerMessage[]) =>
  sent.filter((message): message is Accept => message.type === 'accept');
const proposedLinks = (sent: readonly PeerMessage[]): readonly Link[] =>
  accepts(sent).map(({ proposalValue }) => proposalValue);
const hasPrepare = (sent: readonly PeerMessage[]) => sent.some(({ type }) => type === 'prepare');

test('a master stays master until the exact end of its lease window', () => {
  const server = startAsMaster();
  assert.equal(server.replica.master, 'A');
  server.nowMs += HOLDER_WINDOW_MS - 1;
  assert.equal(server.replica.leaseLeftMs, 1);
  assert.equal(server.replica.isMaster, true);
  server.nowMs += 1;
  assert.equal(server.replica.isMaster, false);
  assert.equal(server.replica.master, null);
  server.nowMs += 1;
  assert.equal(server.replica.leaseLeftMs, 0);
});

test('a restarted master is elected again, even if `random` gives its lease the same id', () => {
  const { chain } = startAsMaster().replica;
  const state = { uid: 'A', members: UIDS, instanceNumber: 2, votesFrom: 1 };
  const server = startAsMaster({ ...state, ...chain, ...UNTOUCHED });
  assert.deepEqual(server.replica.chain.lease, chain.lease);
  assert.equal(server.lastSent('prepare').instanceNumber, 2, 'it asks only once');
});

test('a master that is releasing its lease refuses writes and reads', () => {
  const server = startAsMaster();
  const request = { type: 'request', requestId, value: 'x' } as const;
  server.replica.receiveFromClient('a client', request);
  acceptAtB(server);
  assert.equal(server.replies.at(-1)?.type, 'chosen');
  server.replica.retire(() => {});
  assert.ok(server.replica.leaseLeftMs > 0);
  assert.equal(server.replica.isMaster, false);
  server.replica.receiveFromClient('a client', request);
  server.replica.receiveFromClient('a client', { type: 'read', requestId, isLocal: false });
  assert.deepEqual(
    server.replies.slice(1).map(({ type }) => type),
    ['refused', 'refused'],
  );
});

test('a master that skipped phase 1 falls back to a prepare after a nack', () => {
  const server = startAsMaster();
  server.replica.submit('x');
  const { instanceNumber, proposalId } = server.lastSent('accept');
  assert.deepEqual(proposalId, { number: 1, uid: 'A' });
  const promisedProposalId = { number: 2, uid: 'C' };
  server.replica.receive('C', { type: 'nack', instanceNumber, proposalId, promisedProposalId });
  const sent = server.wait(10);
  assert.deepEqual(accepts(sent), []);
  assert.deepEqual(server.lastSent('prepare').proposalId, { number: 3, uid: 'A' });
});

test('a master whose lease has expired proposes none of its queued values', () => {
  const server = startAsMaster();
  server.replica.submit('x');
  server.replica.submit('y');
  server.nowMs += HOLDER_WINDOW_MS;
  const before = server.sent.length;
  acceptAtB(server);
  assert.equal(server.replica.instanceNumber, 3);
  assert.deepEqual(
    server.sent.slice(before).filter(({ type }) => type === 'prepare' || type === 'accept'),
    [],
  );
});

test('a server asked to become master waits until the current lease has expired', () => {
  const server = startUnderLeaseOfB();
  server.replica.receiveFromClient('a client', transfer('A'));
  assert.equal(hasPrepare(server.wait(LEASE_WINDOW_MS - 1)), false);
  assert.equal(hasPrepare(server.wait(1)), true);
});

test('a single server becomes master at once when asked to, and stays master', () => {
  const server = new ReplicaHarness(MasterReplica, ['A']);
  server.randomValue = 0.9;
  server.replica.start();
  server.replica.receiveFromClient('a client', transfer('A'));
  assert.equal(server.replica.isMaster, true);
  for (let n = 0; n < 10; n += 1) {
    server.wait(3_000);
    assert.equal(server.replica.isMaster, true);
  }
});

/** A replica that releases its lease on any client message, without naming a successor. */
class Resigning extends MasterReplica {
  override receiveFromClient(): void {
    this.resign(() => {});
  }
}

test('a server that gave up its lease takes client writes again once it is re-elected', () => {
  const server = new ReplicaHarness(Resigning, ['A']);
  server.replica.start();
  server.wait(0);
  server.replica.receiveFromClient('a client', transfer('B'));
  assert.equal(server.replica.isMaster, false);
  server.wait(999);
  assert.equal(server.replica.isMaster, false);
  server.wait(1);
  assert.equal(server.replica.isMaster, true);
  server.replica.submit('x');
  assert.equal(server.replica.chain.currentValue, 'x');
});

test('a candidate does not become master if its lease has expired by the time it is chosen', () => {
  const server = new ReplicaHarness(MasterReplica, UIDS);
  server.replica.start();
  server.wait(0);
  promiseAtB(server);
  server.nowMs += HOLDER_WINDOW_MS;
  acceptAtB(server);
  assert.deepEqual([server.replica.isMaster, server.replica.leaseLeftMs], [false, 0]);
  const lease = server.decisions.filter((decision) => decision.event === 'lease').at(-1);
  assert.equal(lease?.what, 'unknown');
});

test('a candidate becomes master if its lease is chosen just before that lease expires', () => {
  const server = new ReplicaHarness(MasterReplica, UIDS);
  server.replica.start();
  server.wait(0);
  promiseAtB(server);
  server.nowMs += HOLDER_WINDOW_MS - 1;
  const before = new Set(server.timers);
  acceptAtB(server);
  assert.equal(server.replica.isMaster, true);
  const newTimersMs = [...server.timers]
    .filter((timer) => !before.has(timer))
    .map(({ atMs }) => atMs);
  assert.equal(
    Math.min(...newTimersMs),
    server.nowMs,
    'the renewal is scheduled for now, not in the past',
  );
});

test('a candidate for master that has only sent a prepare can shut down immediately', () => {
  const server = new ReplicaHarness(MasterReplica, UIDS);
  server.replica.start();
  server.wait(0);
  let isDone = false;
  server.replica.retire(() => {
    isDone = true;
  });
  assert.equal(isDone, true);
});

test('a master stops polling the clock once its lease and any pending renewal have expired', () => {
  const server = startAsMaster();
  const isPollingClock = () =>
    [...server.timers].some(({ atMs }) => atMs <= server.nowMs + CLOCK_POLL_MS);
  server.wait(LEASE_WINDOW_MS / 2);
  assert.equal(isPollingClock(), true);
  server.wait(HOLDER_WINDOW_MS - 1); // the end of the renewal that it has just proposed
  assert.equal(isPollingClock(), true);
  server.wait(100);
  assert.equal(isPollingClock(), false);
});

test('a master that stops leaves no timer, even if its disk is full', () => {
  for (const isDiskFull of [false, true]) {
    const server = startAsMaster();
    server.wait(LEASE_WINDOW_MS / 2);
    acceptAtB(server); // chooses the renewal
    server.isDiskFull = isDiskFull;
    if (isDiskFull) assert.throws(() => server.replica.stop(), /no space/);
    else server.replica.stop();
    assert.equal(server.timers.size, 0);
  }
});

test('a server asked several times to become master requests only one lease', () => {
  const server = new ReplicaHarness(MasterReplica, UIDS);
  server.randomValue = 0.9; // delays its own candidacy until 450 ms
  server.replica.start();
  for (let n = 0; n < 2; n += 1) server.replica.receiveFromClient('a client', transfer('A'));
  server.wait(450);
  const leaseRequests = () =>
    server.decisions.filter((decision) => decision.event === 'lease' && decision.what === 'wanted');
  assert.equal(leaseRequests().length, 1);
  promiseAtB(server);
  server.replica.receiveFromClient('a client', transfer('A'));
  const before = server.sent.length;
  acceptAtB(server);
  assert.equal(server.replica.isMaster, true);
  assert.deepEqual(proposedLinks(server.sent.slice(before)), [], 'no second lease is proposed');
});

test('a master asked for two lease transfers performs only the first', () => {
  const server = startAsMaster();
  // This message shows A that C is up.
  server.replica.receive('C', { ...server.lastSent('accept'), type: 'accepted' });
  server.replica.submit('x'); // A stays master until this is chosen
  server.replica.receiveFromClient('a client', transfer('B'));
  server.replica.receiveFromClient('another one', transfer('C'));
  acceptAtB(server);
  promiseAtB(server);
  acceptAtB(server);
  const replies = server.replies.map((reply) => JSON.stringify(reply));
  const [first, ...others] = replies.filter((reply) => reply.includes('has released its lease'));
  assert.match(first ?? '', /"master":"B"/);
  assert.deepEqual(others, []);
});

test('a master that has begun to shut down does not stand for election again', () => {
  const server = startAsMaster();
  server.wait(LEASE_WINDOW_MS / 2 - 1); // just before it would renew the lease
  server.replica.retire(() => {});
  promiseAtB(server);
  server.wait(1_000);
  acceptAtB(server);
  server.wait(60_000);
  const leaseEvents = server.decisions.filter((decision) => decision.event === 'lease');
  assert.deepEqual(
    leaseEvents.map(({ what, lastsMs }) => [what, lastsMs]),
    [
      ['wanted', 0],
      ['ours', HOLDER_WINDOW_MS],
      ['handing back', 0],
      ['over', 0],
    ],
  );
});

for (const [what, id, master] of [
  ['does not extend a lease that the server knows', 'B-00000001-1', null],
  ['that brings a renewal starts a new window', 'B-00000001-2', 'B'],
] as const) {
  test(`a catch-up ${what}`, () => {
    const server = startUnderLeaseOfB();
    server.wait(LEASE_WINDOW_MS / 2);
    const chain = { ...EMPTY_CHAIN, lease: { holder: 'B', id } };
    server.replica.receive('C', { type: 'catchup', instanceNumber: 9, ...chain });
    server.wait(LEASE_WINDOW_MS - 1);
    assert.equal(server.replica.master, master);
  });
}
