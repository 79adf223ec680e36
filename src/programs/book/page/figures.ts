/// <reference lib="dom" />
/** The listings that run on the stage: an excerpt of a story, and a "Break it" exercise. */
import { findFork } from '../fork.ts';
import type { BreakData, SourceData, StoryData } from '../site-data.ts';
import { type CodeRequest, renderRows } from './code-view.ts';
import { closestTo, h } from './dom.ts';
import { loadBreak, loadSource, loadStory } from './load-data.ts';
import { Player, type Presentation, type ShowCode } from './player.ts';
import { findFault, outdated } from './verdict-view.ts';

const READERS_EDIT = 'With your edit';

export interface LiveFigure {
  /** Loads the figure's run from the current sources, unless it is already shown. */
  update(): Promise<void>;
  /** The code that belongs to what the figure shows, or null. */
  readonly code: CodeRequest | null;
}

export class StoryFigure implements LiveFigure {
  readonly #path: string;
  readonly #player: Player;
  #shown: unknown = null;

  constructor(figure: HTMLElement, showCode: ShowCode) {
    this.#path = figure.dataset['story'] ?? '';
    const container = h('div.player');
    figure.append(container);
    this.#player = new Player(container, figure.querySelector('pre'), showCode);
    figure.addEventListener('click', async (event) => {
      const row = closestTo(event, '[data-line]');
      if (row === null) return;
      await this.update();
      this.#player.pick(this.#player.transcript.indexOf(row));
    });
  }

  get code(): CodeRequest | null {
    return this.#player.code;
  }

  async update(): Promise<void> {
    const run = await loadStory(this.#path);
    if (run !== this.#shown) this.#player.show({ run, verdict: findFault(run, READERS_EDIT) });
    this.#shown = run;
  }
}

/**
 * Shows a story at its fork. The button switches between the code on disk, which the reader may
 * have edited, and the code with the listed edit. The broken run opens at its harm, and can be
 * rewound to the fork.
 */
export class BreakFigure implements LiveFigure {
  readonly #data: DOMStringMap;
  readonly #path: string;
  readonly #button = h('button.action.primary.switch', { type: 'button' }, 'Break it');
  readonly #diff = h('div.diff');
  readonly #container = h('div.player', { 'aria-busy': 'true' });
  readonly #player: Player;
  #isBroken = false;
  #shown: unknown = null;
  /** The file that the shown run has used, if it has edits. */
  #edited: SourceData | null = null;

  constructor(figure: HTMLElement, showCode: ShowCode) {
    this.#data = figure.dataset;
    this.#path = figure.dataset['file'] ?? '';
    figure.querySelector('details')?.before(this.#container);
    this.#player = new Player(this.#container, null, showCode);
    this.#player.controls.append(this.#button);
    this.#container.append(this.#diff);
    this.#button.addEventListener('click', async () => {
      this.#isBroken = !this.#isBroken;
      this.#button.textContent = this.#isBroken ? 'Undo' : 'Break it';
      await this.update();
      this.#player.announce(true);
      this.#player.revealVerdict();
      showCode(this.code, false);
    });
  }

  get code(): CodeRequest {
    const path = this.#path;
    if (this.#edited === null) {
      return { path, focus: { kind: 'original line', line: Number(this.#data['editedLine']) } };
    }
    return { path, focus: { kind: 'edits' }, source: this.#isBroken ? this.#edited : null };
  }

  async update(): Promise<void> {
    const story = this.#data['story'] ?? '';
    const loading = loadSource(this.#path);
    const [onDisk, current, broken] = await Promise.all([
      loading,
      loadStory(story),
      loadBreak(this.#data['break'] ?? ''),
    ]);
    const isSuperseded = onDisk !== null && loading !== loadSource(this.#path);
    const { run, source } = this.#isBroken ? broken : { run: current, source: onDisk };
    if (isSuperseded || run === this.#shown) return;
    this.#shown = run;
    this.#edited = source?.rows.some(({ change }) => change !== undefined) ? source : null;
    const rows = this.#edited === null ? [] : renderRows(this.#edited);
    this.#diff.replaceChildren(...rows.filter(({ localName }) => localName !== 'div'));
    this.#container.ariaBusy = null;
    this.#player.show(this.#present(current, broken));
    if (this.#isBroken) this.#player.selectEnd();
    if (this.#edited !== null) this.#player.announce(true);
  }

  #present(current: StoryData, { run, source }: BreakData): Presentation {
    const { step, instead, why, ending = '' } = this.#data;
    const fork =
      'error' in current || 'error' in run ? null : findFork(current, run, { step, instead });
    if (this.#isBroken) {
      const verdict =
        findFault(run, 'Broken code', why) ?? outdated('The change does no harm here.');
      return { run, ...fork?.broken, verdict, editedSources: new Map([[this.#path, source]]) };
    }
    const fault = findFault(current, READERS_EDIT);
    if (fault !== null) return { run: current, verdict: fault };
    if (fork === null) {
      const failure = 'error' in run ? findFault(run, 'Broken code') : null;
      const verdict = failure ?? outdated('The change makes no difference at this step.');
      return { run: current, verdict };
    }
    const label = this.#edited === null ? 'Correct code' : READERS_EDIT;
    return { ...fork.correct, verdict: { state: 'passed', label, sentence: ending } };
  }
}
