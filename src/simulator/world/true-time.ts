/** The global clock of a simulation. It jumps from event to event, so no real time passes. */
import type { Timer } from '../../environment.ts';
import { type TimerEntry, TimerQueue } from './timer-queue.ts';

export class TrueTime {
  readonly #timers = new TimerQueue();
  #nowMs = 0;

  /** True time in milliseconds since the world began. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /** Schedules `action` after `delayMs` of true time. */
  later(delayMs: number, action: () => void): TimerEntry {
    return this.#timers.add(this.#nowMs + delayMs, action);
  }

  /** Schedules `action` like `later`, and returns a timer that can be cancelled. */
  setTimer(delayMs: number, action: () => void): Timer {
    const entry = this.later(delayMs, action);
    return {
      cancel: () => {
        entry.act = null;
      },
    };
  }

  /** The true time of the next scheduled event; infinity if there is none. */
  get nextAtMs(): number {
    return this.#timers.nextAtMs;
  }

  /** Runs the next scheduled event if it is due by `untilMs`. Returns false if none is. */
  step(untilMs: number): boolean {
    if (this.#timers.nextAtMs > untilMs) return false;
    const entry = this.#timers.pop();
    if (entry === undefined || entry.act === null) return false;
    this.#nowMs = entry.atMs;
    entry.act();
    return true;
  }

  /** Runs all events due by `untilMs`, and advances the time to it. */
  runUntil(untilMs: number): void {
    while (this.step(untilMs));
    this.#nowMs = Math.max(this.#nowMs, untilMs);
  }
}
