/// <reference lib="dom" />
/**
 * Renders the timeline of the expert view: a slider over all moments of the simulated run, and one
 * lane per server that shows its state over time.
 */

import { formatClockTime } from '../labels.ts';
import type { ExpertState } from '../page/expert-state.ts';
import { hueOf } from '../stage/hues.ts';
import type { Step } from '../story-session.ts';
import { buildTimeline, EMPTY_TIMELINE, type StateInterval, timelineIndex } from '../timeline.ts';
import { h, replaceContentIfChanged, svgElement } from '../ui/dom.ts';

/** The opacity of a server's lane in each state. */
const OPACITY = { down: 0.6, calm: 0.25, candidate: 0.6, master: 1 };

/** The timeline. Its slider is created only once, because replacing it would abort a drag. */
export class TimelineView {
  readonly #app: ExpertState;
  readonly #lanes = h('div.strips');
  readonly #slider: HTMLInputElement;
  readonly #label = h('output');
  #timeline = EMPTY_TIMELINE;
  /** The last step of the cached timeline, which is rebuilt only when this step changes. */
  #lastStep: Step | undefined;

  constructor(app: ExpertState, container: HTMLElement) {
    this.#app = app;
    const oninput = () => this.#goTo(Number(this.#slider.value));
    const props = {
      type: 'range',
      min: 0,
      'data-key': 'timeline',
      'aria-label': 'timeline',
      oninput,
    };
    this.#slider = h('input', props) as HTMLInputElement;
    container.append(this.#lanes, this.#slider, this.#label);
  }

  render(): void {
    const { session } = this.#app;
    const cluster = session.stage;
    const { known, place } = session;
    const lastStep = known.at(-1);
    if (lastStep !== this.#lastStep) this.#timeline = buildTimeline(session);
    this.#lastStep = lastStep;
    const { positions } = this.#timeline;
    const currentIndex = timelineIndex(positions, place);
    const time = formatClockTime(cluster?.nowMs ?? 0);
    const label = `moment ${currentIndex + 1} of ${positions.length} · ${time}`;
    this.#slider.max = String(Math.max(1, positions.length - 1));
    this.#slider.value = String(currentIndex);
    this.#slider.setAttribute('aria-valuetext', label);
    this.#label.textContent = label;
    const dependencies = [positions.length, lastStep, cluster?.uids.length];
    replaceContentIfChanged(this.#lanes, dependencies, () => [this.#draw()]);
  }

  #goTo(index: number): void {
    const { positions } = this.#timeline;
    const position = positions[index];
    if (position !== undefined) this.#app.goTo(position);
  }

  #draw(): SVGElement {
    const { positions, strips } = this.#timeline;
    const box = `0 0 ${Math.max(1, positions.length - 1)} 100`;
    return svgElement(
      'svg',
      { viewBox: box, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
      ...strips.map((interval) => this.#intervalView(interval)),
    );
  }

  #intervalView({ uid, lane, from, to, kind }: StateInterval): SVGElement {
    const cluster = this.#app.stage;
    const { servers = [] } = cluster ?? {};
    const height = 100 / (cluster?.uids.length ?? 1);
    const isGrey = kind === 'down' || cluster === null;
    return svgElement('rect', {
      x: from,
      y: lane * height + 2,
      width: to - from,
      height: height - 4,
      fill: isGrey ? 'var(--down)' : hueOf(servers, uid),
      opacity: OPACITY[kind],
    });
  }
}
