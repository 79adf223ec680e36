/** Tests the wrapping of prose. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { proseColumns, wrapColumns } from '../../src/trace/wrap-columns.ts';

test('wrapColumns breaks between words, and keeps the indentation', () => {
  assert.deepEqual(wrapColumns('  one two three', 9), ['  one two', '  three']);
  assert.deepEqual(wrapColumns('# one two', 5, { indent: '# ' }), ['# one', '# two']);
  assert.deepEqual(wrapColumns('日本語 日本語', 12), ['日本語', '日本語']);
});

test('wrapColumns splits neither a long word nor a short quotation', () => {
  assert.deepEqual(wrapColumns('a /a/long/path b', 5), ['a', '/a/long/path', 'b']);
  assert.deepEqual(wrapColumns('B learns "set  a 1".', 14), ['B learns', '"set  a 1".']);
});

test('proseColumns is the width of a terminal, and lets a pipe have whole lines', () => {
  assert.equal(proseColumns({ isTTY: true, columns: 60 }), 60);
  assert.equal(proseColumns({ isTTY: true, columns: 0 }), 80);
  const text = 'word '.repeat(99).trim();
  assert.deepEqual(wrapColumns(text, proseColumns({})), [text]);
});
