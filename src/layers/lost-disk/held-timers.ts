/**
 * The timers of a replica whose server may have to wait for its peers. A timer that is due during
 * the wait fires after it, so the replica starts no round that nobody would hear of.
 */
import type { Clock, Timer } from '../../environment.ts';

export class HeldTimers implements Pick<Clock, 'after'> {
  readonly #clock: Pick<Clock, 'after'>;
  readonly #isWaiting: () => boolean;
  /** For each timer that is held, the function that starts it again. */
  readonly #held = new Set<() => void>();

  constructor(clock: Pick<Clock, 'after'>, isWaiting: () => boolean) {
    this.#clock = clock;
    this.#isWaiting = isWaiting;
  }

  after(delayMs: number, callback: () => void): Timer {
    if (!this.#isWaiting()) return this.#clock.after(delayMs, callback);
    const restart = () => {
      timer = this.#clock.after(0, callback);
    };
    let timer = this.#clock.after(delayMs, () => {
      if (this.#isWaiting()) this.#held.add(restart);
      else callback();
    });
    return {
      cancel: () => {
        this.#held.delete(restart);
        timer.cancel();
      },
    };
  }

  /** Lets the held timers fire, each in a turn of its own. Call it when the wait has ended. */
  release(): void {
    for (const restart of this.#held) restart();
    this.#held.clear();
  }
}
