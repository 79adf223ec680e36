/** Compatibility entry point: `Alarm`, `Throttle` and `Witness` with their API of version 1.1. */
import type { Uid } from '../../composable-paxos.ts';
import type { Timer } from '../../environment.ts';
import type { PeerMessage } from '../../messages.ts';
import { Throttle as CurrentThrottle } from '../../shell/runtime/throttle.ts';
import { Witness as CurrentWitness, QUESTION, type Say } from './witness.ts';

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

type SetTimer = (delayMs: number, callback: () => void) => Timer;

export class Throttle<Report extends { readonly why: string }> extends CurrentThrottle<Report> {
  #window: Timer | null = null;

  constructor(limit: number, setTimer: SetTimer, onReport: (report: Report) => void) {
    super(limit, (delayMs, callback) => (this.#window = setTimer(delayMs, callback)), onReport);
  }

  /** Cancels the pending summary of suppressed reports. */
  stop(): void {
    this.#window?.cancel();
  }
}

const VOTE_TYPES: readonly string[] = ['promise', 'nack', 'accepted', 'pre_accepted'];
const RETRY_INTERVAL_MS = 100;
/** The peers' addresses are unknown, so the poll uses its shortest timeout. */
const NO_ADDRESSES = { addressOf: () => null, isSought: () => false };

export class Witness extends CurrentWitness {
  /** Records that the sender has a state. If a message is given, does so only for a vote. */
  override see(from: Uid, message?: PeerMessage): void {
    if (message === undefined || VOTE_TYPES.includes(message.type)) super.see(from);
  }

  /**
   * Polls the peers. Without `network`, it only sends questions with `send`, and probes no ports.
   */
  override async ask(
    peers: readonly Uid[],
    send: Say,
    network?: Parameters<CurrentWitness['ask']>[2],
  ): Promise<Uid | null> {
    if (network !== undefined) return super.ask(peers, send, network);
    const askAll = () => {
      for (const uid of peers) send(uid, Uint8Array.of(QUESTION));
    };
    const retryTimer = setInterval(askAll, RETRY_INTERVAL_MS);
    const answer = super.ask(peers, send, NO_ADDRESSES);
    askAll();
    return answer.finally(() => clearInterval(retryTimer));
  }
}
