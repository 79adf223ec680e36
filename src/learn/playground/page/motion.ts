/// <reference lib="dom" />
/** Animates messages on the stage: out of their sender, and into their receiver. */

const APPEARANCE_MS = 180;

export class Motion {
  readonly #stage: HTMLElement;
  #flight: Animation | null = null;
  /** The text of the message that was shown last. Only a different message is animated. */
  #shown = '';

  constructor(stage: HTMLElement) {
    this.#stage = stage;
  }

  /**
   * Animates the next message into its receiver, and then calls `arrived`. Skips the animation if
   * the user prefers reduced motion.
   */
  fly(lastsMs: number, arrived: () => void): void {
    const message = this.#next;
    const to = this.#boxOf(message?.dataset['to']);
    if (message === null || to === null || isCalm()) return arrived();
    const from = message.getBoundingClientRect();
    const [x, y] = [to.x + to.width / 2 - from.x, to.y + to.height / 2 - from.y];
    const end = `translate(${x - from.width / 2}px, ${y - from.height / 2}px) scale(0.5)`;
    const way = [{ transform: 'none' }, { transform: end, opacity: 0.4 }];
    this.#flight = message.animate(way, { duration: lastsMs, easing: 'ease-in' });
    this.#flight.addEventListener('finish', arrived);
  }

  /** Finishes the running animation immediately. */
  hurry(): void {
    this.#flight?.finish();
  }

  /** Animates the next message out of its sender, if the message is new. */
  appear(): void {
    const message = this.#next;
    const shown = message?.textContent ?? '';
    const isNew = shown !== this.#shown;
    this.#shown = shown;
    const from = this.#boxOf(message?.dataset['from']);
    if (message === null || from === null || !isNew || isCalm()) return;
    const to = message.getBoundingClientRect();
    const [x, y] = [from.x + from.width / 2 - to.x, from.y + from.height / 2 - to.y];
    const start = `translate(${x - to.width / 2}px, ${y - to.height / 2}px) scale(0.5)`;
    const way = [
      { transform: start, opacity: 0 },
      { transform: 'none', opacity: 1 },
    ];
    message.animate(way, { duration: APPEARANCE_MS, easing: 'ease-out' });
  }

  get #next(): HTMLElement | null {
    return this.#stage.querySelector<HTMLElement>('.letter, .chip.next');
  }

  #boxOf(uid: string | undefined): DOMRect | null {
    const server = this.#stage.querySelector(`[data-server="${CSS.escape(uid ?? '')}"]`);
    return server?.getBoundingClientRect() ?? null;
  }
}

/** Returns true if the user prefers reduced motion. */
export function isCalm(): boolean {
  return matchMedia('(prefers-reduced-motion: reduce)').matches;
}
