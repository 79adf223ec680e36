/// <reference lib="dom" />
/** A slider over all moments of a run, on top of one lane per server that shows its state. */
import { hueOf } from '../stage/hues.ts';
import { h, replaceContentIfChanged, svgElement } from '../ui/dom.ts';

/** A running server is a `candidate` while it proposes, and `calm` while it is idle. */
export type LaneState = keyof typeof OPACITY;
const OPACITY = { down: 0.6, calm: 0.25, candidate: 0.6, master: 1 };

/** A server's state at each moment of a run. */
export interface Lane {
  readonly uid: string;
  readonly states: readonly LaneState[];
}

/** The timeline. Its slider is created only once, because replacing it would abort a drag. */
export class TimelineView {
  readonly element: HTMLElement;
  readonly #lanes = h('div.strips');
  readonly #slider: HTMLInputElement;
  readonly #label = h('output');

  /**
   * Calls `onSeek` with the index of each moment to which the user moves the slider. One drag
   * causes many calls: `continuesDrag` is true in all but the first.
   */
  constructor(onSeek: (index: number, continuesDrag: boolean) => void) {
    let isDragged = false;
    const oninput = () => {
      onSeek(this.#slider.valueAsNumber, isDragged);
      isDragged = true;
    };
    const endDrag = () => {
      isDragged = false;
    };
    const listeners = { oninput, onchange: endDrag, onpointerdown: endDrag, onkeydown: endDrag };
    const props = { type: 'range', 'data-key': 'timeline', 'aria-label': 'timeline', ...listeners };
    this.#slider = h('input', props) as HTMLInputElement;
    this.element = h('div.tape', this.#lanes, this.#slider, this.#label);
  }

  /** Shows the moment `index`, whose simulated time is `nowMs`. Draws `lanes` only if it is new. */
  render(lanes: readonly Lane[], index: number, nowMs: number): void {
    const count = lanes[0]?.states.length ?? 1;
    const label = `moment ${index + 1} of ${count} · ${formatClockTime(nowMs)}`;
    this.#slider.max = String(count - 1);
    this.#slider.value = String(index);
    this.#slider.setAttribute('aria-valuetext', label);
    this.#label.textContent = label;
    const viewBox = `0 0 ${count} ${lanes.length}`;
    const props = { viewBox, preserveAspectRatio: 'none', 'aria-hidden': 'true' };
    replaceContentIfChanged(this.#lanes, [lanes], () => [
      svgElement('svg', props, ...lanes.flatMap(laneView)),
    ]);
  }
}

/** Renders a rectangle for each range of moments in which the server's state stays the same. */
function laneView({ uid, states }: Lane, row: number, lanes: readonly Lane[]): SVGElement[] {
  const starts = [...states.entries()].filter(([index, state]) => state !== states[index - 1]);
  return starts.map(([x, state], index) =>
    svgElement('rect', {
      x,
      y: row + 0.05,
      width: (starts[index + 1]?.[0] ?? states.length) - x,
      height: 0.9,
      fill: state === 'down' ? 'var(--down)' : hueOf(lanes, uid),
      opacity: OPACITY[state],
    }),
  );
}

/** Formats a time as `00:04.506`, or as `1:00:04.506` from one hour on. */
function formatClockTime(ms: number): string {
  const seconds = Math.floor(ms / 1_000);
  const twoDigits = (part: number) => String(part).padStart(2, '0');
  const hours = seconds >= 3_600 ? `${Math.floor(seconds / 3_600)}:` : '';
  const clock = `${hours}${twoDigits(Math.floor(seconds / 60) % 60)}:${twoDigits(seconds % 60)}`;
  return `${clock}.${String(Math.floor(ms % 1_000)).padStart(3, '0')}`;
}
