/** Tells a sender whose messages are all rejected from one that has a message rejected at times. */

/** A shorter streak may be harmless, such as the late messages of a server that has restarted. */
const MIN_STREAK_MS = 3_000;
/** Anyone can send from a new address, so the number of streaks is limited. */
const MAX_STREAKS = 64;

/** A *streak* is a series of rejected messages from one sender, with no accepted one in between. */
export class RejectionStreaks {
  /** When each sender's streak began. */
  readonly #startMs = new Map<string, number>();

  /** Records a rejection. Returns whether the sender's streak is long enough to report. */
  add(sender: string, nowMs: number): boolean {
    const startMs = this.#startMs.get(sender);
    if (startMs !== undefined) return nowMs - startMs >= MIN_STREAK_MS;
    if (this.#startMs.size >= MAX_STREAKS) this.#startMs.clear();
    this.#startMs.set(sender, nowMs);
    return false;
  }

  /** Records that a message of this sender was accepted. */
  end(sender: string): void {
    this.#startMs.delete(sender);
  }
}
