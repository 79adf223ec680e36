/** Tests the layout of help texts. `help-examples.long.ts` checks the help of every program. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatHelpList, wrapHelp } from '../../../src/io/cli/program.ts';

test('wrapHelp wraps a paragraph, and keeps an indented example whole', () => {
  assert.deepEqual(wrapHelp('one two three', 9), ['one two', 'three']);
  assert.deepEqual(wrapHelp('  npm run demo', 9), ['  npm run demo']);
});

test('wrapHelp keeps a command after a colon whole', () => {
  const command = 'node --import tsx server.ts A --master';
  assert.deepEqual(wrapHelp(`Example: ${command}`, 30), ['Example:', command]);
});

test('wrapHelp continues a description in its own column, or below a long term', () => {
  assert.deepEqual(wrapHelp('  --seed <N>  the seed of the random sample', 36), [
    '  --seed <N>  the seed of the random',
    '              sample',
  ]);
  assert.deepEqual(wrapHelp('  1. Agreement: at most one value', 28), [
    '  1. Agreement: at most one',
    '     value',
  ]);
  assert.deepEqual(wrapHelp('  npm start -- --master  elects a master', 30), [
    '  npm start -- --master',
    '      elects a master',
  ]);
});

test('formatHelpList aligns the descriptions, but not with that of a very long term', () => {
  const long = 'x'.repeat(60);
  const lines = formatHelpList(['a', 'abc', long].map((term) => [term, 'text']));
  assert.deepEqual(lines, ['a    text', 'abc  text', `${long}  text`]);
});

test('wrapHelp wraps at 80 columns for a pipe', () => {
  const rows = wrapHelp(`${'x'.repeat(78)} y z`, Number.POSITIVE_INFINITY);
  assert.deepEqual(rows, [`${'x'.repeat(78)} y`, 'z']);
});
