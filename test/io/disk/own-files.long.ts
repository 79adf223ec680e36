/** Real servers whose state directory is reset or changed while they run. */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, renameSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { NEEDS_SIGNALS, NEEDS_UNLINK } from '../../support/platform.ts';
import { client, Program, prepareCluster, startCluster } from '../../support/processes.ts';

for (const flag of ['--master', '--store', '--leaderless']) {
  test(
    `a server with ${flag} stops, and leaves the new directory empty`,
    NEEDS_UNLINK,
    async (t) => {
      const cluster = await startCluster(t, { uids: ['A'], flags: [flag] });
      const { stateDirectory } = cluster;
      assert.equal((await client(cluster, 'A', 'set k old')).code, 0);
      renameSync(stateDirectory, `${stateDirectory}.old`);
      mkdirSync(stateDirectory);
      await cluster.propose('A', 'set k new');
      const { code, stderr } = await cluster.server('A').program.end();
      assert.equal(code, 1);
      assert.ok(stderr.includes(stateDirectory), stderr);
      assert.deepEqual(readdirSync(stateDirectory), []);
    },
  );
}

test(
  'an idle server names a changed file when it stops, and keeps its own',
  NEEDS_SIGNALS,
  async (t) => {
    const cluster = await startCluster(t, { uids: ['A'], flags: ['-q'] });
    const server = cluster.server('A');
    assert.equal((await client(cluster, 'A', 'kept')).code, 0);
    await cluster.waitFor('the value on disk', () => cluster.agreesOn('kept'));
    writeFileSync(server.stateFile, '');
    const { code, stderr } = await server.interrupt();
    assert.equal(code, 1);
    assert.match(stderr, /A\.json\.conflict\. To go on with that state, rename it to A\.json/);
    renameSync(`${server.stateFile}.conflict`, server.stateFile);
    await server.start();
    assert.match((await client(cluster, 'A', '--read')).stdout, /kept/);
  },
);

test('after its folder is renamed, a server advises only a restart', NEEDS_UNLINK, async (t) => {
  const cluster = await prepareCluster(t, { uids: ['A'] });
  const [folder, renamed] = [
    join(cluster.directory, 'project'),
    join(cluster.directory, 'renamed'),
  ];
  const start = async (cwd: string) => {
    const program = new Program('server.ts', ['A', '--cluster', cluster.clusterFile], { cwd });
    await program.waitForOutput(/ start /);
    return program;
  };
  mkdirSync(folder);
  const server = await start(folder);
  assert.equal((await client(cluster, 'A', 'kept')).code, 0);
  renameSync(folder, renamed);
  await cluster.propose('A', 'lost');
  const { stderr } = await server.end();
  assert.match(stderr, /start A again with its latest files: .* Never use an older copy/);
  assert.doesNotMatch(stderr, /\brm /);
  await start(renamed);
  assert.match((await client(cluster, 'A', '--read')).stdout, /kept/);
});

test('a server does not save its first state into a directory that was emptied', async (t) => {
  const cluster = await startCluster(t, { uids: ['A'] });
  const server = cluster.server('A');
  unlinkSync(join(cluster.stateDirectory, 'A.ids'));
  await cluster.propose('A', 'old');
  assert.equal((await server.program.end()).code, 1);
  assert.deepEqual(readdirSync(cluster.stateDirectory), []);
});

test('a server reports why it stops even if it cannot list its files', NEEDS_UNLINK, async (t) => {
  const cluster = await startCluster(t, { uids: ['A'] });
  const { stateDirectory } = cluster;
  renameSync(stateDirectory, `${stateDirectory}.old`);
  writeFileSync(stateDirectory, '');
  await cluster.propose('A', 'new');
  const { code, stderr } = await cluster.server('A').program.end();
  assert.equal(code, 1);
  assert.ok(stderr.includes(stateDirectory), stderr);
});
