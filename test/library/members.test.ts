/** Tests nodes with `dynamicMembers`. The package's tests run the example under load. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { copyTree } from '../support/copy.ts';
import { assertFails, COUNTER, PATIENT, prepareNodes, statusOf } from '../support/nodes.ts';
import { freePort, temporaryDirectory } from '../support/processes.ts';

const DYNAMIC = { dynamicMembers: true, key: 'a secret of sixteen bytes' };

test('a fixed cluster turns on dynamicMembers, keeps its data, and replaces its node', async (t) => {
  const { cluster, start } = await prepareNodes(t, 'A');
  const address = `127.0.0.1:${await freePort()}`;
  const joining = { ...DYNAMIC, cluster: { ...cluster, B: address }, join: true };
  const fixed = await start('A', COUNTER, { key: DYNAMIC.key });
  await fixed.propose(5, PATIENT);
  await assertFails(fixed.addMember('B'), 'INVALID_OPTIONS', /dynamicMembers: true/);
  await assertFails(start('B', COUNTER, joining), 'REFUSED', /dynamicMembers: true/);
  await fixed.close();

  const a = await start('A', COUNTER, DYNAMIC);
  await assertFails(start('B', { ...COUNTER, version: 2 }, joining), 'OTHER_MACHINE');
  await assertFails(a.addMember('B', PATIENT), 'REFUSED', /B has not joined/);
  const b = await start('B', COUNTER, joining);
  assert.deepEqual(await b.listMembers(PATIENT), [
    { uid: 'A', address: cluster['A'], isVoter: true },
    { uid: 'B', address, isVoter: false },
  ]);
  assert.equal(b.status().isVoting, false);
  await b.addMember('B', PATIENT);
  await statusOf(b, ({ isVoting }) => isVoting);
  await a.removeMember('A', PATIENT);
  assert.equal((await a.stopped)?.code, 'REMOVED');
  await assertFails(a.read(), 'STOPPED', /was removed/);
  assert.equal(await b.propose(1, PATIENT), 6);
  await assertFails(b.removeMember('B', PATIENT), 'REFUSED', /the last server/);

  await assertFails(start('A', COUNTER), 'INVALID_OPTIONS', /start it with dynamicMembers/);
  assert.equal((await (await start('A', COUNTER, DYNAMIC)).stopped)?.code, 'REMOVED');
});

test('a node with dynamicMembers gets no vote with an empty directory or a copy', async (t) => {
  const { cluster, stateDirectory, start } = await prepareNodes(t, 'A');
  const empty = () => ({ stateDirectory: temporaryDirectory(t), newCluster: false });
  await assertFails(start('A', COUNTER, { ...DYNAMIC, ...empty() }), 'INVALID_OPTIONS', /no files/);
  const founder = await start('A', COUNTER, DYNAMIC);
  await founder.propose(1, PATIENT);
  await founder.close();
  const copy = { ...DYNAMIC, ...empty() };
  copyTree(stateDirectory, copy.stateDirectory);
  await assertFails(start('A', COUNTER, copy), 'STATE_LOST', /may be a copy/);

  await start('A', COUNTER, DYNAMIC);
  const B = `127.0.0.1:${await freePort()}`;
  const joining = { ...DYNAMIC, cluster: { ...cluster, B }, join: true };
  const b = await start('B', COUNTER, joining);
  await b.addMember('B', PATIENT);
  await b.close();
  await assertFails(start('B', COUNTER, { ...joining, ...empty() }), 'REFUSED', /under a new name/);
});

test('a node without dynamicMembers refuses a log in which a founder was removed', async (t) => {
  const { start } = await prepareNodes(t, 'AB');
  const [a, b] = [await start('A', COUNTER, DYNAMIC), await start('B', COUNTER, DYNAMIC)];
  await a.removeMember('B', PATIENT);
  assert.equal((await b.stopped)?.code, 'REMOVED');
  await a.close();
  await assertFails(start('A', COUNTER), 'INVALID_OPTIONS', /start it with dynamicMembers/);
});

test('startNode refuses options that contradict join or dynamicMembers', async (t) => {
  const { cluster, start } = await prepareNodes(t);
  for (const options of [
    { join: true },
    { ...DYNAMIC, rejoin: true },
    { ...DYNAMIC, join: true, newCluster: true },
    { ...DYNAMIC, join: true, cluster: { A: cluster['A'] ?? '' } },
  ]) {
    await assertFails(start('A', COUNTER, options), 'INVALID_OPTIONS', /^the option (re)?join/);
  }
});
