/** Compatibility entry point: `Alarm`, `Throttle` and `Witness` with their API of version 1.1. */
import type { Uid } from '../../composable-paxos.ts';
import type { Timer } from '../../environment.ts';
import type { PeerMessage } from '../../messages.ts';
import { Throttle as ThrottleToday } from '../../shell/runtime/throttle.ts';
import { QUESTION, type Say, Witness as WitnessToday } from './witness.ts';

/** A `Timer` that wraps a timeout which the caller has already set. */
export class Alarm implements Timer {
  readonly #timeout: NodeJS.Timeout;

  constructor(timeout: NodeJS.Timeout) {
    this.#timeout = timeout;
  }

  cancel(): void {
    clearTimeout(this.#timeout);
  }
}

type After = (delayMs: number, act: () => void) => Timer;

export class Throttle<Report extends { readonly why: string }> extends ThrottleToday<Report> {
  #window: Timer | null = null;

  constructor(limit: number, after: After, tell: (report: Report) => void) {
    super(limit, (delayMs, act) => (this.#window = after(delayMs, act)), tell);
  }

  /** Cancels the pending summary of suppressed reports. */
  stop(): void {
    this.#window?.cancel();
  }
}

const VOTES: readonly string[] = ['promise', 'nack', 'accepted', 'pre_accepted'];
const ASK_AGAIN_AFTER_MS = 100;
/** The peers' addresses are unknown, so the poll uses its shortest timeout. */
const UNKNOWN = { addressOf: () => null, isSought: () => false };

export class Witness extends WitnessToday {
  /** Records that the sender has a state. If a message is given, does so only for a vote. */
  override see(from: Uid, message?: PeerMessage): void {
    if (message === undefined || VOTES.includes(message.type)) super.see(from);
  }

  /** Polls the peers. Without `reach`, it only sends questions with `say`, and probes no ports. */
  override async ask(
    others: readonly Uid[],
    say: Say,
    reach?: Parameters<WitnessToday['ask']>[2],
  ): Promise<Uid | null> {
    if (reach !== undefined) return super.ask(others, say, reach);
    const askAll = () => {
      for (const uid of others) say(uid, Uint8Array.of(QUESTION));
    };
    const again = setInterval(askAll, ASK_AGAIN_AFTER_MS);
    const answer = super.ask(others, say, UNKNOWN);
    askAll();
    return answer.finally(() => clearInterval(again));
  }
}
