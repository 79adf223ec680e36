/** Real servers keep the storage ids that releases have stored, and what those ids protect. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { copyTree } from '../support/copy.ts';
import { type Cluster, client, prepareCluster, run } from '../support/processes.ts';
import { storedData } from '../support/stored-data.ts';

async function prepareFrom(t: TestContext, folder: string, uids: string, ...flags: string[]) {
  const cluster = await prepareCluster(t, { uids: [...uids], flags });
  copyTree(storedData(folder), cluster.stateDirectory);
  return cluster;
}

/** Starts all servers, and writes through each of them. Then does both again. */
async function assertAllWrite(cluster: Cluster): Promise<void> {
  for (const round of [1, 2]) {
    await cluster.start();
    for (const uid of cluster.uids) {
      const exit = await client(cluster, uid, `set ${uid} ${round}`);
      assert.equal(exit.code, 0, exit.stderr);
    }
    await cluster.kill();
  }
}

async function assertRefusedIfEmpty(cluster: Cluster, uid: string): Promise<void> {
  const empty = ['--state-dir', join(cluster.directory, 'empty')];
  const { code, stderr } = await run('server.ts', ...cluster.server(uid).commandLine(...empty));
  assert.equal(code, 1);
  assert.match(stderr, /A remembers an earlier state of it/);
}

test('servers accept each other if their markers only say who has voted (1.2)', async (t) => {
  await assertAllWrite(await prepareFrom(t, '1.2/plain', 'ABC'));
});

test('a marker that says who has voted stops a peer that has lost its state (1.2)', async (t) => {
  const cluster = await prepareFrom(t, '1.2/plain', 'ABC');
  await cluster.server('A').start();
  await assertRefusedIfEmpty(cluster, 'B');
});

for (const flag of ['--store', '--leaderless']) {
  test(`servers with ${flag} that have only read keep their ids (1.3)`, async (t) => {
    await assertAllWrite(await prepareFrom(t, '1.3/only-read', 'AB', flag));
  });
}

test('an adopted placeholder is the id until the state is lost (1.4)', async (t) => {
  const cluster = await prepareFrom(t, '1.4/adopted-placeholder', 'AB');
  await assertAllWrite(cluster);
  await cluster.server('A').start();
  unlinkSync(join(cluster.stateDirectory, 'B.json'));
  assert.equal((await run('server.ts', ...cluster.server('B').commandLine())).code, 1);
});

test('a placeholder that claims a state gives way to an id at the first save (1.22)', async (t) => {
  const cluster = await prepareCluster(t, { uids: ['A'] });
  const path = join(cluster.stateDirectory, 'A.ids');
  const record = { id: '00000000', hasState: true, predatesId: false, olderPeers: [], peers: {} };
  mkdirSync(cluster.stateDirectory);
  writeFileSync(path, JSON.stringify(record));
  await cluster.start();
  assert.equal((await client(cluster, 'A', 'first')).code, 0);
  assert.notEqual(JSON.parse(readFileSync(path, 'utf8')).id, record.id);
});
