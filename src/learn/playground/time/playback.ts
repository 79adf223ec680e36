/** Plays a simulation in real time, step by step, with pauses that reflect the simulated time. */

export const SPEEDS = [0.5, 1, 2, 5] as const;
/** Real milliseconds per simulated millisecond, at speed 1. */
const REAL_MS_PER_SIMULATED_MS = 8;
/** The shortest and the longest real pause between two steps, at speed 1. */
const MIN_WAIT_MS = 120;
const MAX_WAIT_MS = 900;

export class Playback {
  speed: number = 1;
  #timer: ReturnType<typeof setTimeout> | null = null;

  get isPlaying(): boolean {
    return this.#timer !== null;
  }

  /** Calls `step` until `pause` is called. It returns the simulated milliseconds that it took. */
  play(step: () => number): void {
    const schedule = (waitMs: number) => {
      const timer = setTimeout(() => {
        const realMs = MIN_WAIT_MS + step() * REAL_MS_PER_SIMULATED_MS;
        if (this.#timer === timer) schedule(Math.min(MAX_WAIT_MS, realMs) / this.speed);
      }, waitMs);
      this.#timer = timer;
    };
    this.pause();
    schedule(0);
  }

  pause(): void {
    if (this.#timer !== null) clearTimeout(this.#timer);
    this.#timer = null;
  }
}
