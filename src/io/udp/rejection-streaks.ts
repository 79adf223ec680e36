/** Tells a sender whose messages are all rejected from one that has a message rejected at times. */

/** A shorter streak may be harmless, such as the late messages of a server that has restarted. */
const MIN_STREAK_MS = 3_000;
/** Anyone can send from a new address, so the number of streaks is limited. */
const MAX_STREAKS = 64;

/** A *streak* is a series of rejected messages from one sender, with no accepted one in between. */
export class RejectionStreaks {
  /** When each sender's streak began, and the reason for its latest rejection. */
  readonly #streaks = new Map<string, { readonly startMs: number; readonly why: string }>();

  /** Tests whether the sender's previous message was rejected for the same reason. */
  isRepetition(sender: string, why: string): boolean {
    return this.#streaks.get(sender)?.why === why;
  }

  /** Records a rejection. Returns whether the sender's streak is long enough to report. */
  add(sender: string, why: string, nowMs: number): boolean {
    const startMs = this.#streaks.get(sender)?.startMs ?? nowMs;
    if (!this.#streaks.has(sender) && this.#streaks.size >= MAX_STREAKS) this.#streaks.clear();
    this.#streaks.set(sender, { startMs, why });
    return nowMs - startMs >= MIN_STREAK_MS;
  }

  /** Records that a message of this sender was accepted. */
  end(sender: string): void {
    this.#streaks.delete(sender);
  }
}
