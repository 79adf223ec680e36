/** Real timers for servers, clients and their connections. */
import { performance } from 'node:perf_hooks';
import type { Timer } from '../../environment.ts';

/**
 * A timer that calls `callback` after `delayMs`, and never earlier. Node's timers can fire a
 * fraction of a millisecond early, when a lease would not have expired yet.
 *
 * This is a class rather than a closure for speed: `tsx` sets the name of each named function when
 * it is created, which is slow, and a server sets several timers for each message.
 */
export class Alarm implements Timer {
  readonly #dueAtMs: number;
  readonly #callback: () => void;
  #timeout: NodeJS.Timeout;

  constructor(delayMs: number, callback: () => void) {
    this.#dueAtMs = performance.now() + delayMs;
    this.#callback = callback;
    this.#timeout = this.#sleep(delayMs);
  }

  /** Lets the process exit while this timer is pending. */
  unref(): this {
    this.#timeout.unref();
    return this;
  }

  cancel(): void {
    clearTimeout(this.#timeout);
  }

  #sleep(delayMs: number): NodeJS.Timeout {
    return setTimeout(() => {
      const remainingMs = this.#dueAtMs - performance.now();
      if (remainingMs > 0) this.#timeout = this.#sleep(remainingMs);
      else this.#callback();
    }, Math.ceil(delayMs));
  }
}
