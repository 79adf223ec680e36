/** Tests the book's links to lessons, exercises, stories and designs in the playground. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ALL_DESIGNS, formatDesign } from '../../src/learn/invent/designs.ts';
import { GOALS } from '../../src/learn/playground/goals.ts';
import { LESSON_FOLLOW_UPS } from '../../src/learn/playground/lesson-follow-ups.ts';
import { findBug } from '../../src/learn/simulation/broken/all.ts';
import { PROSE } from '../support/book.ts';
import { STORY_NAMES } from '../support/diagram-inputs.ts';

const isGoal = (name: string) => GOALS.some((goal) => goal.name === name);
const EXISTS: Readonly<Record<string, (name: string) => boolean>> = {
  lesson: (name) => name in LESSON_FOLLOW_UPS,
  exercise: isGoal,
  goal: isGoal,
  at: (name) => STORY_NAMES.includes(name),
  break: (name) => findBug(name) !== null,
  invent: (name) => name.startsWith('tour') || ALL_DESIGNS.map(formatDesign).includes(name),
};

test('every place in the playground that the book names exists', () => {
  const places = [...PROSE.matchAll(/#(lesson|exercise|goal|at|break|invent)=([a-z\d][\w,/-]*)/g)];
  const unknown = places.filter(([, kind = '', name = '']) => !EXISTS[kind]?.(name));
  assert.deepEqual(
    unknown.map(([place]) => place),
    [],
  );
});
