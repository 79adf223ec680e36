/// <reference lib="dom" />
/**
 * Renders the text of a lesson: its paragraphs, its question, and the follow-up exercise.
 *
 * `app` is the state of the lessons, and `h` creates an HTML element.
 */

import { GOALS } from '../goals.ts';
import type { PageQuestion, Verdict } from '../lesson.ts';
import { LESSON_FOLLOW_UPS, lessonSlug } from '../lesson-follow-ups.ts';
import { quorumAttempts } from '../quorum-attempts.ts';
import { EMPTY_SCENE } from '../scene.ts';
import { bookReferenceView } from './book.ts';
import { colouredTextView as colouredIn } from './coloured.ts';
import { button } from './controls.ts';
import { h, type Props } from './dom.ts';
import type { LessonsState } from './lessons.ts';

/** Renders text with each value in its colour. */
function coloured(app: LessonsState, text: string): HTMLElement {
  return colouredIn(app.scene ?? EMPTY_SCENE, text);
}

export function lessonTextView(app: LessonsState): (Node | null)[] {
  const { lesson } = app;
  const { heading, paragraphs, asked: question } = lesson.page;
  return [
    app.notice === '' ? null : h('p.notice', { role: 'status' }, app.notice),
    h('p.kicker', lesson.title),
    verdictView(app, lesson.verdict),
    h('h2', coloured(app, heading)),
    ...paragraphs.map((text) => h('p', coloured(app, text))),
    question === null ? null : questionView(app, question),
    LESSON_FOLLOW_UPS[lessonSlug(app.name)]?.hasQuorums === true ? quorumsView(app) : null,
    lesson.isOver ? followUpView(app) : null,
  ];
}

function questionView(app: LessonsState, { text, answers }: PageQuestion): HTMLElement {
  const chosen = app.lesson.answer;
  return h(
    'div',
    {
      class: chosen === null ? 'question' : 'question answered',
      role: 'group',
      'aria-label': text,
    },
    h('p', coloured(app, text)),
    ...answers.map((answer, index) =>
      h(
        'button',
        {
          type: 'button',
          'data-key': `answer ${index + 1}`,
          'aria-pressed': chosen === index ? 'true' : 'false',
          onclick: () => app.selectAnswer(index),
        },
        coloured(app, answer.text),
      ),
    ),
    chosen === null ? null : h('p.quiet', 'Press the big button to see the answer.'),
  );
}

/** Renders all quorums side by side, to show that each has a server that reports the value. */
function quorumsView(app: LessonsState): HTMLElement | null {
  const quorums = quorumAttempts(app.scene ?? EMPTY_SCENE, app.lesson.session.events);
  if (quorums.length === 0) return null;
  // `isNow` marks the quorum that has promised in the current round.
  return h(
    'ul.quorums',
    { 'aria-label': 'every quorum' },
    ...quorums.map(({ uids, isNow, result }) => {
      const props: Props = isNow ? { class: 'now', 'aria-current': 'true' } : {};
      return h('li', props, h('b', uids.join(' and ')), ' ', coloured(app, result));
    }),
  );
}

/** Renders whether the user's answer was right, with the explanation. */
function verdictView(app: LessonsState, verdict: Verdict | null): HTMLElement | null {
  if (verdict === null) return null;
  const { chosen, right } = verdict;
  if (chosen?.isRight === true) {
    return h(
      'div.verdict.right',
      { role: 'status' },
      h('b', '✓ You were right. '),
      coloured(app, right.why),
    );
  }
  const correction =
    chosen === null ? [] : [h('b', '✗ Not quite. '), coloured(app, chosen.why), h('br')];
  return h(
    'div',
    { class: chosen === null ? 'verdict' : 'verdict wrong', role: 'status' },
    ...correction,
    h('b', coloured(app, `${right.text}. `)),
    coloured(app, right.why),
  );
}

function followUpView(app: LessonsState): HTMLElement | null {
  const followUp = LESSON_FOLLOW_UPS[lessonSlug(app.name)];
  const goal = GOALS.find(({ name }) => name === followUp?.goal);
  if (followUp === undefined || goal === undefined) return null;
  return h(
    'div.question.after',
    h('p', 'Now try it yourself'),
    h('p.task', coloured(app, goal.task)),
    app.hasNextLesson
      ? button('Skip to the next lesson', 'skip-exercise', () => app.open(app.index + 1))
      : null,
    bookReferenceView(followUp),
  );
}
