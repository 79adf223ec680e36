/** Tests which servers `/health` counts, and which sessions the pool keeps. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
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
  assert.equal(pool.requestsInFlight, 0); // it counts every kept session that is not idle
});
