/** Follows the steps of Recovery, and checks the data. */
import assert from 'node:assert/strict';
import { copyFileSync, renameSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import { copyTree } from '../../support/copy.ts';
import { NEEDS_SIGNALS } from '../../support/platform.ts';
import {
  assertPrints,
  type Cluster,
  client,
  prepareCluster,
  run,
  type Server,
  startCluster,
  TEST_TIMEOUT_MS,
  temporaryDirectory,
} from '../../support/processes.ts';

const TIMEOUT = ['--timeout', `${TEST_TIMEOUT_MS}`];

async function write(cluster: Cluster, { uid }: Server, value: string): Promise<void> {
  assertPrints(await client(cluster, uid, value, ...TIMEOUT), /^chosen/);
}

async function assertValue(cluster: Cluster, { uid }: Server, value: string): Promise<void> {
  assertPrints(await client(cluster, uid, '--read', ...TIMEOUT), new RegExp(`^"${value}"`));
}

/** Prepares the cluster A2, D, E, and lets `rescue` write its files into another directory. */
async function rescue(t: TestContext, oldDirectory: string) {
  const cluster = await prepareCluster(t, { uids: ['A2', 'D', 'E'] });
  const rescued = temporaryDirectory(t);
  const flags = ['--to', cluster.clusterFile, '--state-dir', rescued, '--accept-loss'];
  const { code, stderr } = await run('src/programs/rescue/rescue.ts', oldDirectory, ...flags);
  assert.equal(code, 0, stderr);
  return {
    cluster,
    rescued,
    a2: cluster.server('A2'),
    d: cluster.server('D'),
    e: cluster.server('E'),
  };
}

test(
  'A cluster starts over from rescued files, and later refuses one',
  NEEDS_SIGNALS,
  async (t) => {
    const old = await startCluster(t, { uids: ['A'] });
    await write(old, old.server('A'), 'rescued');
    await old.kill();
    const { cluster, rescued, a2, d, e } = await rescue(t, old.stateDirectory);
    const copyInAndStop = async () => {
      await a2.kill();
      await a2.start(); // a restarted server has no save pending, which could miss the change
      copyFileSync(join(rescued, 'A2.json'), a2.stateFile);
      const { stdout, stderr } = await a2.interrupt();
      return stdout + stderr;
    };
    const writeAndSettle = async (value: string) => {
      await write(cluster, a2, value);
      await a2.waitFor('the save', () => a2.state?.currentValue === value);
    };

    // The servers start empty by mistake, and get ahead of the rescued files.
    await cluster.start();
    for (const value of ['one', 'two']) await writeAndSettle(value);
    assert.match(await copyInAndStop(), /another program changed/);
    await cluster.kill();
    renameSync(cluster.stateDirectory, join(cluster.directory, 'safe'));
    copyTree(rescued, cluster.stateDirectory);
    await cluster.start();
    await e.kill();
    await assertValue(cluster, d, 'rescued');

    // Now the rescued file is older. Of the next quorum, only A2 has voted for this write.
    await writeAndSettle('confirmed');
    await d.kill();
    assert.match(await copyInAndStop(), /another program changed/);
    renameSync(`${a2.stateFile}.conflict`, a2.stateFile);
    await Promise.all([a2.start(), e.start()]);
    await assertValue(cluster, e, 'confirmed');
  },
);

test('A later state beside a .conflict file is refused, and can be recovered', async (t) => {
  const old = await startCluster(t, { uids: ['A'] });
  const a = old.server('A');
  const conflictFile = `${a.stateFile}.conflict`;
  await write(old, a, 'earlier');
  copyFileSync(a.stateFile, conflictFile);
  await write(old, a, 'later');
  await a.kill();
  await assert.rejects(a.start(), /another program changed/);

  // Both files may hold votes, and the other servers form no quorum.
  const copy = temporaryDirectory(t);
  copyFileSync(a.stateFile, join(copy, 'A.json'));
  const { cluster, rescued, d } = await rescue(t, copy);
  await cluster.start('--state-dir', rescued);
  await assertValue(cluster, d, 'later');
});

test('rescue refuses a backup from before a reset, but not from before a rejoin', async (t) => {
  const cluster = await startCluster(t);
  const [a, b] = [cluster.server('A'), cluster.server('B')];
  const writeAndBackUp = async (value: string) => {
    await write(cluster, a, value);
    await cluster.waitFor('all servers to have the value', () => cluster.agreesOn(value));
    await cluster.kill();
    const backup = temporaryDirectory(t);
    copyTree(cluster.stateDirectory, backup);
    return backup;
  };
  const beforeReset = await writeAndBackUp('old');
  removeTree(cluster.stateDirectory);
  await cluster.start();
  const beforeRejoin = await writeAndBackUp('new');
  for (const ending of ['json', 'ids']) {
    unlinkSync(join(cluster.stateDirectory, `B.${ending}`));
  }
  await Promise.all([a.start(), cluster.server('C').start(), b.start('--rejoin')]);
  await b.program.waitForOutput(/I will vote from/);
  for (const value of ['one', 'two']) await write(cluster, a, value);
  const latest = await writeAndBackUp('latest');

  const { clusterFile } = await prepareCluster(t, { uids: ['D'] });
  const flags = ['--to', clusterFile, '--state-dir', temporaryDirectory(t)];
  const mixed = await run('src/programs/rescue/rescue.ts', latest, beforeReset, ...flags);
  assert.equal(mixed.code, 1);
  for (const backup of [latest, beforeReset]) assert.ok(mixed.stderr.includes(backup));
  assert.equal(
    (await run('src/programs/rescue/rescue.ts', latest, beforeRejoin, ...flags)).code,
    0,
  );
});
