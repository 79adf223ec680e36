/** Tests the layout of the tables of measurements. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatTable } from '../../src/programs/print-table.ts';

const ROWS = [
  ['ms', 'default', 'b', 'MyStrategy'],
  ['one value', '3', '360', '83'],
];

test('formatTable makes each column as wide as its content', () => {
  assert.deepEqual(formatTable(ROWS, 35), [
    'ms         default    b  MyStrategy',
    'one value        3  360          83',
  ]);
});

test('formatTable repeats the labels for the columns that do not fit', () => {
  assert.deepEqual(formatTable(ROWS, 34), [
    'ms         default    b',
    'one value        3  360',
    '',
    'ms         MyStrategy',
    'one value          83',
  ]);
});
