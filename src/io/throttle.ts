/** A rate limit for reports, so that they do not flood the terminal and the disk. */
import type { Timer } from '../environment.ts';

const WINDOW_MS = 1_000;

/**
 * Passes on at most `limit` reports a second. Further reports are suppressed, except for the last
 * one, which is passed on when the second ends. The number of suppressed reports is appended to its
 * text (`why`), as in "(and 5 more)".
 */
export class Throttle<Report extends { readonly why: string }> {
  readonly #limit: number;
  readonly #after: (delayMs: number, callback: () => void) => Timer;
  readonly #emit: (report: Report) => void;
  #window: Timer | null = null;
  #emittedCount = 0;
  #suppressedCount = 0;
  #lastSuppressed: Report | null = null;

  /** `after` starts a timer. `emit` is called with each report that is passed on. */
  constructor(
    limit: number,
    after: (delayMs: number, callback: () => void) => Timer,
    emit: (report: Report) => void,
  ) {
    this.#limit = limit;
    this.#after = after;
    this.#emit = emit;
  }

  report(report: Report): void {
    this.#window ??= this.#after(WINDOW_MS, () => this.#endWindow());
    if (this.#emittedCount < this.#limit) {
      this.#emittedCount += 1;
      return this.#emit(report);
    }
    this.#suppressedCount += 1;
    this.#lastSuppressed = report;
  }

  #endWindow(): void {
    const others = this.#suppressedCount - 1;
    const last = this.#lastSuppressed;
    this.#window = null;
    this.#emittedCount = this.#suppressedCount = 0;
    this.#lastSuppressed = null;
    if (last === null) return;
    this.#emit(others > 0 ? { ...last, why: `${last.why} (and ${others} more)` } : last);
  }
}
