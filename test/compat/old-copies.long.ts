/** Tests that copies of every release's `server.ts` and `client.ts` run in a checkout. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { prepareCluster, run, startProgram } from '../support/processes.ts';
import { releaseName } from '../support/release-names.ts';

for (const release of ['627b37e', 'b0a1f58', '80536e9', '3fe5297', 'dc47437d']) {
  test(`copies of server.ts and client.ts of ${releaseName(release)} choose a value`, async (t) => {
    const cluster = await prepareCluster(t, { uids: ['A'], master: true });
    const copies = `test/earlier/copies/${release}`;
    const server = startProgram(t, `${copies}-server.ts`, cluster.server('A').commandLine());
    await server.waitForOutput(/ start /);
    const args = ['A', 'hello', '--wait', '--cluster', cluster.clusterFile];
    assert.match((await run(`${copies}-client.ts`, ...args)).stdout, /^chosen in instance /);
  });
}
