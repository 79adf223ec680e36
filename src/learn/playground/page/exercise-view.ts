/// <reference lib="dom" />
/** Renders the text and the buttons of an exercise. */

import type { Exercise } from '../exercise.ts';
import type { Goal } from '../goal.ts';
import { EMPTY_SCENE } from '../scene.ts';
import { coloured } from './coloured.ts';
import { button } from './controls.ts';
import { h } from './dom.ts';

/** The state and the actions that these views need from the page. */
interface ExercisePageApi {
  readonly exercise: Exercise;
  /** A URL that replays this run. Empty until the user asks for it. */
  readonly shared: string;
  readonly act: (action: (exercise: Exercise) => void) => void;
  readonly press: () => void;
  readonly share: () => Promise<void>;
}

export function exerciseTextView(page: ExercisePageApi): (Node | null)[] {
  const { exercise } = page;
  const { goal, said: statusText, progress } = exercise;
  const scene = exercise.scene ?? EMPTY_SCENE;
  const task =
    goal?.task ?? 'You decide what arrives, and when. Give a value to a server, and go on.';
  return [
    h('p.kicker', categoryLabel(goal)),
    h('h2', goal?.title ?? 'You are the network'),
    h('p', coloured(scene, task)),
    statusText === '' ? null : h('p.verdict', { role: 'status' }, coloured(scene, statusText)),
    progress === 'reached' ? reachedView(page) : null,
    progress === 'lost' ? unreachableView(page) : null,
    progress === 'open' ? hintsView(page) : null,
    h(
      'p.quiet',
      'Click a server to crash it, and a link to cut it. Click a message to',
      ' choose it: then deliver it, or lose it.',
    ),
  ];
}

function categoryLabel(goal: Goal | null): string {
  if (goal === null) return 'Free play';
  return goal.story.includes('\nbreak ') ? 'One rule is off: break it' : 'Exercise';
}

function unreachableView({ exercise }: ExercisePageApi): HTMLElement {
  const text = `✗ ${exercise.whyLost ?? ''} The goal is out of reach: go back one step.`;
  return h('p.verdict.wrong', { role: 'status' }, text);
}

function reachedView(page: ExercisePageApi): HTMLElement {
  const { exercise, shared } = page;
  const hasViolation = exercise.session.violations.length > 0;
  const urlField = h('input', {
    readonly: true,
    value: shared,
    'data-key': 'address',
    'aria-label': 'URL that replays this run',
  });
  const isUrlShown = hasViolation && shared !== '';
  return h(
    'div.verdict.right',
    { role: 'status' },
    h('b', hasViolation ? `✓ You made Paxos lie in ${exercise.moves} moves. ` : '✓ Reached. '),
    exercise.goal?.lesson ?? '',
    hasViolation && !isUrlShown
      ? button('Show others how', 'share-lie', () => void page.share())
      : null,
    isUrlShown ? h('p', 'This URL replays your run:') : null,
    isUrlShown ? urlField : null,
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

export function exerciseStepsView(page: ExercisePageApi): (Node | null)[] {
  const { exercise } = page;
  const { progress, next, moves, value, session } = exercise;
  const isOver = progress === 'reached';
  const label = isOver ? 'Go on' : exercise.label;
  const running = (session.stage?.cards ?? []).filter(({ condition }) => condition === 'running');
  const back = () => page.act((current) => current.back());
  return [
    button('◀ Back', 'lesson-back', back, { disabled: moves === 0, title: 'left arrow' }),
    button(`${label} ▶`, 'press', () => page.press(), { class: 'strong', title: 'right arrow' }),
    next === null
      ? null
      : button('Lose it', 'lose', () => page.act((current) => current.lose()), { title: 'x' }),
    next === null
      ? null
      : button('Let time pass', 'wait', () => page.act((current) => current.wait())),
    h(
      'span.asks',
      { role: 'group', 'aria-label': `a client gives “${value}” to` },
      h('span', { 'aria-hidden': 'true' }, `a client gives “${value}” to`),
      ...running.map(({ uid }) =>
        button(uid, `ask ${uid}`, () => page.act((current) => current.ask(uid)), {
          'aria-label': `give “${value}” to ${uid}`,
        }),
      ),
    ),
  ];
}
