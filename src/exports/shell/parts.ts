/** Three parts of a server, for programs that use them as 80536e9 did. */
import type { Uid } from '../../composable-paxos.ts';
import type { Timer } from '../../environment.ts';
import type { PeerMessage } from '../../messages.ts';
import { Throttle as ThrottleToday } from '../../shell/throttle.ts';
import { QUESTION, type Say, Witness as WitnessToday } from './witness.ts';

/** Cancels a timeout that the program has set. */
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

  /** Tells nothing of what it still holds back. */
  stop(): void {
    this.#window?.cancel();
  }
}

const VOTES: readonly string[] = ['promise', 'nack', 'accepted', 'pre_accepted'];
const ASK_AGAIN_AFTER_MS = 100;
/** Nothing is known about the others, so they get only a moment to answer. */
const UNKNOWN = { addressOf: () => null, isSought: () => false };

export class Witness extends WitnessToday {
  /** With a message: notes its sender only if it is a vote. */
  override see(from: Uid, message?: PeerMessage): void {
    if (message === undefined || VOTES.includes(message.type)) super.see(from);
  }

  /** Without `reach`: asks by `say` alone. */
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
