/**
 * `RoundTripEstimate`: how long the answers to a prepare or an accept take.
 *
 * A round trip takes half a millisecond in one data centre, half a second around the world, and two
 * seconds on slow disks. No fixed timeout suits them all, so a server measures its own requests.
 */

/** The highest estimate. An answer that takes longer suggests a loss, not a slow network. */
const MAX_ROUND_TRIP_MS = 5_000;

/** An estimate that grows at once and shrinks slowly. Its owner passes in the time. */
export class RoundTripEstimate {
  #ms = 0;
  /** When the current request was first sent; null if no answer is due. */
  #askedAtMs: number | null = null;

  /** The estimate; 0 before the first answer. */
  get ms(): number {
    return this.#ms;
  }

  recordRequest(nowMs: number): void {
    this.#askedAtMs = nowMs;
  }

  forgetRequest(): void {
    this.#askedAtMs = null;
  }

  /**
   * Updates the estimate, if an answer was due. If we had to ask twice, the answer was slow or the
   * request was lost, and we cannot tell which. Then the estimate only grows enough to give the
   * next request more time.
   */
  recordAnswer(nowMs: number, retransmitIntervalMs: number): void {
    if (this.#askedAtMs === null) return;
    const maxMs = Math.min(2 * retransmitIntervalMs, MAX_ROUND_TRIP_MS);
    const sampleMs = Math.min(nowMs - this.#askedAtMs, maxMs);
    this.#ms = Math.max(sampleMs, (sampleMs + this.#ms) / 2);
  }
}
