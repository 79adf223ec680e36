/** Tests watching a directory of traces for changes. */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { sep } from 'node:path';
import { test } from 'node:test';
import { ConditionWaiter } from '../../src/programs/common/trace-reader.ts';
import { temporaryDirectory } from '../support/processes.ts';

test('ConditionWaiter.watch passes the canonical path of a directory to fs.watch', (t) => {
  const directory = temporaryDirectory(t);
  const watch = t.mock.method(fs, 'watch');
  syncBuiltinESMExports();
  const waiter = new ConditionWaiter();
  t.after(() => waiter.close());

  waiter.watch(`${directory}${sep}.`);
  assert.equal(watch.mock.calls[0]?.arguments[0], directory);
});
