/// <reference lib="dom" />
/** Draws a live run on the stage and in the grid. A frame redraws only what has changed. */
import type { Uid } from '../../../../composable-paxos.ts';
import { prefersReducedMotion } from '../../../playground/stage/message-animator.ts';
import { drawStage } from '../../../playground/stage/stage-view.ts';
import { TravellingMessages } from '../../../playground/stage/travelling-messages.ts';
import { elementById, h, keepFocus, replaceContent } from '../../../playground/ui/dom.ts';
import type { Box } from '../../../playground/ui/geometry.ts';
import { sizeOf } from '../../../playground/ui/lengths.ts';
import { drawGrid } from '../../grid-view.ts';
import { drawLiveGrid } from '../live-grid.ts';
import type { LiveRun } from '../live-run.ts';
import { type Bundle, buildLiveScene, bundleFlights, timerLeft } from '../live-scene.ts';
import { type Actor, messageHandlers, stageHandlers } from './menus.ts';

/** The widths of the grid's row headings and slots. `live.css` has the former too. */
const WIDE_GRID = { headingPx: 156, slotPx: 58, maxSlots: 8 };
const BRIEF_GRID = { headingPx: 70, slotPx: 47, maxSlots: 7 };
const MIN_WIDE_GRID_PX = 560;
const MIN_WIDE_STAGE_HEIGHT_PX = 240;
const SLIDE_MS = 250;
const TEMPO_LABELS = {
  paused: 'paused',
  held: 'held until you tab on',
  slow: 'slow motion',
  normal: '',
  hurried: 'fast forward',
};

export type Tempo = keyof typeof TEMPO_LABELS;

export class ClusterView {
  readonly #page: Actor;
  readonly #picture = h('div.cards');
  readonly #messages: TravellingMessages<Bundle>;
  readonly #clock = h('p.clock');
  readonly #logs = h('div.logs');
  #cards: ReadonlyMap<Uid, Box> = new Map();
  #isStageBrief = false;
  #isGridBrief = false;
  #slotCount = 1;
  /** What was drawn last. */
  #drawn = { run: null as LiveRun | null, version: -1, scene: '', grid: '', firstSlot: 0 };
  #slide: Animation | null = null;

  constructor(page: Actor) {
    this.#page = page;
    this.#messages = new TravellingMessages((bundle) => messageHandlers(page, bundle));
  }

  get isKeyboardAtMessage(): boolean {
    return this.#messages.hasKeyboardFocus;
  }

  /** Fills the frame's stage and aside, and draws all anew. */
  render(tempo: Tempo): void {
    const stage = h('div.live-stage', this.#picture, this.#messages.element);
    replaceContent(elementById('stage'), this.#clock, stage, stageKeyView());
    replaceContent(elementById('aside'), this.#logs, gridKeyView());
    const { width } = sizeOf(this.#logs);
    this.#isGridBrief = width < MIN_WIDE_GRID_PX;
    this.#logs.classList.toggle('brief', this.#isGridBrief);
    const { headingPx, slotPx, maxSlots } = this.#isGridBrief ? BRIEF_GRID : WIDE_GRID;
    this.#slotCount = Math.max(1, Math.min(maxSlots, Math.floor((width - headingPx) / slotPx)));
    this.#drawn = { run: null, version: -1, scene: '', grid: '', firstSlot: 0 };
    this.#drawGrid(this.#page.run); // first, because the stage gets the room that is left
    this.#isStageBrief = sizeOf(stage).height < MIN_WIDE_STAGE_HEIGHT_PX;
    stage.classList.toggle('brief', this.#isStageBrief);
    this.update(tempo);
  }

  /** Shows the run as it is now. */
  update(tempo: Tempo): void {
    const { run } = this.#page;
    const clock = `${(run.nowMs / 1_000).toFixed(1)} s ${TEMPO_LABELS[tempo]}`;
    if (this.#clock.textContent !== clock) this.#clock.textContent = clock;
    if (run !== this.#drawn.run || run.version !== this.#drawn.version) {
      this.#drawGrid(run);
      this.#drawScene(run);
      Object.assign(this.#drawn, { run, version: run.version });
    }
    for (const card of this.#picture.querySelectorAll<HTMLElement>('[data-server]')) {
      card.style.setProperty('--left', timerLeft(run, card.dataset['server'] ?? '').toFixed(2));
    }
    const bundles = bundleFlights(run, this.#isStageBrief || run.uids.length > 3);
    // In fast forward, the dots would only flicker.
    this.#messages.draw(
      tempo === 'hurried' ? bundles.filter(({ label }) => label) : bundles,
      this.#cards,
    );
  }

  #drawScene(run: LiveRun): void {
    const scene = buildLiveScene(run);
    const text = JSON.stringify(scene);
    if (text === this.#drawn.scene) return;
    this.#drawn.scene = text;
    keepFocus(this.#picture, () => {
      this.#cards = drawStage(this.#picture, scene, 'live', stageHandlers(this.#page)).cards;
    });
  }

  #drawGrid(run: LiveRun): void {
    const grid = drawLiveGrid(run, this.#slotCount, this.#isGridBrief);
    const text = JSON.stringify(grid);
    if (text === this.#drawn.grid) return;
    const hasMovedOn = grid.firstSlot === this.#drawn.firstSlot + 1 && run === this.#drawn.run;
    Object.assign(this.#drawn, { grid: text, firstSlot: grid.firstSlot });
    this.#logs.replaceChildren(drawGrid(grid));
    if (prefersReducedMotion()) return;
    // The columns slide, so that the eye can follow a slot. New cells join a slide where it is.
    const elapsedMs = hasMovedOn ? 0 : Number(this.#slide?.currentTime ?? SLIDE_MS);
    if (elapsedMs >= SLIDE_MS) return;
    for (const cell of this.#logs.querySelectorAll('tbody td, thead th')) {
      const keyframes = [{ transform: 'translateX(100%)' }, { transform: 'none' }];
      this.#slide = cell.animate(keyframes, { duration: SLIDE_MS, easing: 'ease-out' });
      this.#slide.currentTime = elapsedMs;
    }
  }
}

function stageKeyView(): HTMLElement {
  return h(
    'p.key',
    h('span', h('i.key-accept'), 'accept'),
    h('span', h('i.key-dot'), 'heartbeat', h('span.if-wide', ' or repeat')),
    h('span', h('i.key-timer'), 'election timer'),
    h(
      'span.invitation',
      'Press a line to cut it, a server',
      h('span.if-wide', ' or a message'),
      ' for a menu.',
    ),
  );
}

function gridKeyView(): HTMLElement {
  return h(
    'p.key',
    h('span', h('b', '1.A'), ' an id, like a term in Raft'),
    h('span', h('b', '★'), ' known to be chosen'),
    h('span', h('i.key-commit'), 'commit', h('span.if-wide', ' index')),
  );
}
