/** Tests that a wrong `requestId` gets an error, and an honest retry its first result. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertFails, COUNTER, PATIENT, prepareNodes } from '../support/nodes.ts';

const since = (instance: number) => ({ ...PATIENT, requestId: `00000000000000aa-${instance}-1` });

test('a used requestId fails for another command, but not after an upgrade', async (t) => {
  const { start } = await prepareNodes(t, 'A');
  const node = await start('A', COUNTER);
  assert.equal(await node.propose(1, since(1)), 1);
  await assertFails(node.propose(10, since(1)), 'INVALID_OPTIONS', /another command/);
  await node.close();
  const upgraded = await start('A', { ...COUNTER, version: 2 });
  assert.equal(await upgraded.propose(1, since(1)), 1);
  assert.equal(await upgraded.read(PATIENT), 1);
});

test('a requestId with a future instance fails, but not one that a node lags behind', async (t) => {
  const { start, startThree } = await prepareNodes(t);
  const [a, , c] = await startThree(COUNTER);
  await assertFails(a.propose(100, since(1_000_000)), 'INVALID_OPTIONS', /has not reached/);
  await c.close();
  for (let count = 0; count < 5; count += 1) await a.propose(1, PATIENT);
  const { revision } = a.readStale();
  const laggard = await start('C', COUNTER);
  assert.equal(await laggard.propose(10, since(revision)), 15);
});
