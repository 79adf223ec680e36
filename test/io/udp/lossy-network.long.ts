/** Tests real servers on a network that loses so many packets that no long message arrives whole. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import {
  assertPrints,
  type Cluster,
  client,
  prepareCluster,
  startProgram,
  TEST_TIMEOUT_MS,
} from '../../support/processes.ts';
import { projectUrl } from '../../support/project.ts';

const VALUE = randomBytes(15_000).toString('hex');
const PATIENT = ['--timeout', `${TEST_TIMEOUT_MS}`];

/** Starts a store with these faults of `lossy-socket.mjs`. */
function start(t: TestContext, cluster: Cluster, uid: string, faults: string) {
  const files = ['--cluster', cluster.clusterFile, '--state-dir', cluster.stateDirectory];
  const preload = `${projectUrl('test/support/lossy-socket.mjs')}?${faults}`;
  const node = [process.execPath, '--import', preload];
  return startProgram(t, 'server.ts', [uid, '--store', '--heartbeats', ...files], { node });
}

test('a long value is chosen although every transmission loses a part of it', async (t) => {
  const cluster = await prepareCluster(t);
  start(t, cluster, 'A', 'lossy');
  start(t, cluster, 'B', 'lossy&follower');
  assertPrints(await client(cluster, 'A', `set key ${VALUE}`, ...PATIENT), /ok/);
});

test('a new master fetches a long accepted link, although every promise loses a part', async (t) => {
  const cluster = await prepareCluster(t);
  const a = start(t, cluster, 'A', '');
  const b = start(t, cluster, 'B', 'follower&dies-after-long-accept');
  const args = ['A', `set key ${VALUE}`, '--cluster', cluster.clusterFile, ...PATIENT];
  const writer = startProgram(t, 'client.ts', args);
  await b.exited;
  for (const program of [a, writer]) program.signal('SIGKILL');
  await Promise.all([a.exited, writer.exited]);

  start(t, cluster, 'B', 'lossy&follower');
  start(t, cluster, 'C', 'lossy');
  const { stdout, stderr } = await client(cluster, 'C', '--read', 'get key', ...PATIENT);
  assert.ok(stdout.includes(VALUE), stdout + stderr);
});
