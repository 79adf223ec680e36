/** The two clocks of a machine, in milliseconds. */
export interface TimeSource {
  now(): number;
  wallNow(): number;
}

/** The wall clock ticks in whole milliseconds, so its offset from the monotonic clock jitters. */
const JITTER_MS = 2;

/**
 * A clock that keeps counting while the machine sleeps. It combines the monotonic clock, which may
 * stop during sleep, with the wall clock, which may be set forward or back. Between two calls of
 * `now`, the clock that advanced further counts. If the wall clock advanced further, the difference
 * is treated as sleep. If the wall clock was set back, that is ignored.
 *
 * One error remains: if the wall clock is set back during the sleep itself, the sleep seems that
 * much shorter.
 */
export class SuspendAwareClock {
  readonly #clock: TimeSource;
  #sleptMs = 0;
  /** How far the wall clock is ahead of the monotonic one. */
  #offsetMs: number;

  constructor(clock: TimeSource) {
    this.#clock = clock;
    this.#offsetMs = clock.wallNow() - clock.now();
  }

  /**
   * Returns milliseconds for measuring durations. Call it often: if the machine sleeps and the wall
   * clock is set back between the same two calls, the two effects cancel out.
   */
  now(): number {
    const nowMs = this.#clock.now();
    const offsetMs = this.#clock.wallNow() - nowMs;
    this.#sleptMs += Math.max(0, offsetMs - this.#offsetMs);
    // Track an increase of the offset at once, but a decrease only as far as it exceeds
    // `JITTER_MS`. Otherwise the jitter would be counted as sleep.
    this.#offsetMs = Math.max(offsetMs, Math.min(this.#offsetMs, offsetMs + JITTER_MS));
    return nowMs + this.#sleptMs;
  }
}
