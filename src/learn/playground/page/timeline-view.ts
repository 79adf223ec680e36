/// <reference lib="dom" />
/**
 * Renders the timeline: all moments from left to right, a lane per server, and a slider.
 *
 * A moment is a snapshot of the simulated run, and a place is its position. A strip is a range of
 * moments in which one server stays in the same state. `h` and `svgElement` create HTML and SVG elements.
 */

import { formatClockTime } from '../labels.ts';
import type { Step } from '../story-session.ts';
import { buildTimeline, type StateInterval, type Timeline, timelineIndex } from '../timeline.ts';
import { h, replaceContentIfChanged, svgElement } from './dom.ts';
import type { ExpertState } from './expert-state.ts';
import { hueOf } from './hues.ts';

/** The timeline. Its slider is created only once, because replacing it would abort a drag. */
export class TimelineView {
  readonly #app: ExpertState;
  readonly #strips = h('div.strips');
  readonly #slider: HTMLInputElement;
  readonly #label = h('output');
  #timeline: Timeline = { places: [{ item: 0, moment: 0 }], now: 0, strips: [] };
  /** The last step of the cached timeline, which is rebuilt only when this step changes. */
  #lastStep: Step | undefined;

  constructor(app: ExpertState, container: HTMLElement) {
    this.#app = app;
    const oninput = () => this.#goTo(Number(this.#slider.value));
    const props = { type: 'range', min: 0, 'data-key': 'tape', 'aria-label': 'timeline', oninput };
    this.#slider = h('input', props) as HTMLInputElement;
    container.append(this.#strips, this.#slider, this.#label);
  }

  render(): void {
    const { session, stage } = this.#app;
    // `known` has all steps executed so far, including those after the current moment.
    const lastStep = session.known.at(-1);
    if (lastStep !== this.#lastStep) this.#timeline = buildTimeline(session);
    this.#lastStep = lastStep;
    const { places } = this.#timeline;
    const currentIndex = timelineIndex(places, session.place);
    const time = formatClockTime(stage?.nowMs ?? 0);
    const label = `moment ${currentIndex + 1} of ${places.length} · ${time}`;
    this.#slider.max = String(Math.max(1, places.length - 1));
    this.#slider.value = String(currentIndex);
    this.#slider.setAttribute('aria-valuetext', label);
    this.#label.textContent = label;
    replaceContentIfChanged(this.#strips, [places.length, lastStep, stage?.uids.length], () => [
      this.#draw(),
    ]);
  }

  #goTo(index: number): void {
    const place = this.#timeline.places[index];
    if (place !== undefined) this.#app.goTo(place);
  }

  #draw(): SVGElement {
    const { places, strips } = this.#timeline;
    const box = `0 0 ${Math.max(1, places.length - 1)} 100`;
    return svgElement(
      'svg',
      { viewBox: box, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
      ...strips.map((strip) => this.#strip(strip)),
    );
  }

  #strip({ uid, lane, from, to, kind }: StateInterval): SVGElement {
    const { stage } = this.#app;
    const height = 100 / (stage?.uids.length ?? 1);
    const isGrey = kind === 'down' || stage === null;
    return svgElement('rect', {
      x: from,
      y: lane * height + 2,
      width: to - from,
      height: height - 4,
      fill: isGrey ? 'var(--down)' : hueOf(stage.cards, uid),
      // `calm`: the server is idle. `candidate`: it runs a round of its own.
      opacity: { down: 0.6, calm: 0.25, candidate: 0.6, master: 1 }[kind],
    });
  }
}
