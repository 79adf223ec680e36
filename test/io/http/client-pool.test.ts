/** Tests which servers `/health` counts, and which sessions the pool keeps. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { ClientPool } from '../../../src/io/http/client-pool.ts';
import type { Reply } from '../../../src/messages.ts';

const UIDS = ['A', 'B', 'C'];
const HEALTHY = { heardMs: { A: 0 } };

for (const [condition, fields, isCounted] of [
  ['has just heard from this server', {}, true],
  ['has no vote', { rejoin: { votesFrom: null, isStuck: false } }, false],
  ['has never accepted a message of this server', { heardMs: { A: null } }, false],
  ['no longer gets the messages of this server', { heardMs: { A: 3_600_000 } }, false],
  ['does not list this server', { heardMs: {} }, false],
] as const) {
  test(`pingQuorum ${isCounted ? 'counts' : 'omits'} a peer that ${condition}`, async () => {
    const pool = new ClientPool(
      () => UIDS,
      () => 'A',
      () => null,
      (to, message) => {
        if (to === 'C') return; // it is down
        const ownFields = to === 'B' ? fields : {};
        const report = { ...message, type: 'status_report', ...HEALTHY, ...ownFields };
        pool.receive(to, report as unknown as Reply);
      },
    );
    let polls = 0;
    pool.ownServer = { uid: 'A', pollPeers: () => void polls++, waitsFor: () => [] };
    assert.deepEqual([...(await pool.pingQuorum(250))], isCounted ? ['A', 'B'] : ['A']);
    assert.ok(polls > 0);
  });
}

test('ping at a waiting server counts the peers that answer and have vouched for it', async () => {
  const pool = new ClientPool(
    () => [...UIDS, 'D'],
    () => 'A',
    () => null,
    (to, message) => {
      const report = { ...message, type: 'status_report', heardMs: { A: null }, waitsFor: ['D'] };
      if (to !== 'D') pool.receive(to, report as unknown as Reply);
    },
  );
  pool.ownServer = { uid: 'A', pollPeers: () => {}, waitsFor: () => ['C'] };
  assert.deepEqual([...(await pool.ping(4, 50))], ['A', 'B']);
});

test('a pool neither keeps nor reuses a session whose write a full store has refused', async () => {
  const refusal = { type: 'refused', why: 'full', master: null, isFinal: false, isFull: true };
  const pool = new ClientPool(
    () => UIDS,
    () => 'A',
    () => 1,
    (to, message) => queueMicrotask(() => pool.receive(to, { ...message, ...refusal } as Reply)),
  );
  const write = () =>
    pool.sendRequest({ type: 'request', value: 'set a 1' }, { timeoutMs: 60_000 });
  const clients = [await write(), await write()].map(({ requestId }) => requestId?.split('-')[0]);
  assert.notEqual(clients[0], clients[1]);
  assert.equal(pool.requestsInFlight, 0);
});

test('a group counts as its writes, and needs one more entry of the client table', async () => {
  const voters = Array(1_999).fill('A'); // each voter's share is 5 entries
  const sent: unknown[] = [];
  const pool = new ClientPool(
    () => voters,
    () => 'A',
    () => 1,
    (_, message) => sent.push(message),
  );
  const send = (size: number) =>
    pool.sendRequest({ type: 'request', value: 'x' }, { timeoutMs: 60_000, size });
  const calls = [send(4), send(2)];
  await setImmediate();
  const [sentCount, inFlight] = [sent.length, pool.requestsInFlight];
  pool.giveUp();
  await Promise.all(calls);
  assert.deepEqual([sentCount, inFlight], [1, 4]);
});

test('a stopped pool does not send a group that was still being collected', async () => {
  const pool = new ClientPool(
    () => UIDS,
    () => 'A',
    () => 1,
    () => assert.fail(),
  );
  const call = pool.groups.add({ type: 'request', value: 'set a 1' }, { timeoutMs: 60_000 });
  pool.stop();
  assert.equal((await call).outcome, 'not asked');
});
