/// <reference lib="dom" />
/** The dialogs of the expert view. */

import { ALL_BUGS, findBug } from '../../../simulator/bugs/all.ts';
import { INVARIANTS } from '../../../trace/checker/invariants/all.ts';
import { INVARIANT } from '../../../trace/checker/invariants/numbers.ts';
import { openCluster, openRoute } from '../places.ts';
import type { Playground } from '../playground.ts';
import { button, select } from '../ui/controls.ts';
import { dismiss, openCopyDialog, openDialog } from '../ui/dialogs.ts';
import { h } from '../ui/dom.ts';
import type { Controller } from './controller.ts';

const MAX_SERVERS = 9;
const FEATURES = ['store', 'leaderless', 'leases', 'members'] as const;
/** The kinds of cluster, by their features. */
const CLUSTER_KINDS = [
  ['', 'without master'],
  ['leases', 'with master'],
  ['store', 'key-value store, no master'],
  ['store leases', 'key-value store with master'],
  ['members', 'dynamic membership'],
  ['leases members', 'dynamic membership, with master'],
  ['store members', 'key-value store, dynamic membership'],
  ['store leases members', 'key-value store, dynamic membership, master'],
  ['store leaderless', 'leaderless key-value store (EPaxos)'],
] as const;

const KEYBOARD_SHORTCUTS = [
  ['→', 'press the big button'],
  ['← u', 'undo the last press'],
  ['y', 'redo'],
  ['p', 'play, or pause'],
  ['a', 'deliver all messages'],
  ['x', 'drop the highlighted message'],
  ['t', 'let time pass'],
  ['n', 'go to the next paragraph of the story'],
  ['Tab', 'select the next server, connection or message; Enter opens its menu'],
  ['d x 2 h', 'on a message: deliver, drop, duplicate, delay'],
  ['c i v', 'jump to the next chosen value, instance or violation'],
  ['↑ ↓ Enter', 'select a diagram row or a terminal line; Enter jumps to that point of the run'],
  ['?', 'show these keys'],
] as const;

export function openKeysDialog(): void {
  const rows = KEYBOARD_SHORTCUTS.map(([key, description]) =>
    h('tr', h('th', { scope: 'row' }, key), h('td', description)),
  );
  openDialog('Keys', h('table', ...rows));
}

/** Returns what the user must know before sharing the run, as a URL or as a story. */
export function runWarnings({ session }: Playground): string[] {
  if (!session.script[0]?.isWithoutBids) return [];
  return [
    'This run is played without bids, which its text does not record. A replay uses bids if the ' +
      'moves fit them, and may then choose other values. A test always uses bids.',
  ];
}

export function openStoryDialog(app: Controller): void {
  app.act((playground) =>
    // In the middle of a command that cannot be split, `toStory` moves on, and throws.
    playground.seek((session) =>
      openCopyDialog('This run as a story', session.toStory(), runWarnings(playground)),
    ),
  );
}

export function openPasteDialog(app: Controller): void {
  const props = { rows: 16, translate: 'no', spellcheck: 'false', 'aria-label': 'story' };
  const field = h('textarea', props) as HTMLTextAreaElement;
  const play = async () => {
    const route = { kind: 'story', text: field.value } as const;
    if (await app.replace((play) => openRoute(route, app.catalogue, play))) dismiss(dialog);
  };
  const playButton = button('Play it', 'play-it', () => void play(), { class: 'strong' });
  // The page fills every `.notice` with its progress and errors.
  const dialog = openDialog('Paste a story', field, h('p.notice', { role: 'status' }), playButton);
}

/** Opens the settings with which the user starts a fresh cluster. */
export function openClusterDialog(app: Controller): void {
  const { settings } = app;
  const counts = Array.from({ length: MAX_SERVERS }, (_, index) => `${index + 1}`);
  const bugs = ALL_BUGS.map(({ name }) => [name, name] as const);
  const kind = FEATURES.filter((feature) => settings[feature]).join(' ');
  const onsubmit = (event: Event) => {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    const read = (name: string) => String(form.get(name));
    const has = (feature: string) => read('kind').includes(feature);
    dismiss(dialog);
    void app.replace(() =>
      openCluster({
        servers: Number(read('servers')),
        store: has('store'),
        leaderless: has('leaderless'),
        leases: has('leases'),
        members: has('members'),
        broken: findBug(read('rule')),
        seed: read('seed') || null,
      }),
    );
  };
  const seed = {
    name: 'seed',
    value: settings.seed ?? '',
    pattern: '[0-9]{1,9}',
    title: 'a number',
  };
  const form = h(
    'form',
    { onsubmit },
    h(
      'label',
      'Servers',
      select(
        { name: 'servers' },
        counts.map((n) => [n, n]),
        `${settings.servers}`,
      ),
    ),
    h('label', 'Kind', select({ name: 'kind' }, CLUSTER_KINDS, kind)),
    h(
      'label',
      'Broken rule',
      select({ name: 'rule' }, [['', 'none'], ...bugs], settings.broken?.name),
    ),
    h('label', 'Random seed', h('input', { ...seed, inputmode: 'numeric' })),
    h('p.quiet', 'A broken rule brings its own number of servers and kind of cluster.'),
    h('button.strong', { 'data-key': 'start' }, 'Start this cluster'),
  );
  const dialog = openDialog('Cluster', form);
}

export function openInvariantsDialog({ playground: { session } }: Controller): void {
  const violated = [...session.violations, session.harm].map((violation) => violation?.invariant);
  const statusOf = (number: number) => {
    if (violated.includes(number)) return ['✗', ': violated', 'bad'];
    // Liveness cannot be judged while further faults may occur.
    if (number === INVARIANT.liveness) return ['·', ' (once faults end)', 'quiet'];
    const isUndecided = number === INVARIANT.correctReplies && session.moment.isHistoryUndecided;
    return isUndecided ? ['?', ': undecided', 'quiet'] : ['✓', '', 'good'];
  };
  const items = INVARIANTS.map(({ number, name, sentence }) => {
    const [mark, suffix, className = ''] = statusOf(number);
    return h(
      'p',
      h('b', { class: className }, `${mark} ${number}. ${name}${suffix}`),
      ` — ${sentence}`,
    );
  });
  openDialog('Invariants, checked after every event', ...items);
}
