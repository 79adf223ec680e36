/**
 * `ListenerQueue`: shares the event loop between a node and its program's listeners. One timer
 * makes the waiting calls in short slices, so that a master can renew its lease in between.
 */
import type { Clock, Timer } from '../../environment.ts';

/** After this time, a slice starts no further call. */
export const SLICE_MS = 5;
/** After a slice, the node gets as much time as the slice has taken, up to this limit. */
export const MAX_REST_MS = 100;

export class ListenerQueue {
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  /** Oldest first. */
  readonly #calls = new Set<() => void>();
  /** Null while no call waits, so that an idle queue keeps no process alive. */
  #timer: Timer | null = null;
  #restsUntilMs = -Infinity;

  constructor(clock: Pick<Clock, 'now' | 'after'>) {
    this.#clock = clock;
  }

  /** Makes a call after those that wait already. The call must not throw. */
  add(call: () => void): void {
    this.#calls.add(call);
    if (this.#timer === null) this.#resetTimer();
  }

  remove(call: () => void): void {
    this.#calls.delete(call);
    if (this.#calls.size === 0) this.#resetTimer();
  }

  #resetTimer(): void {
    this.#timer?.cancel();
    const delayMs = Math.max(0, Math.floor(this.#restsUntilMs - this.#clock.now()));
    this.#timer = this.#calls.size > 0 ? this.#clock.after(delayMs, () => this.#runSlice()) : null;
  }

  #runSlice(): void {
    const startMs = this.#clock.now();
    for (const call of this.#calls) {
      this.#calls.delete(call);
      call();
      if (this.#clock.now() - startMs >= SLICE_MS) break;
    }
    const endMs = this.#clock.now();
    this.#restsUntilMs = endMs + Math.min(endMs - startMs, MAX_REST_MS);
    this.#resetTimer();
  }
}
