/** Tests what a failed save does to a node's calls and its data. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { test } from 'node:test';
import { assertFails, COUNTER, PATIENT, prepareNodes } from '../support/nodes.ts';

test('a failed save stops a node, and after a restart a retry takes effect once', async (t) => {
  const { start } = await prepareNodes(t, 'A');
  const node = await start('A', COUNTER);
  assert.equal(await node.propose(1, PATIENT), 1);

  const fsync = t.mock.method(fs, 'fdatasyncSync', () => {
    throw Object.assign(new Error('the disk has failed'), { code: 'EIO' });
  });
  syncBuiltinESMExports();
  const { requestId, cause } = await assertFails(
    node.propose(10, PATIENT),
    'OUTCOME_UNKNOWN',
    /A\.journal cannot be written: the disk has failed/,
  ).finally(() => {
    fsync.mock.restore();
    syncBuiltinESMExports();
  });
  const failure = await node.stopped;
  assert.equal(failure?.code, 'STORAGE');
  assert.equal(cause, failure);
  await assertFails(node.propose(100), 'STOPPED', /cannot be written/);

  const restarted = await start('A', COUNTER);
  assert.equal(await restarted.propose(10, { ...PATIENT, requestId }), 11);
  assert.equal(await restarted.read(PATIENT), 11);
});
