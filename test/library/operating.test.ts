/** Tests what a program needs to operate its nodes: the handover and the status. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explainUnconfirmed } from '../../src/library/node-errors.ts';
import { assertFails, COUNTER, PATIENT, prepareNodes, statusOf } from '../support/nodes.ts';

test('handOver makes the named node master, whichever node is asked', async (t) => {
  const [a, b, c] = await (await prepareNodes(t)).startThree(COUNTER);
  for (const [caller, uid, successor] of [
    [a, 'A', a],
    [a, 'B', b],
    [a, 'C', c],
  ] as const) {
    await caller.handOver(uid, PATIENT);
    await statusOf(successor, ({ isMaster }) => isMaster);
  }
  assert.equal(await b.propose(1, PATIENT), 1);
  await assertFails(c.handOver('D', PATIENT), 'REFUSED', /D has no vote/);
  await assertFails(c.handOver('nobody'), 'INVALID_OPTIONS');
  await Promise.all([a.close(), b.close()]);
  await assertFails(c.handOver('A', { timeoutMs: 1 }), 'UNAVAILABLE');
  await assertFails(a.handOver('A'), 'STOPPED');
});

test('a refusal is definite only if the request was sent once', () => {
  const codeOf = (wasResent: boolean) =>
    explainUnconfirmed('it', { outcome: 'refused', lastWord: 'no', wasResent }).code;
  assert.deepEqual([codeOf(false), codeOf(true)], ['REFUSED', 'OUTCOME_UNKNOWN']);
});
