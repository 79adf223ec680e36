/** Tests how `npm run rewrite` finds a listing's lines in an edited file. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findClosestPassage, findEditedRegion } from './rewrite/closest-passage.ts';

const METHOD = 'save(state) {\n  write(state);\n  sync(disk);\n}';
const COMMENT = '/**\n * Saves.\n */\n';
const LINES =
  `/** Loads. */\nload() {\n  read(disk);\n}\n\n${COMMENT}${METHOD}\n\nstop() {\n}`.split('\n');

for (const [edit, quoted, expected] of [
  ['no edit', METHOD, METHOD],
  ['a renamed local', METHOD.replaceAll('state', 'next'), METHOD],
  ['a renamed method', METHOD.replace('save', 'store'), METHOD],
  ['added lines', 'save(state) {\n}', METHOD],
  ['a removed line', METHOD.replace('\n', '\n  check();\n'), METHOD],
  [
    'a removed last line',
    '  write(state);\n  sync(disk);\n  check();',
    '  write(state);\n  sync(disk);',
  ],
  ['a reworded comment that grew', `/** Old. */\n${METHOD}`, COMMENT + METHOD],
  ['a reworded comment', '/** Reads it. */', '/** Loads. */'],
  ['a deleted method', 'lead() {\n  ask(peers);\n  count();\n}', null],
] as const) {
  test(`findClosestPassage finds ${expected ? 'the new lines' : 'nothing'} after ${edit}`, () => {
    const found = findClosestPassage(quoted.split('\n'), LINES);
    assert.equal(found && LINES.slice(found.start, found.end).join('\n'), expected);
  });
}

test('findClosestPassage includes the end of a statement that has been wrapped', () => {
  const lines = ['if (isOld(sender, id))', '  return false;', 'count();'];
  assert.deepEqual(findClosestPassage(['if (isOld(from, id)) return false;'], lines), {
    start: 0,
    end: 2,
  });
});

test('findEditedRegion leaves out similar lines that the file had before', () => {
  const original = ['save(a);', 'save(b);', 'save(c);'];
  const regionIn = (...lines: string[]) => findEditedRegion(['save(b);'], original, lines);
  assert.deepEqual(regionIn('save(a);', 'write(x);', 'save(c);'), { start: 1, end: 2 });
  assert.deepEqual(regionIn('save(a);', 'save(c);'), { start: 1, end: 1 });
});
