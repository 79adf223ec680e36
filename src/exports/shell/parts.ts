/**
 * Compatibility entry point: `Alarm`, `Throttle` and `Witness` with their API of version 1.1.
 *
 * A `Throttle` limits the rate of reports. A `Witness` detects a lost state, by asking the peers
 * whether they have seen this server vote.
 */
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

type After = (delayMs: number, callback: () => void) => Timer;

export class Throttle<Report extends { readonly why: string }> extends ThrottleToday<Report> {
  #window: Timer | null = null;

  constructor(limit: number, after: After, emit: (report: Report) => void) {
    super(limit, (delayMs, callback) => (this.#window = after(delayMs, callback)), emit);
  }

  /** Cancels the pending summary of suppressed reports. */
  stop(): void {
    this.#window?.cancel();
  }
}

/** The message types that count as votes. */
const VOTES: readonly string[] = ['promise', 'nack', 'accepted', 'pre_accepted'];
const QUERY_INTERVAL_MS = 100;
/** The peers' addresses are unknown, so the poll uses its shortest timeout. */
const UNKNOWN_ADDRESSES = { addressOf: () => null, isSought: () => false };

export class Witness extends WitnessToday {
  /** Records that the sender has a state. If a message is given, does so only for a vote. */
  override see(from: Uid, message?: PeerMessage): void {
    if (message === undefined || VOTES.includes(message.type)) super.see(from);
  }

  /**
   * Polls the peers. Without `network`, it only sends questions with `send`, and probes no ports.
   */
  override async ask(
    peers: readonly Uid[],
    send: Say,
    network?: Parameters<WitnessToday['ask']>[2],
  ): Promise<Uid | null> {
    if (network !== undefined) return super.ask(peers, send, network);
    const askAll = () => {
      for (const uid of peers) send(uid, Uint8Array.of(QUESTION));
    };
    const interval = setInterval(askAll, QUERY_INTERVAL_MS);
    const answer = super.ask(peers, send, UNKNOWN_ADDRESSES);
    askAll();
    return answer.finally(() => clearInterval(interval));
  }
}
