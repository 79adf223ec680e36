/**
 * The client that keeps a live run busy. It is told who leads, and its requests take no time:
 * `ClientSession` would back off after a leader's death, and leave the page idle for a long time.
 */
export const CLIENT_INTERVAL_MS = 100;
const MAX_UNANSWERED = 4;
/** The intervals for which the client leaves a new leader alone, so that its takeover stands out. */
const QUIET_INTERVALS = 3;
/** Short, so that a phone has room for six slots. */
const VALUES = 'plum pear fig lime kiwi sloe date yuzu nut pea kale leek corn rice oat rye'.split(
  ' ',
);

export interface LiveRequest {
  readonly requestId: string;
  readonly value: string;
}

export class LiveClient {
  isOn = true;
  /** The requests without an answer, oldest first, each with the leader that has it. */
  readonly #unanswered = new Map<string, { readonly value: string; leaderId: string }>();
  #requestCount = 0;
  #leaderId: string | null = null;
  #quietIntervals = 0;

  /** Returns the request for this interval: a retry if the leader has changed, or a new one. */
  next(leaderId: string): LiveRequest | null {
    if (this.#leaderId !== null && this.#leaderId !== leaderId) {
      this.#quietIntervals = QUIET_INTERVALS;
    }
    this.#leaderId = leaderId;
    this.#quietIntervals -= 1;
    if (!this.isOn || this.#quietIntervals >= 0) return null;
    for (const [requestId, request] of this.#unanswered) {
      if (request.leaderId === leaderId) continue;
      request.leaderId = leaderId;
      return { requestId, value: request.value };
    }
    if (this.#unanswered.size >= MAX_UNANSWERED) return null;
    const value = VALUES[this.#requestCount % VALUES.length] ?? '';
    this.#requestCount += 1;
    const requestId = `client-${this.#requestCount}`;
    this.#unanswered.set(requestId, { value, leaderId });
    return { requestId, value };
  }

  noteAnswer(requestId: string): void {
    this.#unanswered.delete(requestId);
  }
}
