/** Tests how `npm run story` lays a story out in a terminal. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wrapProse } from '../../../src/io/cli/print-prose.ts';
import {
  CHANGED_RUN,
  formatPageBreak,
  layOutStory,
  wrapComments,
} from '../../../src/programs/story/terminal-story.ts';
import { findBug } from '../../../src/simulator/bugs/all.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { readSourceFile } from '../../support/sources.ts';

const STORY = readSourceFile('test/stories/06-stale-promise.txt');

test('a story that matches its recording is printed whole, and fits the terminal', () => {
  const result = executeStory(STORY);
  assert.equal(`${layOutStory(result, Number.POSITIVE_INFINITY).join('\n')}\n`, STORY);
  assert.ok(layOutStory(result, 80).every((row) => row.length <= 80));
});

test('a run that differs is labelled, and its reports are wrapped', () => {
  const result = executeStory(STORY, () => findBug('careless-acceptor')?.replicaClass as never);
  const rows = layOutStory(result, 80);
  assert.equal(rows[0], CHANGED_RUN);
  assert.ok(rows.some((row) => row.startsWith('✗ violates')));
  assert.ok(rows.every((row) => row.length <= 80));
});

test('a verdict begins a new screen only if the story does not fit above it', () => {
  assert.equal(formatPageBreak(23, 24), '\n');
  assert.equal(formatPageBreak(100, 0), '\n');
  assert.ok(formatPageBreak(24, 24).startsWith(`${'\n'.repeat(23)}\u001b[23AThe verdict`));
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

test('wrapComments keeps an indented command whole, and the items of a list apart', () => {
  const lines = ['# one two three', '#     npm run story -- a.txt', '# 1. aaa bbb', '# 2. c'];
  const rows = ['# one two', '# three', lines[1], '# 1. aaa', '# bbb', '# 2. c'];
  assert.deepEqual(wrapComments(lines, 10), rows);
});
