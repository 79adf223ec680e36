/** Servers, nodes and `rescue` resolve the path of the state directory once, in one way. */
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, symlinkSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { resolveStateDirectory } from '../../../src/io/disk/directories.ts';
import { lockFiles } from '../../../src/io/disk/file-lock.ts';
import { copyTree } from '../../support/copy.ts';
import { longTest } from '../../support/extent.ts';
import { COUNTER, PATIENT, prepareNodes } from '../../support/nodes.ts';
import { NEEDS_SYMLINKS } from '../../support/platform.ts';
import { client, prepareCluster, run, temporaryDirectory } from '../../support/processes.ts';
import { PROJECT } from '../../support/project.ts';

/** Creates two releases, and the link `current` to the first. */
function deploy(t: TestContext) {
  const home = temporaryDirectory(t);
  const current = join(home, 'current');
  for (const path of ['1', '2/state', 'state'])
    mkdirSync(join(home, 'releases', path), { recursive: true });
  symlinkSync('releases/1', current);
  const switchTo = (release: string) => {
    unlinkSync(current);
    symlinkSync(`releases/${release}`, current);
  };
  return { home, current, switchTo };
}

suite('The state directory', NEEDS_SYMLINKS, () => {
  test('is created behind nested links, after `..` is removed as text', (t) => {
    const { home, current } = deploy(t);
    symlinkSync('current', join(home, 'live'));
    assert.equal(resolveStateDirectory(`${home}/live/a/b/`), join(home, 'releases/1/a/b'));
    assert.equal(resolveStateDirectory(`${current}/../missing/../state`), join(home, 'state'));
  });

  test("is where the system finds it if a link's target has `..` after a link", (t) => {
    const { home } = deploy(t);
    mkdirSync(join(home, 'state'));
    symlinkSync('current/../state', join(home, 'data'));
    assert.equal(resolveStateDirectory(join(home, 'data')), join(home, 'releases/state'));
  });

  test('is refused if its path is empty, or has a link that leads nowhere', (t) => {
    const { home, current, switchTo } = deploy(t);
    switchTo('unmounted');
    symlinkSync('loop', join(home, 'loop'));
    for (const path of ['', current, join(current, 'state'), join(home, 'loop')]) {
      assert.throws(() => resolveStateDirectory(path), { settingProblem: 'unusable directory' });
    }
    assert.ok(!existsSync(join(home, 'releases/unmounted')));
  });

  longTest('of a server stays the same if a link is switched', async (t) => {
    const { home, current, switchTo } = deploy(t);
    const cluster = await prepareCluster(t, { uids: ['A'] });
    symlinkSync(current, cluster.stateDirectory);
    await cluster.start();
    switchTo('2/state');
    assert.equal((await client(cluster, 'A', 'after')).code, 0);
    await cluster.kill();
    switchTo('1');
    await cluster.start();
    assert.match((await client(cluster, 'A', '--read')).stdout, /after/);
    assert.deepEqual(readdirSync(join(home, 'releases/2/state')), []);
  });

  test('of a node stays the same if a link is switched', async (t) => {
    const { current, switchTo } = deploy(t);
    const { start } = await prepareNodes(t, 'A');
    const stateDirectory = join(current, 'state');
    const node = await start('A', COUNTER, { stateDirectory });
    switchTo('2');
    await node.propose(5, PATIENT);
    await node.close();
    switchTo('1');
    assert.equal(await (await start('A', COUNTER, { stateDirectory })).read(PATIENT), 5);
  });

  test('is locked against a server and rescue whose paths have `..` after a link', async (t) => {
    const { home, current } = deploy(t);
    const { clusterFile } = await prepareCluster(t, { uids: ['D'] });
    copyTree(join(PROJECT, 'test/stored-data/1.3/plain'), join(home, 'old'));
    const lock = await lockFiles(join(home, 'state'), 'D');
    t.after(() => lock.close());
    const flags = [clusterFile, '--state-dir', `${current}/../state`];
    const old = [`${current}/../old`, '--accept-loss'];
    const rescue = await run('src/programs/rescue/rescue.ts', ...old, '--to', ...flags);
    assert.match(rescue.stderr, /in use/);
    assert.match((await run('server.ts', 'D', '--cluster', ...flags)).stderr, /in use/);
  });
});
