/// <reference lib="dom" />
/** Renders the text and the buttons of an exercise. */

import type { Exercise } from '../exercise.ts';
import type { Goal } from '../goal.ts';
import { runningServers } from '../next-move.ts';
import { colouredTextView } from '../stage/coloured.ts';
import { EMPTY_SCENE } from '../stage/scene.ts';
import { button } from '../ui/controls.ts';
import { h } from '../ui/dom.ts';

/** The state and the actions that these views need from the page. */
interface ExercisePageApi {
  readonly exercise: Exercise;
  /** The page that follows once the exercise is solved. */
  readonly nextPage: { readonly label: string };
  /** Applies an action to the exercise, and renders the result. */
  readonly act: (action: (exercise: Exercise) => void) => void;
  /** Called when the user presses the main button, which the page's text calls the big button. */
  readonly press: () => void;
  /** Shows a URL with which the user can share the run. */
  readonly share: () => Promise<void>;
}

const SOLUTION_NOTE = 'The big button now plays a solution, one move at a time.';
const YOUR_MOVE_NOTE = 'Your move: pick a message, a server or a connection, or let time pass.';
const SERVER_STATUS_NOTE =
  'A server that “asks to accept” has answers from a quorum, and has sent out its value. ' +
  'A “waiting” value came from a client, and is not chosen yet.';

/** Renders the task, the status, and the hints or the result. */
export function exerciseTextView(page: ExercisePageApi): (Node | null)[] {
  const { exercise } = page;
  const { goal, statusText, progress } = exercise;
  const scene = exercise.scene ?? EMPTY_SCENE;
  const task =
    goal?.task ?? 'Give a value to a server. You decide which messages arrive, and when.';
  return [
    h('p.kicker', categoryLabel(goal)), // a small label above the title
    h('h2', goal?.title ?? 'You are the network'),
    h('p', colouredTextView(scene, task)),
    exercise.isShowingSolution ? h('p.quiet', SOLUTION_NOTE) : null,
    progress === 'open' && exercise.awaitsUserMove ? h('p', h('b', YOUR_MOVE_NOTE)) : null,
    statusText === ''
      ? null
      : h('p.verdict.last-move', { role: 'status' }, colouredTextView(scene, statusText)),
    progress === 'reached' ? reachedView(page) : null,
    progress === 'lost' ? unreachableView(page) : null,
    progress === 'open' ? hintsView(page) : null,
    h(
      'p.quiet',
      `Click a server to ${goal?.serverFault ?? 'crash'} it, or a connection to cut it. `,
      'Click a message to select it, and then deliver or drop it. ',
      '“Wait” lets time pass until a timer fires, for example to resend a message.',
    ),
    h('p.quiet', SERVER_STATUS_NOTE),
  ];
}

function categoryLabel(goal: Goal | null): string {
  if (goal === null) return 'Free play';
  const hasDisabledRule = goal.story.includes('\nbreak ');
  return hasDisabledRule ? 'Exercise: one rule is disabled' : 'Exercise';
}

/** Renders why the goal can no longer be reached. */
function unreachableView({ exercise }: ExercisePageApi): HTMLElement {
  const reason = exercise.unreachableReason ?? '';
  const text = `✗ ${reason} The goal cannot be reached from here: go back.`;
  return h('p.verdict.wrong', { role: 'status' }, text);
}

/** Renders the result of a solved exercise. */
function reachedView(page: ExercisePageApi): HTMLElement {
  const { exercise } = page;
  const hasViolation = exercise.session.violations.length > 0;
  const { lesson = '' } = exercise.goal ?? {};
  const solver = exercise.hasPlayedSolution ? 'This solution' : 'You';
  const shareLabel = exercise.hasPlayedSolution ? 'Share these moves' : 'Share your moves';
  const shareButton = button(shareLabel, 'share-violation', () => void page.share());
  return h(
    'div.verdict.right',
    { role: 'status' },
    h(
      'b',
      hasViolation ? `✓ ${solver} broke Paxos in ${exercise.moveCount} moves. ` : '✓ Solved. ',
    ),
    lesson,
    hasViolation ? h('div', shareButton) : null,
  );
}

function hintsView(page: ExercisePageApi): HTMLElement | null {
  const { goal, hintsShown } = page.exercise;
  if (goal === null) return null;
  const hintButton = button('A hint', 'hint', () =>
    page.act((exercise) => {
      exercise.hintsShown += 1;
    }),
  );
  return h(
    'div.hints',
    ...goal.hints.slice(0, hintsShown).map((hint) => h('p.quiet', hint)),
    hintsShown < goal.hints.length ? hintButton : null,
  );
}

/** Renders the buttons: undo, the main button, drop the next message, wait, and submit a value. */
export function exerciseStepsView(page: ExercisePageApi): (Node | null)[] {
  const { exercise } = page;
  const { progress, nextMessage, moveCount, nextValue, session } = exercise;
  const isOver = progress === 'reached';
  const label = isOver ? page.nextPage.label : exercise.mainButtonLabel;
  const cluster = session.stage;
  const running = cluster === null ? [] : runningServers(cluster);
  const back = () => page.act((current) => current.undo());
  return [
    button('◀ Back', 'lesson-back', back, {
      disabled: moveCount === 0,
      title: 'shortcut: left arrow',
    }),
    button(`${label} ▶`, 'press', () => page.press(), {
      class: 'strong',
      title: 'shortcut: right arrow',
    }),
    nextMessage === null
      ? null
      : button('Drop it', 'drop', () => page.act((current) => current.dropNextMessage()), {
          title: 'shortcut: x',
        }),
    button('Wait', 'wait', () => page.act((current) => current.wait()), { title: 'let time pass' }),
    h(
      'span.submit-buttons',
      { role: 'group', 'aria-label': 'client' },
      h('span', { 'aria-hidden': 'true' }, `Give “${nextValue}” to`),
      ...running.map(({ uid }) =>
        button(uid, `submit ${uid}`, () => page.act((current) => current.submitValue(uid)), {
          'aria-label': `give “${nextValue}” to ${uid}`,
        }),
      ),
    ),
  ];
}
