/** An arbitrary date at which wall clocks start, in milliseconds since 1970. */
const DEFAULT_EPOCH_MS = 1_700_000_000_000;

/**
 * The two clocks of a simulated machine. Both run at the machine's own rate. The wall clock can be
 * set, and the monotonic clock stops while the machine sleeps. `trueMs` is always the simulation's
 * global time.
 */
export class MachineClock {
  /** Local milliseconds per true millisecond. */
  readonly rate: number;
  #sleptMs = 0;
  #sleepingSinceMs: number | null = null;
  #wallOffsetMs: number;
  #wasSetBack = false;

  constructor(rate = 1, wallOffsetMs = DEFAULT_EPOCH_MS) {
    this.rate = rate;
    this.#wallOffsetMs = wallOffsetMs;
  }

  /** Reads the monotonic clock. */
  now(trueMs: number): number {
    return ((this.#sleepingSinceMs ?? trueMs) - this.#sleptMs) * this.rate;
  }

  wallNow(trueMs: number): number {
    return trueMs * this.rate + this.#wallOffsetMs;
  }

  /** Moves the wall clock forward, or back if `byMs` is negative. */
  shiftWallClock(byMs: number): void {
    this.#wallOffsetMs += byMs;
    this.#wasSetBack ||= byMs < 0;
  }

  /** Whether the machine may have slept without either clock showing it. */
  get mayHideSleep(): boolean {
    return this.#wasSetBack && this.#sleptMs > 0;
  }

  /** Stops the monotonic clock. Does nothing if the machine is already asleep. */
  sleep(trueMs: number): void {
    this.#sleepingSinceMs ??= trueMs;
  }

  wake(trueMs: number): void {
    if (this.#sleepingSinceMs === null) return;
    this.#sleptMs += trueMs - this.#sleepingSinceMs;
    this.#sleepingSinceMs = null;
  }
}
