import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findTestFiles } from './test-files.ts';
import { isWeekly, WEEKLY_FILES } from './weekly.ts';

test('the list of weekly files names only long tests that exist', () => {
  assert.deepEqual(
    findTestFiles('.long.ts').filter(isWeekly).toSorted(),
    WEEKLY_FILES.map((name) => `test/${name}.long.ts`).toSorted(),
  );
});
