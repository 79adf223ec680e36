/// <reference lib="dom" />
/** Renders the text of a lesson: its paragraphs, its question, and the follow-up exercise. */

import { GOALS } from '../goals.ts';
import type { Lesson, Verdict } from '../lesson.ts';
import { LESSON_FOLLOW_UPS } from '../lesson-follow-ups.ts';
import { quorumAttempts } from '../quorum-attempts.ts';
import type { Scene } from '../stage/scene.ts';
import { button } from '../ui/controls.ts';
import { type Child, h, type Props } from '../ui/dom.ts';
import { bookReferenceView, isOpenedFromBook } from './book.ts';
import type { Controller } from './controller.ts';

/** Renders text, and colours each proposed value that it mentions. */
export type Colour = (text: string) => HTMLElement;

export function lessonTextView(
  { playground }: Controller,
  lesson: Lesson,
  scene: Scene,
  colour: Colour,
): Child[] {
  const { step, session, progress } = playground;
  const { heading, paragraphs } = lesson.pageAt(step);
  const { followUp } = lesson;
  const quorums = followUp?.hasQuorums ? quorumAttempts(scene, session.events) : [];
  // The quorums stand side by side, to show that each has a server with the chosen value.
  const quorumViews = quorums.map(({ uids, isNow, result }) => {
    const props: Props = isNow ? { class: 'now', 'aria-current': 'true' } : {};
    return h('li', props, h('b', uids.join(' and ')), ' ', colour(result));
  });
  const isRead = progress === 'reached' && followUp !== undefined && !isOpenedFromBook();
  return [
    h('p.kicker', lesson.title),
    verdictView(lesson.verdictAt(step), colour),
    h('h2', colour(heading)),
    ...paragraphs.map((text) => h('p', colour(text))),
    quorums.length > 0 && h('ul.quorums', { 'aria-label': 'every quorum' }, ...quorumViews),
    isRead && bookReferenceView(followUp),
  ];
}

/** Renders whether the user's answer was right, with the explanation. */
function verdictView(verdict: Verdict | null, colour: Colour): Child {
  if (verdict === null) return null;
  const { chosen, right } = verdict;
  if (chosen?.isRight) return h('p.verdict.right', h('b', '✓ You were right. '), colour(right.why));
  const solution = [h('b', colour(`${right.text}. `)), colour(right.why)];
  if (chosen === null) return h('p.verdict', ...solution);
  const objection = colour(`${chosen.text}? ${chosen.why}`);
  return h('p.verdict.wrong', h('b', '✗ Not quite. '), objection, h('br'), ...solution);
}

/** Renders the page's question, or at the lesson's end its exercise. */
export function lessonPromptView(app: Controller, lesson: Lesson, colour: Colour): Child {
  const { step, progress } = app.playground;
  if (progress === 'reached') return followUpView(lesson, colour);
  const { asked } = lesson.pageAt(step);
  if (asked === null) return null;
  const answers = asked.answers.map(({ text }, index) =>
    button(colour(text), `answer ${index + 1}`, () => selectAnswer(app, index), {
      'aria-pressed': String(lesson.answers.get(step) === index),
    }),
  );
  const props = { role: 'group', 'aria-label': asked.text };
  // The note has its room from the start, so that the answers do not move under the finger.
  const style = lesson.answers.has(step) ? null : 'visibility:hidden';
  const note = h('p.note', { style }, 'Press the big button to see the answer.');
  return h('div.question', props, h('p', colour(asked.text)), ...answers, note);
}

/** Records an answer to the question on the page. Returns false if there is no such answer. */
export function selectAnswer(app: Controller, index: number): boolean {
  const { lesson, step } = app.playground;
  if (lesson?.pageAt(step).asked?.answers[index] === undefined) return false;
  app.act(() => lesson.answers.set(step, index));
  return true;
}

/** Renders the exercise that follows a lesson, and the alternative to the main button. */
function followUpView({ slug, followUp }: Lesson, colour: Colour): Child {
  const goal = GOALS.find(({ name }) => name === followUp?.goal);
  if (slug === null || goal === undefined) return null;
  const slugs = Object.keys(LESSON_FOLLOW_UPS);
  const next = slugs[slugs.indexOf(slug) + 1];
  return h(
    'div.question.follow-up',
    h('p', 'Now try it yourself'),
    h('p.task', colour(goal.task)),
    isOpenedFromBook()
      ? button('Try the exercise', 'try-exercise', () => location.assign(`#exercise=${goal.name}`))
      : next !== undefined &&
          button('Skip to the next lesson', 'skip', () => location.assign(`#lesson=${next}`)),
  );
}
