/** End-to-end test of the store's commands and queries with real processes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertPrints, client, startCluster, startProgram } from '../support/processes.ts';

test('a server with --store answers commands and queries, and explains invalid ones', async (t) => {
  const cluster = await startCluster(t, { master: true, flags: ['--store'] });
  const blue = await client(cluster, 'A', 'set color "dark blue"');
  assertPrints(blue, /^"ok", chosen in instance [0-9]+, answered by [ABC]\n$/);
  const swapped = await client(cluster, 'B', 'swap color red green');
  assert.match(swapped.stdout, /^"it is something else by now" \(a failure\), chosen in /);
  assertPrints(await client(cluster, 'A', '--read', 'get color'), /^"dark blue", answered by /);
  assertPrints(await client(cluster, 'A', '--read', 'get shape'), /^there is nothing, answered/);
  const byQuorum = await client(cluster, 'C', '--read', '--quorum', 'get color');
  assertPrints(byQuorum, /^"dark blue", answered by /);
  const local = await client(cluster, 'C', '--read', 'keys', '--local');
  assert.match(local.stdout, /^".*" at C; it may be stale\n$/);

  const invalid = await client(cluster, 'A', 'paint color blue');
  assert.equal(invalid.code, 1);
  assert.match(
    invalid.stderr,
    /^error: refused permanently: [ABC] says: it is none of these: set KEY/,
  );
  const query = await client(cluster, 'A', 'get color');
  assert.match(query.stderr, /send it with --read\n$/);
  const commandAsQuery = await client(cluster, 'A', '--read', 'set color blue');
  assert.match(commandAsQuery.stderr, /without --read\n$/);
});

test('a server with --lease-reads answers a query, and refuses --quorum', async (t) => {
  const flags = ['--store', '--lease-reads'];
  const cluster = await startCluster(t, { uids: ['A'], master: true, flags });
  assertPrints(await client(cluster, 'A', '--read', 'get color'), /^there is nothing, answered/);
  const byQuorum = await client(cluster, 'A', '--read', '--quorum', 'get color');
  assert.match(byQuorum.stderr, /without --quorum/);
});

test('the client exits with 3 if a command fails, also with --json and piped lines', async (t) => {
  const cluster = await startCluster(t, { uids: ['A'], flags: ['--store'] });
  const pipe = (lines: string) => {
    const args = ['A', '--cluster', cluster.clusterFile];
    const program = startProgram(t, 'client.ts', args, { hasInput: true });
    program.type(lines);
    program.endInput();
    return program.end();
  };
  assert.equal((await pipe('lock job alice 600000\nset a 1\n')).code, 0);
  for (const args of [
    ['lock job bob 1000'],
    ['swap a 2 3', '--json'],
    ['set a 2 if none'],
    ['all "set b 1" "held job 99"'],
  ]) {
    assert.equal((await client(cluster, 'A', ...args)).code, 3, args[0]);
  }
  const { code, stdout } = await pipe('swap a 2 3\nset b 1\n');
  assert.equal(code, 3);
  assert.match(stdout, /^.*\(a failure\).*\n"ok", /);
});
