/**
 * Compatibility entry point: `Alarm`, `Throttle` and `Witness` with their API of version 1.1.
 *
 * An `Alarm` is a timer. A `Throttle` limits the rate of reports. A `Witness` detects that a server
 * has lost its state file: each server records which peers have voted, and a server that starts
 * without a state file asks its peers whether they have such a record of it.
 */
import type { Uid } from '../../../composable-paxos.ts';
import type { Timer } from '../../../environment.ts';
import type { PeerMessage } from '../../../messages.ts';
import { Throttle as CurrentThrottle } from '../../../shell/runtime/throttle.ts';
import {
  Witness as CurrentWitness,
  QUESTION as HAVE_I_VOTED_QUERY,
  type Say as SendDatagram,
} from './witness.ts';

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

/** Emits reports up to a rate limit, and later a summary of those that it has suppressed. */
export class Throttle<Report extends { readonly why: string }> extends CurrentThrottle<Report> {
  #summaryTimer: Timer | null = null;

  constructor(limit: number, setTimer: SetTimer, emit: (report: Report) => void) {
    super(limit, (delayMs, callback) => (this.#summaryTimer = setTimer(delayMs, callback)), emit);
  }

  /** Cancels the pending summary of suppressed reports. */
  stop(): void {
    this.#summaryTimer?.cancel();
  }
}

/** The message types that count as votes. `pre_accepted` is a vote of EPaxos. */
const VOTE_TYPES: readonly string[] = ['promise', 'nack', 'accepted', 'pre_accepted'];
const QUERY_INTERVAL_MS = 100;
/**
 * The stand-in for a missing `network` argument: no peer has a known address (`addressOf`), and no
 * DNS lookup is in flight (`isSought`).
 */
const UNKNOWN_ADDRESSES = { addressOf: () => null, isSought: () => false };

export class Witness extends CurrentWitness {
  /** Records that this server has seen `from` vote. Ignores a `message` that is not a vote. */
  override see(from: Uid, message?: PeerMessage): void {
    if (message === undefined || VOTE_TYPES.includes(message.type)) super.see(from);
  }

  /**
   * Asks the peers whether they have seen this server vote. Resolves to a peer that has, or to null
   * if no peer says so. `network` looks up the peers' addresses. Without it, the witness cannot
   * tell whether a peer is running, and waits only briefly.
   */
  override async ask(
    peers: readonly Uid[],
    send: SendDatagram,
    network?: Parameters<CurrentWitness['ask']>[2],
  ): Promise<Uid | null> {
    if (network !== undefined) return super.ask(peers, send, network);
    const askAll = () => {
      for (const uid of peers) send(uid, Uint8Array.of(HAVE_I_VOTED_QUERY));
    };
    const interval = setInterval(askAll, QUERY_INTERVAL_MS);
    const answer = super.ask(peers, send, UNKNOWN_ADDRESSES);
    askAll();
    return answer.finally(() => clearInterval(interval));
  }
}
