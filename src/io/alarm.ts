/** Real timers for servers, clients and their connections. */
import { performance } from 'node:perf_hooks';
import type { Timer } from '../environment.ts';

/**
 * Node has one list of timers for each delay. It drops the list when the last timer is cancelled,
 * and a server would rebuild several lists for each write. After `unref`, Node keeps the list until
 * it is due. So `cancel` calls `unref` first, but only up to this delay, to bound the empty lists.
 */
const KEEP_LIST_UP_TO_MS = 10_000;

/**
 * A timer that calls `callback` after `delayMs`, and never earlier. Node's timers can fire a
 * fraction of a millisecond early. A timer for the end of a lease would then find the lease still
 * valid. Alarms that are overdue together may fire in any order.
 *
 * This is a class rather than a closure for speed: a server sets several timers per message, and
 * under `tsx` each named closure makes a slow call to set its `name`.
 */
export class Alarm implements Timer {
  readonly #delayMs: number;
  readonly #dueAtMs: number;
  readonly #callback: () => void;
  readonly #pending: Set<Alarm> | undefined;
  #timeout: NodeJS.Timeout;

  /** The alarm is a member of `pending` until it fires or is cancelled. */
  constructor(delayMs: number, callback: () => void, pending?: Set<Alarm>) {
    this.#pending = pending?.add(this);
    this.#delayMs = delayMs;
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
    if (this.#delayMs <= KEEP_LIST_UP_TO_MS) this.#timeout.unref();
    clearTimeout(this.#timeout);
    this.#pending?.delete(this);
  }

  #sleep(delayMs: number): NodeJS.Timeout {
    return setTimeout(() => {
      const remainingMs = this.#dueAtMs - performance.now();
      if (remainingMs > 0) {
        this.#timeout = this.#sleep(remainingMs);
        return;
      }
      this.#pending?.delete(this);
      this.#callback();
    }, Math.ceil(delayMs));
  }
}
