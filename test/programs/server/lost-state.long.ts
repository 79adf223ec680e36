/** Real servers of every kind refuse a peer that comes back without its state. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { Uid } from '../../../src/composable-paxos.ts';
import {
  type Cluster,
  client,
  freePort,
  prepareCluster,
  run,
  sendBytes,
  startProgram,
} from '../../support/processes.ts';

const KINDS: readonly (readonly string[])[] = [
  [],
  ['--master'],
  ['--master', '--journal'],
  ['--store'],
  ['--store', '--master'],
  ['--leaderless'],
  ['--leaderless', '--thrifty'],
];

function hasRecordedAllPeers({ stateDirectory, uids }: Cluster, uid: Uid): boolean {
  const path = join(stateDirectory, `${uid}.ids`);
  const ids = existsSync(path) ? readFileSync(path) : '';
  return uids.every((peer) => peer === uid || ids.includes(`"${peer}":"`));
}

/** Runs the cluster until a value is chosen and all servers know each other, then kills it. */
async function useOnce(cluster: Cluster, ...key: readonly string[]): Promise<void> {
  await cluster.start(...key);
  const exit = await client(cluster, 'A', 'set color blue', ...key);
  assert.equal(exit.code, 0, exit.stderr);
  for (const uid of cluster.uids) {
    await cluster.waitFor(`${uid} to know the others`, () => hasRecordedAllPeers(cluster, uid));
  }
  await cluster.kill();
}

/** Starts server `uid` with an empty state directory. */
function startEmpty(t: TestContext, cluster: Cluster, uid: Uid, ...flags: readonly string[]) {
  const server = cluster.server(uid);
  const empty = ['--state-dir', join(cluster.directory, `empty-${uid}`)];
  return startProgram(t, server.file, server.commandLine(...empty, ...flags));
}

for (const [index, flags] of KINDS.entries()) {
  const hasKey = index % 2 === 1;
  const name = [...flags, ...(hasKey ? ['--key-file'] : [])].join(' ') || 'no flags';
  test(`a server that lost its state exits, whichever server starts first (${name})`, async (t) => {
    const cluster = await prepareCluster(t, { flags });
    const keyFile = join(cluster.directory, 'key');
    writeFileSync(keyFile, 'a key of more than 16 bytes', { mode: 0o600 });
    const key = hasKey ? ['--key-file', keyFile] : [];
    await useOnce(cluster, ...key);

    const first = startEmpty(t, cluster, 'B', ...key);
    await first.waitForOutput(/listens/);
    await cluster.server('C').start(...key);
    const refusedFirst = await first.end();
    assert.equal(refusedFirst.code, 1, refusedFirst.stdout);
    assert.match(refusedFirst.stderr, /^error: server B.* C remembers an earlier state of it/);

    const refusedLast = await startEmpty(t, cluster, 'A', ...key).end();
    assert.equal(refusedLast.code, 1, refusedLast.stdout);
    assert.match(refusedLast.stderr, /^error: server A.* C remembers an earlier state of it/);
  });
}

test('a server that rejoined after losing its disk cannot start from the old disk', async (t) => {
  const cluster = await prepareCluster(t);
  await useOnce(cluster);
  const earlier = join(cluster.directory, 'earlier');
  const b = cluster.server('B');
  renameSync(cluster.stateDirectory, earlier);
  await Promise.all(['A', 'C'].map((uid) => cluster.server(uid).start('--state-dir', earlier)));
  await b.start('--rejoin');
  await b.waitForEvent(
    'its answers',
    (event) => event.event === 'rejoin' && event.what === 'waiting',
  );
  for (const value of ['one', 'two']) await client(cluster, 'A', value);
  await b.waitForEvent('its vote', (event) => event.event === 'rejoin' && event.what === 'voting');
  await cluster.server('C').kill();
  assert.equal((await client(cluster, 'A', 'three')).code, 0, 'A counts the new B');

  await b.kill();
  const { code, stderr } = await run('server.ts', ...b.commandLine('--state-dir', earlier));
  assert.equal(code, 1);
  assert.match(
    stderr,
    /^error: server B stops: its state is outdated: A knows that it has rejoined/,
  );
});

test('two servers that keep rejecting each other say so, also with --quiet', async (t) => {
  const cluster = await prepareCluster(t, { uids: ['A', 'B'], flags: ['--quiet'] });
  const other = await prepareCluster(t, { uids: ['A', 'B'] });
  await Promise.all([useOnce(cluster), useOnce(other)]);
  await cluster.server('A').start();
  await cluster.server('B').start('--state-dir', other.stateDirectory);
  for (const uid of cluster.uids) await cluster.propose(uid, 'a value that keeps it sending');
  for (const { program } of cluster.servers) {
    await program.waitForOutput(/ignores every message from [AB]: .* storage id has changed/);
  }
});

test('a server says that it keeps rejecting a peer with an unknown address', async (t) => {
  const cluster = await prepareCluster(t, { uids: ['A', 'B'], flags: ['--quiet'] });
  await useOnce(cluster);
  await cluster.server('A').start();
  const port = await freePort();
  await cluster.server('B').start('--listen', `127.0.0.1:${port}`);
  await sendBytes(port, '{"type":"propose","value":"a value that keeps it sending"}');
  await cluster.server('A').program.waitForOutput(/A ignores every message from 127\.0\.0\.1:/);
});
