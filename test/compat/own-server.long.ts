/** Tests that a `server.ts` with the custom layers from an earlier edition of the book runs. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { Program, prepareCluster, run } from '../support/processes.ts';
import { releaseName } from '../support/release-names.ts';

suite('A server with the example layers of the book', () => {
  for (const release of ['b0a1f58', '627b37e']) {
    test(`still runs as written for ${releaseName(release)}`, async (t) => {
      const { clusterFile, stateDirectory } = await prepareCluster(t, { uids: ['A'] });
      const files = ['--cluster', clusterFile, '--state-dir', stateDirectory];
      const server = new Program(`test/earlier/${release}/book/server.ts`, ['A', ...files]);
      t.after(async () => {
        server.signal('SIGKILL');
        await server.exited;
      });
      const runClient = (value: string, ...extraFlags: string[]) => {
        return run('client.ts', 'A', value, '--wait', '--cluster', clusterFile, ...extraFlags);
      };
      assert.match((await runClient('hello')).stdout, /^chosen in instance 1/);
      // That release does not mark a refusal as final, so the client retries until it times out.
      const uppercase = await runClient('HELLO', '--timeout', '5000');
      assert.match(uppercase.stderr, /no need to shout/);
      assert.match(server.stdout, /NoShouting\(UpdateQueue/);
    });
  }
});
