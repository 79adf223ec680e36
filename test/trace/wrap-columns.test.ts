/** Tests the wrapping of prose. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { proseColumns, wrap } from '../../src/trace/wrap-columns.ts';

test('wrap breaks between words, and keeps the indentation', () => {
  assert.deepEqual(wrap('  one two three', 9), ['  one two', '  three']);
  assert.deepEqual(wrap('# one two', 5, { indent: '# ' }), ['# one', '# two']);
  assert.deepEqual(wrap('日本語 日本語', 12), ['日本語', '日本語']);
});

test('wrap splits neither a long word nor a short quotation', () => {
  assert.deepEqual(wrap('a /a/long/path b', 5), ['a', '/a/long/path', 'b']);
  assert.deepEqual(wrap('B learns "set  a 1".', 14), ['B learns', '"set  a 1".']);
});

test('proseColumns is the width of a terminal, and lets a pipe have whole lines', () => {
  assert.equal(proseColumns({ isTTY: true, columns: 60 }), 60);
  assert.equal(proseColumns({ isTTY: true, columns: 0 }), 80);
  const text = 'word '.repeat(99).trim();
  assert.deepEqual(wrap(text, proseColumns({})), [text]);
});
