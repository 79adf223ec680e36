/** One question that a waiting server repeats to its peers, and what they have answered so far. */

import type { Uid } from '../../composable-paxos.ts';
import type { Clock, Timer } from '../../environment.ts';

/** The time until the question is repeated. It doubles with each round. */
const FIRST_INTERVAL_MS = 100;
const MAX_INTERVAL_MS = 2_000;

export class Poll {
  /** A nonce, so that no answer to an earlier poll counts. */
  readonly question: string;
  readonly vouched = new Set<Uid>();
  /** Whether a peer has reported that it has saved something. */
  hasFoundData = false;
  /** The peers that were asked out of turn in this round. */
  readonly askedAgain = new Set<Uid>();
  /** For each peer that has vouched from this server's directory, the latest round of that. */
  readonly #neighbours = new Map<Uid, number>();
  #round = 0;
  #timer: Timer | null = null;

  constructor(question: string) {
    this.question = question;
  }

  /** Whether the running peers have had a whole round to answer. */
  get isRepeated(): boolean {
    return this.#round > 1;
  }

  /** Calls `askAll` now, and at the start of each further round. */
  start(clock: Pick<Clock, 'after'>, askAll: () => void): void {
    const intervalMs = Math.min(FIRST_INTERVAL_MS * 2 ** this.#round, MAX_INTERVAL_MS);
    this.#round += 1;
    this.askedAgain.clear();
    this.#timer = clock.after(intervalMs, () => this.start(clock, askAll));
    askAll();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  noteNeighbour(peer: Uid): void {
    this.#neighbours.set(peer, this.#round);
  }

  /** Tests whether a peer runs in this server's directory: it said so in this round or the last. */
  isNeighbour(peer: Uid): boolean {
    const round = this.#neighbours.get(peer);
    return round !== undefined && round >= this.#round - 1;
  }
}
