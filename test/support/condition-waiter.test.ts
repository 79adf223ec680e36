/** Tests watching a directory of traces for changes. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { sep } from 'node:path';
import { test } from 'node:test';
import { ConditionWaiter } from './condition-waiter.ts';
import { temporaryDirectory } from './processes.ts';

test('ConditionWaiter.watch passes the canonical path of a directory to fs.watch', (t) => {
  const directory = temporaryDirectory(t);
  const watch = t.mock.method(fs, 'watch');
  syncBuiltinESMExports();
  const waiter = new ConditionWaiter();
  t.after(() => waiter.close());

  waiter.watch(`${directory}${sep}.`);
  assert.equal(watch.mock.calls[0]?.arguments[0], directory);
});

test('ConditionWaiter polls if the system has no file watchers left', async (t) => {
  const watch = t.mock.method(fs, 'watch', () => assert.fail('ENOSPC'));
  syncBuiltinESMExports();
  const waiter = new ConditionWaiter();
  waiter.watch(temporaryDirectory(t));
  watch.mock.restore();
  syncBuiltinESMExports();

  let checks = 0;
  const isSecondCheck = () => ++checks === 2;
  assert.equal(await waiter.waitFor('a second check', isSecondCheck, () => '', 300_000), true);
});
