/// <reference lib="dom" />
/** Renders the toolbar of the expert view: the playback controls and the cluster settings. */

import { ALL_BUGS, findBug } from '../../../simulator/bugs/all.ts';
import { STOP_CONDITIONS, type StopCondition } from '../autopilot.ts';
import { button, checkbox, select, toggleTheme } from '../ui/controls.ts';
import { h } from '../ui/dom.ts';
import { bookLinkView } from './book.ts';
import { type ExpertState, SPEEDS } from './expert-state.ts';

const MAX_SERVERS = 9;

/** Renders the main playback buttons. */
export function playbackButtonsView(app: ExpertState): Node[] {
  const play = app.isPlaying ? '❚❚ Pause' : '▶ Play';
  return [
    button('◀ Back', 'back', () => app.back(), { title: 'shortcut: left arrow' }),
    button('Step ▶', 'step', () => app.step(), { class: 'strong' }),
    button(play, 'play', () => app.togglePlay(), { title: 'shortcut: p' }),
    button('Deliver all', 'deliver-all', () => app.runCommand('deliver all'), {
      title: 'shortcut: a',
    }),
    button('Undo', 'undo', () => app.undo(), { title: 'shortcut: u' }),
  ];
}

/** Renders the less common playback buttons and the speed selector. */
export function speedControlsView(app: ExpertState): Node[] {
  const speeds = SPEEDS.map((speed) => [`${speed}`, `${speed}×`] as const);
  return [
    button('Redo', 'redo', () => app.redo(), { title: 'shortcut: y' }),
    button('Next timer', 'next-timer', () => app.waitForTimer(), { title: 'shortcut: t' }),
    rerenderingSelect(app, 'speed', 'speed', speeds, `${app.speed}`, (value) => {
      app.speed = Number(value);
    }),
  ];
}

/**
 * Renders the buttons for the page as a whole: lessons, sharing, shortcuts, documentation, theme.
 */
export function pageButtonsView(app: ExpertState): Node[] {
  const backToLessons = () => {
    location.hash = 'lessons';
  };
  return [
    button('Lessons', 'lessons', backToLessons),
    button('Share', 'share', () => void app.share().catch((error: unknown) => app.say(error))),
    button('Keys', 'keys', () => app.update({ dialog: 'keys' }), { title: 'shortcut: ?' }),
    bookLinkView(),
    button('◐', 'theme', toggleTheme, { 'aria-label': 'light or dark' }),
  ].filter((node) => node !== null);
}

/** Creates a drop-down list that renders the page again after each change. */
function rerenderingSelect(
  app: ExpertState,
  key: string,
  label: string,
  options: readonly (readonly [string, string])[],
  selected: string,
  onSelect: (value: string) => void,
): HTMLElement {
  return select({ 'data-key': key, 'aria-label': label }, options, selected, (value) => {
    onSelect(value);
    app.changed();
  });
}

/** Renders the cluster settings: size, features, injected bug and seed. */
export function clusterSettingsView(app: ExpertState): HTMLElement[] {
  const { choice } = app;
  const counts = Array.from(
    { length: MAX_SERVERS },
    (_, index) => [`${index + 1}`, `${index + 1} server${index === 0 ? '' : 's'}`] as const,
  );
  const modeOptions = [
    ['plain', 'without master'],
    ['leases', 'with master'],
    ['store', 'key-value store, no master'],
    ['store leases', 'key-value store with master'],
    ['members', 'dynamic membership'],
    ['leases members', 'dynamic membership, with master'],
    ['store members', 'key-value store, dynamic membership'],
    ['store leases members', 'key-value store, dynamic membership, master'],
    ['store leaderless', 'leaderless key-value store (EPaxos)'],
  ] as const;
  const featureNames = ['store', 'leaderless', 'leases', 'members'] as const;
  const features = featureNames.filter((name) => choice[name]).join(' ');
  const mode = features === '' ? 'plain' : features;
  const bugOptions = [
    ['', 'no bug'],
    ...ALL_BUGS.map(({ name }) => [name, `bug: ${name}`] as const),
  ] as const;
  return [
    rerenderingSelect(app, 'servers', 'how many servers', counts, `${choice.servers}`, (value) =>
      app.startCluster({ ...choice, broken: null, servers: Number(value) }),
    ),
    rerenderingSelect(app, 'leases', 'cluster mode', modeOptions, mode, (value) => {
      app.startCluster({
        ...choice,
        store: value.includes('store'),
        leaderless: value.includes('leaderless'),
        leases: value.includes('leases'),
        members: value.includes('members'),
        broken: null,
      });
    }),
    rerenderingSelect(
      app,
      'rules',
      'injected bug',
      bugOptions,
      choice.broken?.name ?? '',
      (value) => app.startCluster({ ...choice, broken: findBug(value) }),
    ),
    seedView(app),
  ];
}

/** Renders the input for the random seed. The same seed gives the same run. */
function seedView(app: ExpertState): HTMLElement {
  const { choice } = app;
  const onSeedChange = (event: Event) => {
    const input = event.target as HTMLInputElement;
    const typed = input.value.trim();
    if (/^[0-9]*$/.test(typed))
      return app.startCluster({ ...choice, seed: typed === '' ? null : typed });
    input.value = choice.seed ?? '';
    app.say(`the seed must be a number, not "${typed}"`);
  };
  return h('input.seed', {
    'data-key': 'seed',
    'aria-label': 'random seed for timers and delays',
    title: 'the random seed for timers and delays',
    placeholder: 'seed',
    inputmode: 'numeric',
    maxlength: 9,
    value: choice.seed ?? '',
    onchange: onSeedChange,
  });
}

const STOP_LABELS: Readonly<Record<StopCondition, string>> = {
  chosen: 'a chosen value',
  nack: 'a refusal',
  master: 'a new master',
  violation: 'a violation',
};

/** Renders the checkboxes for the events at which automatic play pauses. */
export function stopConditionsView(app: ExpertState): Node[] {
  const stopCheckbox = (stop: StopCondition) =>
    checkbox(`stop ${stop}`, STOP_LABELS[stop], app.stopConditions.has(stop), () => {
      if (!app.stopConditions.delete(stop)) app.stopConditions.add(stop);
    });
  return [h('span', 'stop at'), ...STOP_CONDITIONS.map(stopCheckbox)];
}
