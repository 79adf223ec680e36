/** `client.ts --parallel`, which sends several values at once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertPrints, client, prepareCluster, startCluster } from '../../support/processes.ts';

test('--parallel gets each value chosen, and prints the answers in the order given', async (t) => {
  const cluster = await startCluster(t, { uids: ['A'] });
  const exit = await client(cluster, 'A', '--parallel', 'plum', ' a b ', 'plum');
  assertPrints(exit, /^"plum": chosen .*\n" a b ": chosen .*\n"plum": chosen .*\n$/);
  assert.equal(new Set(exit.stdout.match(/instance \d+/g)).size, 3);
});

test('--parallel names each value that is not confirmed, and exits with 1', async (t) => {
  const cluster = await prepareCluster(t);
  const { code, stderr } = await client(cluster, 'A', '--timeout', '1', '--parallel', 'a', 'b');
  assert.equal(code, 1);
  assert.match(stderr, /^"a": no server.*^"b": no server.*not confirmed: 2 of 2 values/ms);
});

test('--parallel refuses a value before it, any other action, and a mistyped flag', async (t) => {
  const cluster = await prepareCluster(t);
  for (const other of ['plum', '--read', '--no-wait']) {
    assert.equal((await client(cluster, 'A', other, '--parallel', 'pear')).code, 2, other);
  }
  for (const typo of ['–timeout', '--raed']) {
    assert.equal((await client(cluster, 'A', '--parallel', typo, 'pear')).code, 2, typo);
  }
});
