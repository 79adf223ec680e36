/** Tests that a wrong `requestId` gets an error, and an honest retry its first result. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { assertFails, COUNTER, PATIENT, prepareNodes } from '../support/nodes.ts';

async function prepare(t: TestContext, uids?: string) {
  const nodes = await prepareNodes(t, uids);
  const since = (instance: number) => ({
    ...PATIENT,
    requestId: nodes.withFloor(`00000000000000aa-${instance}-1`),
  });
  return { ...nodes, since };
}

test('a used requestId fails for another command, but not after an upgrade', async (t) => {
  const { start, since } = await prepare(t, 'A');
  const node = await start('A', COUNTER);
  await node.read(PATIENT);
  assert.equal(await node.propose(1, since(1)), 1);
  await assertFails(node.propose(10, since(1)), 'INVALID_OPTIONS', /another command/);
  await node.close();
  const upgraded = await start('A', { ...COUNTER, version: 2 });
  assert.equal(await upgraded.propose(1, since(1)), 1);
  assert.equal(await upgraded.read(PATIENT), 1);
});

test('a requestId with a future instance fails, but not one that a node lags behind', async (t) => {
  const { start, startThree, since } = await prepare(t);
  const [a, , c] = await startThree(COUNTER);
  await a.read(PATIENT);
  await assertFails(a.propose(100, since(1_000_000)), 'INVALID_OPTIONS', /has not reached/);
  await c.close();
  for (let count = 0; count < 5; count += 1) await a.propose(1, PATIENT);
  const { revision } = a.readStale();
  const laggard = await start('C', COUNTER);
  assert.equal(await laggard.propose(10, since(revision)), 15);
});

test('a requestId of another cluster has no effect, also at a node that has just started', async (t) => {
  const old = await prepare(t, 'A');
  await (await old.start('A', COUNTER)).read(PATIENT);
  const node = await (await prepare(t, 'A')).start('A', COUNTER);
  // Release 3.0 made ids without a floor.
  const retries = [{ ...PATIENT, requestId: '00000000000000aa-1-1' }, old.since(1)];
  await Promise.all(
    retries.map((options) =>
      assertFails(node.propose(1, options), 'REQUEST_EXPIRED', /another cluster/),
    ),
  );
  assert.equal(await node.read(PATIENT), 0);
});
