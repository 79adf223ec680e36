/// <reference lib="dom" />
/** Plays a simulation smoothly, one animation frame at a time. `Playback` plays it in steps. */

/** A longer gap between two frames counts as this long, so that a busy machine skips nothing. */
const MAX_FRAME_MS = 100;

export class FrameLoop {
  speed: number = 1;
  readonly #onFrame: (realMs: number) => void;
  #isPlaying = false;
  #isInView = false;
  #request: number | null = null;
  #lastFrameMs: number | null = null;

  /**
   * While it plays, calls `onFrame` with the time since the last frame, multiplied by the speed.
   * Does nothing at all while `element` is scrolled out of view, or the tab is hidden.
   */
  constructor(element: Element, onFrame: (realMs: number) => void) {
    this.#onFrame = onFrame;
    new IntersectionObserver((entries) => {
      this.#isInView = entries.at(-1)?.isIntersecting === true;
      this.#schedule();
    }).observe(element);
  }

  get isPlaying(): boolean {
    return this.#isPlaying;
  }

  set isPlaying(isPlaying: boolean) {
    this.#isPlaying = isPlaying;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isPlaying && this.#isInView) {
      this.#request ??= requestAnimationFrame((nowMs) => this.#runFrame(nowMs));
      return;
    }
    if (this.#request !== null) cancelAnimationFrame(this.#request);
    this.#request = this.#lastFrameMs = null;
  }

  #runFrame(nowMs: number): void {
    const elapsedMs = Math.min(MAX_FRAME_MS, nowMs - (this.#lastFrameMs ?? nowMs));
    this.#request = null;
    this.#lastFrameMs = nowMs;
    this.#onFrame(elapsedMs * this.speed);
    this.#schedule();
  }
}
