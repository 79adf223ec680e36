/** Tests `subscribe`, `readStale` and the status on real nodes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LocalState, NodeError } from '../../../src/library/exports/index.ts';
import { copyTree } from '../../support/copy.ts';
import { COUNTER, PATIENT, prepareNodes, stateOf, statusOf } from '../../support/nodes.ts';
import { temporaryDirectory } from '../../support/processes.ts';

test('all nodes tell the same revision, and a restart tells only the saved state', async (t) => {
  const { start, startThree } = await prepareNodes(t);
  const nodes = await startThree(COUNTER);
  assert.deepEqual(nodes[0].readStale(), { state: 0, revision: 0 });
  for (const by of [1, 2, 3]) await nodes[1].propose(by, PATIENT);
  const final = nodes[1].readStale();
  assert.equal(final.state, 6);
  assert.ok(Object.isFrozen(final));
  // Neither of these changes the state.
  await Promise.all([nodes[0].read(PATIENT), nodes[2].propose(0, PATIENT)]);
  for (const node of nodes) assert.deepEqual(await stateOf(node, ({ state }) => state > 5), final);

  await nodes[2].close();
  const restarted = await start('C', COUNTER);
  const told: LocalState<number>[] = [];
  const toldNext = stateOf(restarted, (local) => told.push(local) > 0 && local.state === 7);
  await restarted.read(PATIENT);
  await nodes[0].propose(1, PATIENT);
  const next = await toldNext;
  assert.deepEqual(told, [final, next]);
  assert.ok(next.revision > final.revision);
});

test('a state that a follower has told is on its disk', async (t) => {
  const { start, startThree, stateDirectory } = await prepareNodes(t);
  const nodes = await startThree(COUNTER);
  const { master } = await statusOf(nodes[0], ({ hasQuorum }) => hasQuorum);
  const [uid, follower, caller] =
    master === 'A' ? ['B', nodes[1], nodes[0]] : ['A', nodes[0], nodes[1]];
  const crashed = { stateDirectory: temporaryDirectory(t) };
  const copied = stateOf(follower, ({ state }) => {
    if (state === 5) copyTree(stateDirectory, crashed.stateDirectory);
    return state === 5;
  });
  await caller.propose(5, PATIENT);
  const told = await copied;
  await Promise.all(nodes.map((node) => node.close()));
  assert.deepEqual((await start(uid, COUNTER, crashed)).readStale(), told);
});

test('a listener that throws causes a warning, and the node goes on', async (t) => {
  const warnings: NodeError[] = [];
  const onWarning = (warning: NodeError) => void warnings.push(warning);
  const node = await (await prepareNodes(t, 'A')).start('A', COUNTER, { onWarning });
  const cause = new Error('oops');
  node.subscribe(() => assert.fail(cause));
  node.subscribe(() => new Promise(() => {}));
  for (const sum of [1, 2]) assert.equal(await node.propose(1, PATIENT), sum);
  await node.close();
  assert.equal((await stateOf(node, () => true)).state, 2);
  assert.deepEqual(
    warnings.filter((warning) => warning.cause === cause).map(({ message }) => message),
    ['a listener of subscribe has failed, and stays subscribed: oops'],
  );
  assert.throws(() => node.subscribe(null as never), { code: 'INVALID_OPTIONS' });
  assert.throws(() => node.subscribeToStatus({} as never), { code: 'INVALID_OPTIONS' });
});

test('the status follows an election, the loss of the quorum, and close', async (t) => {
  const { start } = await prepareNodes(t);
  const alone = {
    master: null,
    masterSince: null,
    isMaster: false,
    hasQuorum: false,
    isVoting: false,
  };
  const a = await start('A', COUNTER);
  assert.deepEqual(a.status(), { ...alone, applied: 0, heardMs: { B: null, C: null } });
  assert.deepEqual(await statusOf(a, () => true), alone);
  const b = await start('B', COUNTER);
  const [uid, master, follower] = await Promise.race([
    statusOf(a, ({ isMaster }) => isMaster).then(() => ['A', a, b] as const),
    statusOf(b, ({ isMaster }) => isMaster).then(() => ['B', b, a] as const),
  ]);
  const { master: named, isMaster } = await statusOf(follower, ({ hasQuorum }) => hasQuorum);
  assert.equal(isMaster, named !== uid);
  await follower.close();
  const { applied: _applied, heardMs: _heardMs, ...closed } = follower.status();
  assert.deepEqual(closed, alone);
  assert.deepEqual(await statusOf(follower, ({ hasQuorum }) => !hasQuorum), alone);
  const cutOff = await statusOf(master, ({ hasQuorum }) => !hasQuorum);
  assert.deepEqual(cutOff, { ...alone, isVoting: true });
});
