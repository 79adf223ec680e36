/** End-to-end test of the store's commands and queries with real processes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertPrints, client, startCluster } from '../../support/processes.ts';

test('a server with --store answers commands and queries, and explains invalid ones', async (t) => {
  const cluster = await startCluster(t, { master: true, flags: ['--store'] });
  const blue = await client(cluster, 'A', 'set color "dark blue"', '--wait');
  assertPrints(blue, /^"ok", chosen in instance [0-9]+, answered by [ABC]\n$/);
  const swapped = await client(cluster, 'B', 'swap color red green', '--wait');
  assertPrints(swapped, /^"it is something else by now" \(a failure\), chosen in /);
  assertPrints(await client(cluster, 'A', '--read', 'get color'), /^"dark blue", answered by /);
  assertPrints(await client(cluster, 'A', '--read', 'get shape'), /^there is nothing, answered/);
  const byQuorum = await client(cluster, 'C', '--read', '--quorum', 'get color');
  assert.match(byQuorum.stderr, /without --quorum/);
  const local = await client(cluster, 'C', '--read', 'keys', '--local');
  assert.match(local.stdout, /^".*" at C; it may be stale\n$/);

  const invalid = await client(cluster, 'A', 'paint color blue', '--wait');
  assert.equal(invalid.code, 1);
  assert.match(
    invalid.stderr,
    /^error: refused permanently: [ABC] says: it is none of these: set KEY/,
  );
  const query = await client(cluster, 'A', 'get color', '--wait');
  assert.match(query.stderr, /; try: --read "get color"\n$/);
  const commandAsQuery = await client(cluster, 'A', '--read', 'set color blue');
  assert.match(commandAsQuery.stderr, /without --read; try: "set color blue" --wait\n$/);
});
