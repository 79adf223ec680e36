/** Tests the book's links to lessons, exercises, stories and designs in the playground. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listFiles } from '../../../src/io/cli/list-files.ts';
import { ALL_DESIGNS, formatDesign } from '../../../src/learn/invent/designs.ts';
import { GOALS } from '../../../src/learn/playground/goals.ts';
import { LESSON_FOLLOW_UPS, lessonSlug } from '../../../src/learn/playground/lesson-follow-ups.ts';
import { RULE_NAMES } from '../../../src/learn/textbook/live/rules.ts';
import { MOMENTS, withoutRule } from '../../../src/learn/textbook/live/scripts.ts';
import { findBug } from '../../../src/simulator/bugs/all.ts';
import { CONTENTS, PROSE, readBookFile } from '../../support/book.ts';
import { STORY_NAMES } from '../../support/diagram-inputs.ts';
import { projectUrl } from '../../support/project.ts';

const isGoal = (name: string) => GOALS.some((goal) => goal.name === name);
const EXISTS: Readonly<Record<string, (name: string) => boolean>> = {
  lesson: (name) => name in LESSON_FOLLOW_UPS,
  exercise: isGoal,
  goal: isGoal,
  at: (name) => STORY_NAMES.includes(name),
  break: (name) => findBug(name) !== null,
  live: (name) =>
    [...Object.keys(MOMENTS), ...RULE_NAMES.map(withoutRule), 'v1/', 'v1/servers'].includes(name),
  invent: (name) => name.startsWith('tour') || ALL_DESIGNS.map(formatDesign).includes(name),
};

test('every place in the playground that the book names exists', () => {
  const places = [
    ...PROSE.matchAll(/#(lesson|exercise|goal|at|break|invent|live)=([a-z\d][\w,/-]*)/g),
  ];
  const unknown = places.filter(([, kind = '', name = '']) => !EXISTS[kind]?.(name));
  assert.deepEqual(
    unknown.map(([place]) => place),
    [],
  );
});

/** Returns the text that the playground shows for a lesson or a goal. */
function readPlace(kind: string, name: string): string {
  if (kind !== 'lesson') {
    const goal = GOALS.find((goal) => goal.name === name);
    return goal === undefined ? '' : [goal.title, goal.task, ...goal.hints, goal.lesson].join(' ');
  }
  const folder = 'test/stories/lessons/';
  const file = listFiles(projectUrl(folder), '.txt').find(
    (file) => lessonSlug(file) === `${name}.txt`,
  );
  const comments = readBookFile(`${folder}${file}`).match(/(?<=^#+ )(?!!).*/gm) ?? [];
  return comments.slice(1).join(' '); // the first comment names the format; `!` is output
}

test('a lesson or goal assumes no other lesson, and no term that the book has not reached', () => {
  const chapters = CONTENTS.filter(({ path }) => path.startsWith('src/docs/tutorial/'));
  const book = chapters.map(({ path }) => readBookFile(path)).join('\n');
  const entries = readBookFile('src/docs/glossary.adoc').match(/(?<=^\| link:\S+?\[)[^\]]+/gm);
  const terms = (entries ?? []).flatMap((entry) => entry.split(', '));
  const links = [...book.matchAll(/#(lesson|exercise|goal)=([\w-]+)/g)];
  assert.ok(terms.length > 0 && links.length > 0);
  for (const { 0: link, 1: kind = '', 2: name = '', index } of links) {
    const text = readPlace(kind, name);
    const taught = book.slice(0, book.indexOf('\n\n', index)).replaceAll(/\s+/g, ' ');
    const unexplained = terms.filter((term) => {
      const word = new RegExp(`(?<![a-z])${term}s?(?![a-z])`, 'i');
      return word.test(text) && !word.test(taught) && !text.includes(`*${term}*`);
    });
    assert.deepEqual(
      [...unexplained, ...(text.match(/(?<!this )\blessons?\b.{0,20}/gi) ?? [])],
      [],
      link,
    );
  }
});
