/** The tutorial is one path: the README lists its chapters in order, and each leads to the next. */
import assert from 'node:assert/strict';
import { posix } from 'node:path';
import { test } from 'node:test';
import { CHAPTERS, readBookFile } from '../support/book.ts';

const TUTORIAL = 'src/docs/tutorial';
const ROWS = [...readBookFile('README.adoc').matchAll(/^\| link:(\S+)\[([0-9]+)\. (.+?)\]/gm)];
const READING_ORDER = ROWS.map(([, path = '']) => path);

test('the README numbers every chapter of the tutorial, and gives it its own title', () => {
  const files = CHAPTERS.filter((path) => posix.dirname(path) === TUTORIAL);
  assert.deepEqual(READING_ORDER.toSorted(), files);
  for (const [index, [, path = '', number, title]] of ROWS.entries()) {
    assert.equal(Number(number), index + 1, path);
    assert.equal(readBookFile(path).split('\n')[0], `= ${title}`);
  }
});

// A code host shows no "Next" button.
test('each chapter before "Build it" ends with a link to the next one', () => {
  const [, ...following] = READING_ORDER;
  for (const [index, path] of READING_ORDER.entries()) {
    if (path === `${TUTORIAL}/build-it.adoc`) return;
    const ending = readBookFile(path).split('\n\n').at(-1) ?? '';
    assert.match(ending, new RegExp(`link:${posix.basename(following[index] ?? '')}\\[`), path);
  }
});
