/** The advice of a refused server, and the manual's section for it, lead to a working cluster. */
import assert from 'node:assert/strict';
import { renameSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { Uid } from '../../../src/composable-paxos.ts';
import { removeTree } from '../../../src/io/cli/remove-tree.ts';
import {
  type Cluster,
  client,
  prepareCluster,
  run,
  startCluster,
  temporaryDirectory,
} from '../../support/processes.ts';

/** Follows "Reset a cluster", and checks that the new cluster begins with instance 1. */
async function startOver(t: TestContext, cluster: Cluster): Promise<void> {
  await cluster.kill();
  renameSync(cluster.stateDirectory, join(temporaryDirectory(t), 'old'));
  await cluster.start();
  assert.match(await set(cluster, 'A', 'new'), /instance 1,/);
}

async function set(cluster: Cluster, uid: Uid, value: string): Promise<string> {
  const exit = await client(cluster, uid, value, '--timeout', '120000');
  assert.equal(exit.code, 0, exit.stderr);
  return exit.stdout;
}

async function startClusterWithData(t: TestContext, ...flags: string[]): Promise<Cluster> {
  const cluster = await startCluster(t, { flags });
  for (const uid of cluster.uids) await set(cluster, uid, `by-${uid}`);
  await cluster.waitFor('all servers to have the last value', () => cluster.agreesOn('by-C'));
  return cluster;
}

async function startAndExpectRefusal(cluster: Cluster, uid: Uid): Promise<string> {
  const { code, stderr } = await run('server.ts', ...cluster.server(uid).commandLine());
  assert.equal(code, 1);
  return stderr;
}

function removeState(cluster: Cluster, uid: Uid, ...extensions: string[]): void {
  for (const extension of extensions)
    unlinkSync(join(cluster.stateDirectory, `${uid}.${extension}`));
}

test('a server that lost its files advises --rejoin, and votes again with it', async (t) => {
  const cluster = await startClusterWithData(t);
  await cluster.server('B').kill();
  removeState(cluster, 'B', 'json');
  assert.match(await startAndExpectRefusal(cluster, 'B'), /set aside any files B\.\*, .* --rejoin/);
  removeState(cluster, 'B', 'ids');
  await cluster.server('B').start('--rejoin');
  const b = cluster.server('B').program;
  await b.waitForOutput(/I will vote from/);
  assert.match((await client(cluster, 'B', '--status')).stdout, /rejoining, and votes from/);
  for (const value of ['one', 'two']) await set(cluster, 'A', value);
  await b.waitForOutput(/VOTE again/);
  await cluster.server('A').kill();
  assert.match(await set(cluster, 'B', 'three'), /instance 6/);
});

test('a server that has only its state file votes again', async (t) => {
  const cluster = await startClusterWithData(t);
  await cluster.server('B').kill();
  removeState(cluster, 'B', 'ids');
  await cluster.server('B').start();
  await cluster.waitFor('the stamp of B', () => cluster.isStamped('B'));
  await cluster.server('C').kill();
  assert.match(await set(cluster, 'B', 'kept'), /instance 4/);
});

test('after a reset that has missed a server, the advice starts over with all', async (t) => {
  const cluster = await startClusterWithData(t);
  await Promise.all(['A', 'B'].map((uid) => cluster.server(uid).kill()));
  for (const uid of ['A', 'B']) removeState(cluster, uid, 'json', 'ids');
  const refusal = await startAndExpectRefusal(cluster, 'A');
  assert.match(refusal, /\nTo start over/);
  await startOver(t, cluster);
});

test('a member that lost its state is told to join under a new name', async (t) => {
  const cluster = await startClusterWithData(t, '--members');
  await cluster.server('B').kill();
  removeState(cluster, 'B', 'json');
  assert.match(await startAndExpectRefusal(cluster, 'B'), /see "Replace a member's disk"/);
});

test('if all servers wait to rejoin, they report it and explain how to start over', async (t) => {
  const cluster = await startClusterWithData(t);
  await cluster.kill();
  for (const uid of cluster.uids) removeState(cluster, uid, 'json');
  await cluster.start('--rejoin');
  const { program } = cluster.server('A');
  await program.waitForOutput(/To keep the data.*\n.*lost quorum.*\nTo start over.*\n +rm -r /);
  assert.match((await client(cluster, 'A', '--status')).stdout, /cannot rejoin/);
  await startOver(t, cluster);
});

test('a server advises a restart if a peer was started with different flags', async (t) => {
  const cluster = await prepareCluster(t);
  await cluster.server('B').start();
  await cluster.server('A').start('--master');
  await cluster
    .server('B')
    .program.waitForOutput(/Server A was started with other flags.*\nRestart all/);
});

test('a server names the manual’s section if its state directory is deleted', async (t) => {
  const cluster = await startCluster(t, { uids: ['A'] });
  removeTree(cluster.stateDirectory);
  await cluster.propose('A', 'hello');
  const { stderr } = await cluster.server('A').program.end();
  assert.match(stderr, /^To keep the data.*"A missing file"/m);
  await cluster.server('A').start();
  await set(cluster, 'A', 'again');
});
