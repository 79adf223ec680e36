/** A server that is written from the page "Wire protocol" alone works with the real ones. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { client, prepareCluster, startProgram, temporaryDirectory } from '../support/processes.ts';
import { listStaticImports, readSourceFile } from '../support/sources.ts';
import { transpileText } from '../tools/transpile.ts';

const SERVER = 'src/programs/one-file-server.ts';

test('the one-file server proposes, votes and catches up beside the real A and B', async (t) => {
  assert.deepEqual(listStaticImports(SERVER), [SERVER]);
  const cluster = await prepareCluster(t);
  const [a, b] = [cluster.server('A'), cluster.server('B')];
  const file = join(temporaryDirectory(t), 'server.mjs');
  await transpileText(readSourceFile(SERVER), file);
  const args = ['C', '--cluster', cluster.clusterFile, '--state-dir', cluster.stateDirectory];
  await a.start();
  await b.start();
  await cluster.propose('A', 'missed');
  await cluster.waitFor('A to learn', () => a.state?.currentValue === 'missed');

  const c = startProgram(t, file, args);
  await c.waitForOutput(/the value is "missed"/);
  await b.kill(); // so that nothing is chosen without C's vote
  assert.equal((await client(cluster, 'C', 'from C', '--no-wait')).code, 0);
  await cluster.waitFor('A to learn', () => a.state?.currentValue === 'from C');
  await cluster.propose('A', 'from A');
  await c.waitForOutput(/the value is "from A"/);
});
