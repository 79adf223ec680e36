/// <reference lib="dom" />
/**
 * Animates messages in the picture of the cluster: out of their sender, and into their receiver.
 */

const APPEARANCE_MS = 180;

export class MessageAnimator {
  readonly #picture: HTMLElement;
  #animation: Animation | null = null;
  /** The text of the message that was shown last. Only a different message is animated. */
  #lastText = '';

  constructor(picture: HTMLElement) {
    this.#picture = picture;
  }

  /**
   * Animates the next message into its receiver, and then calls `onArrival`. Skips the animation if
   * the user prefers reduced motion.
   */
  animateDelivery(durationMs: number, onArrival: () => void): void {
    const message = this.#nextMessage;
    const to = this.#serverRect(message?.dataset['to']);
    if (message === null || to === null || prefersReducedMotion()) return onArrival();
    const from = message.getBoundingClientRect();
    const x = to.x + to.width / 2 - from.x;
    const y = to.y + to.height / 2 - from.y;
    const end = `translate(${x - from.width / 2}px, ${y - from.height / 2}px) scale(0.5)`;
    const keyframes = [{ transform: 'none' }, { transform: end, opacity: 0.4 }];
    this.#animation = message.animate(keyframes, { duration: durationMs, easing: 'ease-in' });
    this.#animation.addEventListener('finish', onArrival);
  }

  /** Finishes the running animation immediately. */
  finishAnimation(): void {
    this.#animation?.finish();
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
