/** Tests that simulated store histories are linearizable, and that altered ones are not. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseSafeInteger } from '../../src/store/machine/state-machine.ts';
import {
  findStoreContradiction,
  type StoreOperation,
} from '../../src/trace/checker/store-history.ts';
import { quickOrLong } from '../support/extent.ts';
import { runSeeds } from '../support/run-seeds.ts';

test('a simulated store history fails the checker if one answer is altered', () => {
  const outcomes = runSeeds({ leases: false, store: true }, 3, { seeds: quickOrLong(2, 12) });
  let mutants = 0;
  for (const { storeHistory } of outcomes) mutants += assertNoAnswerCanChange(storeHistory);
  assert.ok(mutants > quickOrLong(0, 5), `${mutants}`);
});

/** Asserts that altering the last sum's answer or time is detected. Returns the mutant count. */
function assertNoAnswerCanChange(history: readonly StoreOperation[]): number {
  assert.equal(findStoreContradiction(history), null);
  const last = history.findLastIndex(isSum);
  const operation = history[last];
  if (operation === undefined) return 0;
  const sum = { ...operation, answer: `${Number(operation.answer) + 1_000_000_007}` };
  // Moving the operation to the start is a violation only if its sum needs earlier changes.
  const early = { ...operation, call: -2, return: -1 };
  const isEarlySum = operation.answer !== operation.line.split(' ')[2];
  const mutants = isEarlySum ? [sum, early] : [sum];
  for (const mutant of mutants) {
    assert.notEqual(findStoreContradiction(history.with(last, mutant)), null);
  }
  return mutants.length;
}

function isSum({ line, outcome, answer }: StoreOperation): boolean {
  return outcome === 'ok' && line.startsWith('add') && parseSafeInteger(answer ?? '') !== null;
}
