/** Tests real servers on a network that loses so many packets that no long message arrives whole. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import { JournalFile } from '../../../src/io/disk/journal-file.ts';
import type { ServerState } from '../../../src/state.ts';
import {
  assertPrints,
  type Cluster,
  client,
  startCluster,
  startProgram,
  TEST_TIMEOUT_MS,
} from '../../support/processes.ts';
import { projectUrl } from '../../support/project.ts';

const VALUE = randomBytes(15_000).toString('hex');
const PATIENT = ['--timeout', `${TEST_TIMEOUT_MS}`];

/** Returns a store whose servers have all run once, so that any two of them can go on. */
async function foundStore(t: TestContext): Promise<Cluster> {
  const cluster = await startCluster(t, { flags: ['--store', '--heartbeats'] });
  await Promise.all(cluster.servers.map((server) => server.interrupt()));
  return cluster;
}

/** Starts a store with these faults of `lossy-socket.mjs`. */
function start(t: TestContext, cluster: Cluster, uid: string, faults: string) {
  const files = ['--cluster', cluster.clusterFile, '--state-dir', cluster.stateDirectory];
  const preload = `${projectUrl('test/support/lossy-socket.mjs')}?${faults}`;
  const node = [process.execPath, '--import', preload];
  return startProgram(t, 'server.ts', [uid, '--store', '--heartbeats', ...files], { node });
}

test('a long value is chosen although every transmission loses a part of it', async (t) => {
  const cluster = await foundStore(t);
  start(t, cluster, 'A', 'loses-every=13');
  start(t, cluster, 'B', 'loses-every=13&follower');
  assertPrints(await client(cluster, 'A', `set key ${VALUE}`, ...PATIENT), /ok/);
});

test('a new master fetches a long accepted link, although every promise loses a part', async (t) => {
  const cluster = await foundStore(t);
  const a = start(t, cluster, 'A', '');
  const b = start(t, cluster, 'B', 'follower&dies-after-long-accept');
  const args = ['A', `set key ${VALUE}`, '--cluster', cluster.clusterFile, ...PATIENT];
  const writer = startProgram(t, 'client.ts', args);
  await b.exited;
  for (const program of [a, writer]) program.signal('SIGKILL');
  await Promise.all([a.exited, writer.exited]);

  start(t, cluster, 'B', 'loses-every=13&follower');
  start(t, cluster, 'C', 'loses-every=13');
  const { stdout, stderr } = await client(cluster, 'C', '--read', 'get key', ...PATIENT);
  assert.ok(stdout.includes(VALUE), stdout + stderr);
});

/** Makes the server that is furthest ahead the only one to have accepted a large batch from A. */
function acceptLargeBatch(cluster: Cluster, uids: readonly string[]) {
  const files = uids.map((uid) => new JournalFile(cluster.stateDirectory, uid));
  const { file, state } = files
    .map((file) => ({ file, state: file.load() as ServerState }))
    .reduce((a, b) => (a.state.instanceNumber >= b.state.instanceNumber ? a : b));
  const batch = [1, 2, 3, 4, 5].map((n) => {
    return { update: `set key${n} ${VALUE}`, id: `A-00000000-${n}` };
  });
  const id = { number: 1_000, uid: 'A' };
  const acceptedValue = { batch, id: 'A-00000000-6' };
  file.save({ ...state, promisedId: id, acceptedId: id, acceptedValue });
  for (const each of files) each.close();
}

for (const fault of ['loses-every=3', 'small-receive-buffer', 'small-send-buffer']) {
  test(`one of two candidates gets a large accepted batch chosen: ${fault}`, async (t) => {
    const cluster = await foundStore(t);
    const uids = ['B', 'C'];
    const servers = uids.map((uid) => start(t, cluster, uid, ''));
    for (const uid of uids) assertPrints(await client(cluster, uid, 'set a 1', ...PATIENT), /ok/);
    for (const server of servers) server.signal('SIGKILL');
    await Promise.all(servers.map(({ exited }) => exited));
    acceptLargeBatch(cluster, uids);

    for (const uid of uids) start(t, cluster, uid, fault);
    const { stdout, stderr } = await client(cluster, 'C', '--read', 'get key5', ...PATIENT);
    assert.ok(stdout.includes(VALUE), stdout + stderr);
  });
}
