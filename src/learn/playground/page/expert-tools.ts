/// <reference lib="dom" />
/** The expert view's row of controls: Play, the timeline, the command line, and the dialogs. */

import { STOP_CONDITIONS, type StopCondition } from '../autopilot.ts';
import { openAgain } from '../places.ts';
import { comparePositions, type Step } from '../story-session.ts';
import { SPEEDS } from '../time/playback.ts';
import { TimelineView } from '../time/timeline-view.ts';
import { buildTimeline } from '../timeline.ts';
import { button, select } from '../ui/controls.ts';
import { openMenu } from '../ui/dialogs.ts';
import { h, replaceContentIfChanged } from '../ui/dom.ts';
import type { Controller } from './controller.ts';
import {
  openClusterDialog,
  openInvariantsDialog,
  openKeysDialog,
  openPasteDialog,
  openStoryDialog,
} from './expert-dialogs.ts';

const STOP_LABELS: Readonly<Record<StopCondition, string>> = {
  chosen: 'a chosen value',
  nack: 'a refusal',
  master: 'a new master',
  violation: 'a violation',
};

/** The controls are created only once, so that a render disturbs neither typing nor dragging. */
export class ExpertTools {
  readonly #app: Controller;
  readonly #play = button('', 'play', () => this.#app.togglePlay(), { title: 'shortcut: p' });
  readonly #redo = button('Redo', 'redo', () => this.#app.redo());
  readonly #invariants = button('', 'invariants', () => openInvariantsDialog(this.#app));
  readonly #more = button('More', 'more', () => this.#openMoreMenu(), { 'aria-haspopup': 'menu' });
  readonly #command = h('input', {
    'data-key': 'command',
    'aria-label': 'story command',
    placeholder: 'command, such as crash A',
    autocapitalize: 'off',
    required: true,
  }) as HTMLInputElement;
  readonly #heldBack = h('div.buttons.held-back');
  readonly #timelineView = new TimelineView((...args) => this.#seek(...args));
  #timeline = buildTimeline([]);
  /** The last step of `#timeline`, which is rebuilt only when this step changes. */
  #lastStep: Step | undefined;
  readonly #elements: readonly Node[];

  constructor(app: Controller) {
    this.#app = app;
    const speeds = SPEEDS.map((speed) => [`${speed}`, `${speed}×`] as const);
    const onsubmit = (event: Event) => {
      event.preventDefault();
      app.play(this.#command.value.trim(), () => this.#command.form?.reset());
    };
    this.#elements = [
      this.#play,
      select({ 'data-key': 'speed', 'aria-label': 'speed' }, speeds, '1', (value) => {
        app.playback.speed = Number(value);
      }),
      button('Deliver all', 'deliver-all', () => app.play('deliver all'), { title: 'shortcut: a' }),
      this.#redo,
      this.#timelineView.element,
      h('form.buttons', { onsubmit }, this.#command, h('button', { 'data-key': 'run' }, 'Run')),
      button('Cluster', 'cluster', () => openClusterDialog(app)),
      this.#invariants,
      this.#more,
      this.#heldBack,
    ];
  }

  render(container: HTMLElement): void {
    const app = this.#app;
    const { session } = app.playground;
    const { known, place, stage: cluster } = session;
    replaceContentIfChanged(container, [], () => this.#elements);
    this.#play.textContent = app.playback.isPlaying ? '❚❚ Pause' : '▶ Play';
    this.#redo.ariaDisabled = String(!app.canRedo);
    const mark = session.moment.isHistoryUndecided ? '?' : '✓';
    this.#invariants.textContent = `${session.violations.length > 0 ? '✗' : mark} Invariants`;
    if (known.at(-1) !== this.#lastStep) this.#timeline = buildTimeline(known);
    this.#lastStep = known.at(-1);
    const { positions, lanes } = this.#timeline;
    const index = positions.findLastIndex((position) => comparePositions(position, place) <= 0);
    this.#timelineView.render(lanes, Math.max(0, index), cluster?.nowMs ?? 0);
    const names = (cluster?.heldBack ?? []).map(({ name }) => name);
    replaceContentIfChanged(this.#heldBack, names, () =>
      names.map((name) =>
        button(`Bring back ${name}`, `held back ${name}`, () => app.play(`bring back ${name}`)),
      ),
    );
  }

  /** Puts a command into the command line, for the user to edit and run. */
  prefill(command: string): void {
    this.#command.value = command;
    this.#command.focus();
  }

  #seek(index: number, continuesDrag: boolean): void {
    const position = this.#timeline.positions[index];
    if (position === undefined) return;
    this.#app.act((playground) => playground.seek((run) => run.goTo(position), continuesDrag));
  }

  #openMoreMenu(): void {
    const app = this.#app;
    const { stopConditions } = app;
    openMenu('more', this.#more.getBoundingClientRect(), [
      { label: 'Start again', act: () => void app.replace(() => openAgain(app.playground)) },
      { label: 'Copy as story', act: () => openStoryDialog(app) },
      { label: 'Paste a story', act: () => openPasteDialog(app) },
      { label: 'Keys', key: '?', act: openKeysDialog },
      ...STOP_CONDITIONS.map((stop) => ({
        label: `${stopConditions.has(stop) ? '☑' : '☐'} Pause at ${STOP_LABELS[stop]}`,
        act: () => stopConditions.delete(stop) || stopConditions.add(stop),
      })),
    ]);
  }
}
