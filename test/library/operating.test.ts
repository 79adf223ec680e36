/** Tests what a program needs to operate its nodes: the handover and the status. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explainUnconfirmed } from '../../src/library/node-errors.ts';
import { assertFails, COUNTER, PATIENT, prepareNodes, statusOf } from '../support/nodes.ts';

test('handOver at any node makes the named node master, with a higher masterSince', async (t) => {
  const [a, b, c] = await (await prepareNodes(t)).startThree(COUNTER);
  let token = 0;
  for (const [caller, uid, successor] of [
    [a, 'A', a],
    [a, 'B', b],
    [a, 'C', c],
  ] as const) {
    await caller.handOver(uid, PATIENT);
    const { masterSince } = await statusOf(successor, ({ isMaster }) => isMaster);
    assert.ok(masterSince !== null && masterSince > token);
    token = masterSince;
  }
  assert.equal(await b.propose(1, PATIENT), 1);
  for (const node of [a, c]) await assertFails(node.handOver('D'), 'REFUSED', /D has no vote/);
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

test('the status tells how far a node has applied, and which peer it has never heard', async (t) => {
  const { start } = await prepareNodes(t);
  const [a] = [await start('A', COUNTER), await start('B', COUNTER)];
  await a.propose(1, PATIENT);
  const { applied, heardMs } = a.status();
  assert.ok(applied >= a.readStale().revision && applied > 1);
  assert.deepEqual([typeof heardMs['B'], heardMs['C']], ['number', null]);
});
