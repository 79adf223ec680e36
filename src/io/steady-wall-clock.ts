import type { TimeSource } from '../helpers/suspend-aware-clock.ts';

/** The wall clock ticks in whole milliseconds. */
const TICK_MS = 1;
/**
 * After the wall clock is set back, `SteadyWallClock` runs this many times slower until the wall
 * clock has caught up.
 */
const SLOWDOWN_FACTOR = 2;

/**
 * A time-of-day clock for output and traces that never goes backwards. It follows the wall clock,
 * even after a suspend or a clock adjustment, and uses the monotonic clock for sub-millisecond
 * resolution.
 */
export class SteadyWallClock {
  readonly #clock: TimeSource;
  /** How far the time of day is ahead of the monotonic clock. */
  #offsetMs: number;
  /** The previous result, and the monotonic time at which it was returned. */
  #lastResultMs = Number.NEGATIVE_INFINITY;
  #lastMonotonicMs = 0;

  /** `originMs` is the time of day at monotonic time 0. Pass it if a precise value is known. */
  constructor(clock: TimeSource, originMs = clock.wallNow() - clock.now()) {
    this.#clock = clock;
    this.#offsetMs = originMs;
  }

  /** Returns milliseconds since the Unix epoch. */
  now(): number {
    const monotonicMs = this.#clock.now();
    const wallMs = this.#clock.wallNow();
    // The monotonic estimate, clamped to the wall clock's current tick.
    const estimateMs = Math.min(Math.max(wallMs, monotonicMs + this.#offsetMs), wallMs + TICK_MS);
    this.#offsetMs = estimateMs - monotonicMs;
    const minResultMs =
      this.#lastResultMs + (monotonicMs - this.#lastMonotonicMs) / SLOWDOWN_FACTOR;
    this.#lastResultMs = Math.max(estimateMs, minResultMs);
    this.#lastMonotonicMs = monotonicMs;
    return this.#lastResultMs;
  }
}
