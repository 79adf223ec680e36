/** Tests the store's linearizability checker on a history that would take too long. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UndecidedError } from '../../../src/trace/checker/linearizability.ts';
import {
  findStoreContradiction,
  type StoreOperation,
} from '../../../src/trace/checker/store-history.ts';

test('the store history checker throws Undecided if the search space is too large', () => {
  const many = Array.from({ length: 40 }, (_, n): StoreOperation => {
    const line = `add n ${2 ** n}`;
    return { client: `c${n}`, line, outcome: 'unknown', answer: null, call: 0, return: null };
  });
  const last = {
    client: 'last',
    line: 'add n 0',
    answer: `${2 ** 41}`,
    call: 1,
    return: 2,
  } as const;
  const history = [...many, { ...last, outcome: 'ok' } as const];
  assert.throws(() => findStoreContradiction(history), UndecidedError);
});
