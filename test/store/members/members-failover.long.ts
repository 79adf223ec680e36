/** End-to-end test of reconfiguration: real processes join, leave, and are killed. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readTraces } from '../../../src/io/trace-files/read-traces.ts';
import { Invariants } from '../../../src/trace/checker/invariants/checker.ts';
import type { TraceEvent } from '../../../src/trace/events.ts';
import {
  assertPrints,
  client,
  joinServer,
  Program,
  startCluster,
} from '../../support/processes.ts';

test('a cluster keeps working after a join, the removal of its master, and a crash', async (t) => {
  const flags = ['--store', '--members'];
  const cluster = await startCluster(t, { master: true, flags });
  assertPrints(await client(cluster, 'A', 'add visits 1'), /^"1", chosen/);
  const joiner = await joinServer(t, cluster, 'D', '--master', '--store');
  assertPrints(
    await client(cluster, 'B', '--add', 'D'),
    /^done as of instance [0-9]+, and a quorum/,
  );
  assertPrints(
    await client(cluster, 'B', '--add', 'D'),
    /^done as of instance [0-9]+, and a quorum/,
  );

  // D has saved its role and its peers' addresses, so it need not join again.
  joiner.program.signal('SIGKILL');
  await joiner.program.exited;
  const restarted = new Program('server.ts', [
    ...['D', '--members', '--master', '--store', '--cluster', cluster.clusterFile],
    ...['--trace', joiner.traceFile, '--state-dir', cluster.stateDirectory],
  ]);
  t.after(() => restarted.signal('SIGKILL'));
  await cluster.waitFor('D to restart', () => restarted.stdout.includes('listens on'));
  assert.match(restarted.stdout, new RegExp(`server D listens on 127\\.0\\.0\\.1:${joiner.port} `));
  // D is not in the cluster file, but the other servers know its address.
  assertPrints(await client(cluster, 'D', '--status'), /^server D\n/);

  const master = await cluster.waitFor('a master', () => {
    return cluster.servers.find(({ events }) => isMasterAfter(events));
  });
  assertPrints(await client(cluster, 'A', '--remove', master.uid), /^done as of instance/);
  const exit = await master.program.end();
  assert.deepEqual([exit.code, exit.stderr], [0, '']);
  assert.match(exit.stdout, new RegExp(`server ${master.uid} is no longer a member, and exits\n`));

  const [killed, survivor] = cluster.servers.filter((server) => server !== master);
  assert.ok(killed !== undefined && survivor !== undefined);
  await killed.kill();
  assertPrints(await client(cluster, survivor.uid, 'add visits 1'), /^"2", chosen/);
  assertPrints(
    await client(cluster, survivor.uid, '--members'),
    / {2}D {5}voting {3}127\.0\.0\.1:/,
  );
  restarted.signal('SIGINT');
  await restarted.end();
  await cluster.kill();
  checkTraces([...cluster.servers.map(({ traceFile }) => traceFile), joiner.traceFile]);
});

function isMasterAfter(events: readonly TraceEvent[]): boolean {
  const latest = events.findLast(({ event }) => event === 'lease');
  return latest?.event === 'lease' && latest.what === 'ours';
}

function checkTraces(files: readonly string[]): void {
  const { events, uids, traced, resumed } = readTraces(files);
  assert.deepEqual(uids, ['A', 'B', 'C', 'D']);
  const invariants = new Invariants(uids, traced, resumed);
  for (const event of events) assert.equal(invariants.observe(event), null);
}
