/** Tests `client.ts --hold` against real servers, with a killed server and a paused client. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type Cluster, Program, run, startCluster } from '../../support/processes.ts';

function startHold(t: TestContext, cluster: Cluster, forMs: number, script: string): Program {
  const flags = ['A', '--hold', 'job', '--for', `${forMs}`, '--cluster', cluster.clusterFile];
  const program = new Program('client.ts', [...flags, '--', 'sh', '-c', script]);
  t.after(() => program.signal('SIGKILL'));
  return program;
}

test('--hold keeps a short-lived lock even if the server to contact is down', async (t) => {
  const cluster = await startCluster(t, { flags: ['--store'] });
  await cluster.server('A').kill();
  const program = startHold(t, cluster, 1_500, 'sleep 3; echo ran');
  await cluster.waitFor('the lock', () => program.stderr.includes('acquired lock job'));
  const { code, stdout } = await program.end();
  assert.deepEqual([code, stdout], [0, 'ran\n']);
});

test('--hold kills its command if the lock expired during a client pause', async (t) => {
  const cluster = await startCluster(t, { flags: ['--store'] });
  const longScript = 'trap "" TERM; echo began; sleep 120 && echo went on';
  const first = startHold(t, cluster, 5_000, longScript);
  await cluster.waitFor('the first command to start', () => first.stdout.includes('began'));
  first.signal('SIGSTOP');
  const second = startHold(t, cluster, 5_000, 'echo "with $LOCK_TOKEN"');
  const { code, stdout } = await second.end();
  assert.equal(code, 0);
  const token = Number(/token ([0-9]+)/.exec(first.stderr)?.[1]);
  assert.ok(Number(/with ([0-9]+)/.exec(stdout)?.[1]) > token);
  first.signal('SIGCONT');
  assert.deepEqual([(await first.end()).code, first.stdout], [124, 'began\n']);
  const clusterFile = ['--cluster', cluster.clusterFile];
  const { stderr } = await run('client.ts', 'A', `unlock job ${token}`, ...clusterFile);
  assert.equal(stderr, '');
});
