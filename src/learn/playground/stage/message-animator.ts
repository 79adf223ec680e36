/// <reference lib="dom" />
/**
 * Animates messages in the picture of the cluster: out of their sender, and into their receiver.
 */

const APPEARANCE_MS = 180;
/** The target duration of a series of deliveries, and the limits for each one. */
const SERIES_MS = 2_400;
const MAX_DELIVERY_MS = 240;
const MIN_DELIVERY_MS = 70;

export class MessageAnimator {
  readonly #picture: HTMLElement;
  #animation: Animation | null = null;
  #isSeries = false;
  /** The text of the message that was shown last. Only a different message is animated. */
  #lastText = '';

  constructor(picture: HTMLElement) {
    this.#picture = picture;
  }

  get isBusy(): boolean {
    return this.#animation !== null;
  }

  /** Whether several messages are being animated, one after another. */
  get isInSeries(): boolean {
    return this.isBusy && this.#isSeries;
  }

  /**
   * Calls each of `frames`, which draws a picture, and animates its next message into the receiver.
   * Then calls `onEnd`, unless `cancel` was called.
   */
  animateDeliveries(frames: readonly (() => void)[], onEnd: () => void): void {
    const durationMs = Math.max(
      MIN_DELIVERY_MS,
      Math.min(MAX_DELIVERY_MS, SERIES_MS / frames.length),
    );
    this.#isSeries = frames.length > 1;
    const animateFrom = (index: number) => {
      this.cancel();
      const draw = frames[index];
      if (draw === undefined) return onEnd();
      draw();
      this.#animateDelivery(durationMs, () => animateFrom(index + 1));
    };
    animateFrom(0);
  }

  cancel(): void {
    if (this.#animation !== null) this.#animation.onfinish = null;
    this.#animation = null;
  }

  #animateDelivery(durationMs: number, onArrival: () => void): void {
    const message = this.#nextMessage;
    const to = this.#serverRect(message?.dataset['to']);
    if (message === null || to === null || prefersReducedMotion()) return onArrival();
    for (const appearance of message.getAnimations()) appearance.cancel();
    const from = message.getBoundingClientRect();
    const x = to.x + to.width / 2 - from.x;
    const y = to.y + to.height / 2 - from.y;
    const end = `translate(${x - from.width / 2}px, ${y - from.height / 2}px) scale(0.5)`;
    const keyframes = [{ transform: 'none' }, { transform: end, opacity: 0.4 }];
    this.#animation = message.animate(keyframes, { duration: durationMs, easing: 'ease-in' });
    this.#animation.onfinish = onArrival;
  }

  /** Animates the next message out of its sender, unless the previous call saw the same text. */
  animateSend(): void {
    const message = this.#nextMessage;
    const text = message?.textContent ?? '';
    const isNew = text !== this.#lastText;
    this.#lastText = text;
    const from = this.#serverRect(message?.dataset['from']);
    if (message === null || from === null || !isNew || prefersReducedMotion()) return;
    const to = message.getBoundingClientRect();
    const x = from.x + from.width / 2 - to.x;
    const y = from.y + from.height / 2 - to.y;
    const start = `translate(${x - to.width / 2}px, ${y - to.height / 2}px) scale(0.5)`;
    const keyframes = [
      { transform: start, opacity: 0 },
      { transform: 'none', opacity: 1 },
    ];
    message.animate(keyframes, { duration: APPEARANCE_MS, easing: 'ease-out' });
  }

  get #nextMessage(): HTMLElement | null {
    // The next message is drawn either large, or as a small label (a *chip*) among the other
    // messages in flight.
    return this.#picture.querySelector<HTMLElement>('.next-message, .chip.next');
  }

  #serverRect(uid: string | undefined): DOMRect | null {
    const server = this.#picture.querySelector(`[data-server="${CSS.escape(uid ?? '')}"]`);
    return server?.getBoundingClientRect() ?? null;
  }
}

/** Returns true if the user prefers reduced motion. */
export function prefersReducedMotion(): boolean {
  return matchMedia('(prefers-reduced-motion: reduce)').matches;
}
