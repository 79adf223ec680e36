import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LEARNER_TESTS } from './learner-tests.ts';
import { findTestFiles } from './test-files.ts';
import { isWeekly, WEEKLY_FILES } from './weekly.ts';

test('the list of weekly files names only long tests that exist', () => {
  assert.deepEqual(
    findTestFiles('.long.ts').filter(isWeekly).toSorted(),
    WEEKLY_FILES.map((name) => `test/${name}.long.ts`).toSorted(),
  );
});

test("the list of the learner's tests names only folders and files that have tests", () => {
  const files = findTestFiles('.test.ts');
  for (const path of LEARNER_TESTS)
    assert.ok(
      files.some((file) => file.startsWith(`test/${path}`)),
      path,
    );
});
