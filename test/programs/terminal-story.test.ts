/** Tests how `npm run story` lays a story out in a terminal. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findBug } from '../../src/learn/simulation/broken/all.ts';
import { findEndOfHarm } from '../../src/learn/simulation/story/abridged-output.ts';
import { executeStory } from '../../src/learn/simulation/story/story.ts';
import { judgeStory } from '../../src/learn/simulation/story/verdict.ts';
import { wrapProse } from '../../src/programs/common/print-prose.ts';
import { CHANGED_RUN, layOutStory, wrapComments } from '../../src/programs/story/terminal-story.ts';
import { readSourceFile } from '../support/sources.ts';

const STORY = readSourceFile('test/stories/06-stale-promise.txt');

function layOut(result: ReturnType<typeof executeStory>, columns = 80) {
  return layOutStory(result, findEndOfHarm(result, judgeStory(result).consequence), columns);
}

test('a story that matches its recording is printed whole, and fits the terminal', () => {
  const result = executeStory(STORY);
  assert.equal(`${layOut(result, Number.POSITIVE_INFINITY).join('\n')}\n`, STORY);
  assert.ok(layOut(result).every((row) => row.length <= 80));
});

test('a run that differs is labelled, marks one violation, and stops at its harm', () => {
  const rows = layOut(
    executeStory(STORY, () => findBug('careless-acceptor')?.replicaClass as never),
  );
  assert.equal(rows[0], CHANGED_RUN);
  assert.deepEqual(
    rows.filter((row) => row.startsWith('✗')),
    ['✗ the first violation is here: see the verdict below'],
  );
  assert.match(rows.slice(-2).join('\n'), /B ←A .*"x" is CHOSEN\n\(The run goes on/);
});

test('wrapComments reflows paragraphs, and keeps items and listings apart', () => {
  const comments = ['# one two three', '# four', '#', '#     npm run story', '## one two three'];
  const question = ['# ? one two', '#   three', '# - no', '# + yes'];
  assert.deepEqual(wrapComments([...comments, ...question], 10), [
    ...['# one two', '# three', '# four', '#', '#     npm run story', '## one two', '## three'],
    ...['# ? one', '#   two', '#   three', '# - no', '# + yes'],
  ]);
  assert.deepEqual(wrapComments(['# aaa bbb ccc', '# d'], 10), ['# aaa bbb', '# ccc d']);
});

test('wrapProse indents the rest of a verdict, and leaves commands and stacks whole', () => {
  const lines = ['✗ one two three', '    npm run story', '    at f (file.ts:1)'];
  assert.deepEqual(wrapProse(lines, 10), ['✗ one two', '  three', ...lines.slice(1)]);
});

test('a story without a recording stops at its harm too, but gets no label', () => {
  const commands = executeStory(STORY).steps.map(({ command }) => command);
  const story = commands.toSpliced(1, 0, 'break careless-acceptor').join('\n');
  const rows = layOut(executeStory(story));
  assert.equal(rows[0], 'cluster A B C');
  assert.match(rows.at(-1) ?? '', /^\(The run goes on/);
});

test('wrapComments keeps a command whole, and the items of a list apart', () => {
  const lines = ['# one two three', '# npm run story -- a.txt', '# 1. aaa bbb', '# 2. c'];
  const rows = ['# one two', '# three', lines[1], '# 1. aaa', '# bbb', '# 2. c'];
  assert.deepEqual(wrapComments(lines, 10), rows);
});
