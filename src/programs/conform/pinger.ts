/**
 * Tells a server that ignores a message from one that is slow. While a wait lasts, the tester sends
 * pings, one at a time.
 */
import type { Ping } from '../../learn/conformance/session.ts';

export const PING_INTERVAL_MS = 200;
/** A slower answer means that the server or the machine is busy, and ends the pings. */
const PROMPT_ANSWER_MS = 150;
/** So many prompt answers in a row, which take two seconds, show that the server is idle. */
const PINGS_FOR_IMMEDIATE = 10;
/** A server that waits for its own timer gets one ping, after this much silence. */
const PING_FOR_TIMER_MS = 2_000;

export class Pinger {
  /** Whether the server has answered all pings promptly, and no more are needed. */
  isServerIdle = false;
  readonly #ping: Ping;
  readonly #isImmediate: boolean;
  #pingsLeft: number;
  #nextPingAtMs: number;
  #pending: { readonly sentAtMs: number; readonly isAnswered: () => boolean } | null = null;

  constructor(ping: Ping, isImmediate: boolean) {
    this.#ping = ping;
    this.#isImmediate = isImmediate;
    this.#pingsLeft = isImmediate ? PINGS_FOR_IMMEDIATE : 1;
    this.#nextPingAtMs = isImmediate ? PING_INTERVAL_MS : PING_FOR_TIMER_MS;
  }

  /** Notes that the server has sent something. If it did so by itself, its timer works. */
  noteDatagram(waitedMs: number): void {
    if (!this.#isImmediate) this.#nextPingAtMs = waitedMs + PING_FOR_TIMER_MS;
  }

  /** Notes an answer, and sends a ping if one is due. `waitedMs` is the age of the wait. */
  update(waitedMs: number): void {
    if (this.#pending?.isAnswered()) {
      const isPrompt = waitedMs - this.#pending.sentAtMs <= PROMPT_ANSWER_MS;
      this.#pending = null;
      this.isServerIdle = isPrompt && this.#pingsLeft === 0;
      if (!isPrompt) this.#pingsLeft = 0;
    }
    if (this.#pending !== null || this.#pingsLeft === 0 || waitedMs < this.#nextPingAtMs) return;
    this.#nextPingAtMs = waitedMs + PING_INTERVAL_MS;
    const isAnswered = this.#ping();
    if (isAnswered === null) return;
    this.#pingsLeft -= 1;
    this.#pending = { sentAtMs: waitedMs, isAnswered };
  }
}
