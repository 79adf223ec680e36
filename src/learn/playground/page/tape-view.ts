/// <reference lib="dom" />
/**
 * Renders the timeline ("tape"): all moments from left to right, a lane per server, and a slider.
 */

import { clockOf } from '../labels.ts';
import type { Step } from '../story-session.ts';
import { nowIn, type Strip, type Tape, tapeOf } from '../tape.ts';
import { h, replaceIfNew, s } from './dom.ts';
import type { FreePlay } from './free-play.ts';
import { hueOf } from './hues.ts';

/** The timeline. Its slider is created only once, because replacing it would abort a drag. */
export class TapeView {
  readonly #app: FreePlay;
  readonly #strips = h('div.strips');
  readonly #handle: HTMLInputElement;
  readonly #label = h('output');
  #tape: Tape = { places: [{ item: 0, moment: 0 }], now: 0, strips: [] };
  /** The last step of the cached tape. The tape is rebuilt only when this step changes. */
  #last: Step | undefined;

  constructor(app: FreePlay, place: HTMLElement) {
    this.#app = app;
    const oninput = () => this.#goTo(Number(this.#handle.value));
    const props = { type: 'range', min: 0, 'data-key': 'tape', 'aria-label': 'tape', oninput };
    this.#handle = h('input', props) as HTMLInputElement;
    place.append(this.#strips, this.#handle, this.#label);
  }

  render(): void {
    const { session, stage } = this.#app;
    const last = session.known.at(-1);
    if (last !== this.#last) this.#tape = tapeOf(session);
    this.#last = last;
    const { places } = this.#tape;
    const now = nowIn(places, session.place);
    const said = `moment ${now + 1} of ${places.length} · ${clockOf(stage?.nowMs ?? 0)}`;
    this.#handle.max = String(Math.max(1, places.length - 1));
    this.#handle.value = String(now);
    this.#handle.setAttribute('aria-valuetext', said);
    this.#label.textContent = said;
    replaceIfNew(this.#strips, [places.length, last, stage?.uids.length], () => [this.#draw()]);
  }

  #goTo(index: number): void {
    const place = this.#tape.places[index];
    if (place !== undefined) this.#app.goTo(place);
  }

  #draw(): SVGElement {
    const { places, strips } = this.#tape;
    const box = `0 0 ${Math.max(1, places.length - 1)} 100`;
    return s(
      'svg',
      { viewBox: box, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
      ...strips.map((strip) => this.#strip(strip)),
    );
  }

  #strip({ uid, lane, from, to, kind }: Strip): SVGElement {
    const { stage } = this.#app;
    const height = 100 / (stage?.uids.length ?? 1);
    const isGrey = kind === 'down' || stage === null;
    return s('rect', {
      x: from,
      y: lane * height + 2,
      width: to - from,
      height: height - 4,
      fill: isGrey ? 'var(--down)' : hueOf(stage.cards, uid),
      opacity: { down: 0.6, calm: 0.25, candidate: 0.6, master: 1 }[kind],
    });
  }
}
