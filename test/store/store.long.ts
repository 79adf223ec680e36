/** Slow end-to-end tests of stores: quorum reads, catch-up, and servers without a store. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertPrints, client, startCluster } from '../support/processes.ts';

test('a quorum read returns the latest value of a key in a cluster without a master', async (t) => {
  const cluster = await startCluster(t, { flags: ['--store'] });
  assertPrints(await client(cluster, 'A', 'set color "dark blue"'), /^"ok", chosen in /);
  const byQuorum = await client(cluster, 'C', '--read', '--quorum', 'get color');
  assertPrints(byQuorum, /^"dark blue", answered by [ABC]/);
});

test('a store server that was killed catches up on the commands it missed', async (t) => {
  const cluster = await startCluster(t, { flags: ['--store'] });
  await cluster.server('C').kill();
  for (const command of ['set color blue', 'add visits 1', 'add visits 1']) {
    assertPrints(await client(cluster, 'A', command), /chosen in instance/);
  }
  await cluster.server('C').start();
  await cluster.waitFor('three commands applied at C', () => {
    return cluster.server('C').events.filter(({ event }) => event === 'apply').length >= 3;
  });
  assertPrints(await client(cluster, 'C', '--read', 'get visits', '--local'), /^"2" at C/);
});

test('a store server that is far behind installs a snapshot, as --status shows', async (t) => {
  const cluster = await startCluster(t, { flags: ['--store', '--keep-links', '3'] });
  await cluster.server('C').kill();
  for (let number = 1; number <= 7; number += 1) {
    assertPrints(await client(cluster, 'A', `add visits ${number}`), /chosen in inst/);
  }
  await cluster.server('C').start();
  await cluster.waitFor('the last command at C', () => {
    return cluster.server('C').events.some((event) => {
      return event.event === 'advance' && event.instanceNumber === 8;
    });
  });
  const { events } = cluster.server('C');
  assert.ok(events.some((event) => event.event === 'snapshot' && event.what === 'installed'));
  assertPrints(await client(cluster, 'C', '--read', 'get visits', '--local'), /^"28" at C/);
  const states = new Set<string>();
  for (const uid of ['A', 'B', 'C']) {
    const { stdout } = await client(cluster, uid, '--status');
    assert.match(
      stdout,
      /\n {2}log {7}(no links|links [4-7] to 7), a snapshot of everything before inst/,
    );
    assert.doesNotMatch(stdout, /\n {2}value/); // the latest command is not a value
    states.add(/\n {2}state {5}1 key, digest ([0-9a-f]{8})\n/.exec(stdout)?.[1] ?? uid);
  }
  assert.equal(states.size, 1);
  assert.match((await client(cluster, 'A', '--status', '--json')).stdout, /"log":\{"firstKept":/);
});

test('a server started without --store refuses a query, and suggests that flag', async (t) => {
  const cluster = await startCluster(t);
  const exit = await client(cluster, 'A', '--read', 'get color');
  assert.equal(exit.code, 1);
  assert.match(exit.stderr, /this server is not a store: start all servers with --store, /);
});
