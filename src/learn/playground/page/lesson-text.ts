/// <reference lib="dom" />
/** Renders the text of a lesson: its paragraphs, its question, and the follow-up exercise. */

import { GOALS } from '../goals.ts';
import type { PageQuestion, Verdict } from '../lesson.ts';
import { LESSON_FOLLOW_UPS, lessonSlug } from '../lesson-follow-ups.ts';
import { quorumAttempts } from '../quorum-attempts.ts';
import { colouredTextView } from '../stage/coloured.ts';
import { EMPTY_SCENE } from '../stage/scene.ts';
import { button } from '../ui/controls.ts';
import { h, type Props } from '../ui/dom.ts';
import { bookReferenceView, isOpenedFromBook } from './book.ts';
import type { LessonsState } from './lessons.ts';

/** Renders text, and colours each proposed value that it mentions. */
function coloured(lessons: LessonsState, text: string): HTMLElement {
  return colouredTextView(lessons.scene ?? EMPTY_SCENE, text);
}

/** Renders the current page of the open lesson. The last page also shows the follow-up exercise. */
export function lessonTextView(
  lessons: LessonsState,
  tryGoal: (name: string) => void,
): (Node | null)[] {
  const { lesson } = lessons;
  const { heading, paragraphs, asked } = lesson.page;
  const misfit = lessons.isBuiltIn ? lesson.misfit : null;
  const notice =
    misfit === null
      ? lessons.notice
      : `This lesson no longer fits the edited code: ${misfit}. ` +
        'The picture shows what the code does; the text may be wrong.';
  return [
    notice === '' ? null : h('p.notice', { role: 'status' }, notice),
    h('p.kicker', lesson.title),
    verdictView(lessons, lesson.verdict),
    h('h2', coloured(lessons, heading)),
    ...paragraphs.map((text) => h('p', coloured(lessons, text))),
    asked === null ? null : questionView(lessons, asked),
    LESSON_FOLLOW_UPS[lessonSlug(lessons.name)]?.hasQuorums === true ? quorumsView(lessons) : null,
    lesson.isOver ? followUpView(lessons, tryGoal) : null,
  ];
}

function questionView(lessons: LessonsState, { text, answers }: PageQuestion): HTMLElement {
  const selectedIndex = lessons.lesson.answer; // null until the user has picked an answer
  return h(
    'div',
    {
      class: selectedIndex === null ? 'question' : 'question answered',
      role: 'group',
      'aria-label': text,
    },
    h('p', coloured(lessons, text)),
    ...answers.map((answer, index) =>
      h(
        'button',
        {
          type: 'button',
          'data-key': `answer ${index + 1}`,
          'aria-pressed': selectedIndex === index ? 'true' : 'false',
          onclick: () => lessons.selectAnswer(index),
        },
        coloured(lessons, answer.text),
      ),
    ),
    selectedIndex === null ? null : h('p.quiet', 'Press the big button to see the answer.'),
  );
}

/** Renders all quorums side by side, to show that each has a server with the chosen value. */
function quorumsView(lessons: LessonsState): HTMLElement | null {
  const quorums = quorumAttempts(lessons.scene ?? EMPTY_SCENE, lessons.lesson.session.events);
  if (quorums.length === 0) return null;
  return h(
    'ul.quorums',
    { 'aria-label': 'every quorum' },
    ...quorums.map(({ uids, isNow, result }) => {
      const props: Props = isNow ? { class: 'now', 'aria-current': 'true' } : {};
      return h('li', props, h('b', uids.join(' and ')), ' ', coloured(lessons, result));
    }),
  );
}

/** Renders whether the user's answer was right, with the explanation. */
function verdictView(lessons: LessonsState, verdict: Verdict | null): HTMLElement | null {
  if (verdict === null) return null;
  const { chosen, right } = verdict;
  if (chosen?.isRight === true) {
    return h(
      'div.verdict.right',
      { role: 'status' },
      h('b', '✓ You were right. '),
      coloured(lessons, right.why),
    );
  }
  const correction =
    chosen === null ? [] : [h('b', '✗ Not quite. '), coloured(lessons, chosen.why), h('br')];
  return h(
    'div',
    { class: chosen === null ? 'verdict' : 'verdict wrong', role: 'status' },
    ...correction,
    h('b', coloured(lessons, `${right.text}. `)),
    coloured(lessons, right.why),
  );
}

/** Renders the exercise that follows a lesson, and the alternative to the main button. */
function followUpView(lessons: LessonsState, tryGoal: (name: string) => void): HTMLElement | null {
  const followUp = LESSON_FOLLOW_UPS[lessonSlug(lessons.name)];
  const goal = GOALS.find(({ name }) => name === followUp?.goal);
  if (followUp === undefined || goal === undefined) return null;
  const skip = () => lessons.open(lessons.index + 1);
  const choices = isOpenedFromBook()
    ? [button('Try the exercise', 'try-exercise', () => tryGoal(goal.name))]
    : [
        lessons.hasNextLesson ? button('Skip to the next lesson', 'skip-exercise', skip) : null,
        bookReferenceView(followUp),
      ];
  return h(
    'div.question.follow-up',
    h('p', 'Now try it yourself'),
    h('p.task', coloured(lessons, goal.task)),
    ...choices,
  );
}
