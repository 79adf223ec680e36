/**
 * The bootstrap poll of the deprecated `Witness`: a server without a state asks each peer whether
 * that peer has seen it vote. This file decides how long to wait for the answers.
 *
 * A running peer must be heard, even on a slow network. But in a new cluster the peers may not be
 * running yet, and the server should then start quickly. So the long timeout applies only to peers
 * from which nothing at all comes back. If a peer's port is closed or its name does not resolve,
 * the poll waits a few round trips, in case that peer is just starting.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { Address } from '../../shell/config/cluster.ts';
import { type Knock, knock } from './knock.ts';

/** The network operations that the poll needs. */
export interface Reach {
  /** Sends the question, which may be lost. */
  ask(uid: Uid): void;
  /** Returns a peer's address, or null if it is unknown. */
  addressOf(uid: Uid): Address | null;
  /** Whether a lookup of the peer's host name is in flight. */
  isSought(uid: Uid): boolean;
}

const ASK_AGAIN_AFTER_MS = 100;
const KNOCK_AGAIN_AFTER_MS = 1_000;
/** The minimum wait for a peer that is not running, in case it is just starting. */
const MIN_WAIT_MS = 300;
/** The wait for such a peer is also at least this many times the slowest round trip so far. */
const ROUND_TRIPS = 4;
/** The timeout for a silent peer, whose machine is down or unreachable. */
const SILENT_FOR_MS = 5_000;
const LOOKUP_TIMEOUT_MS = 10_000;

/** The poll's state for one peer. */
interface Other {
  /** When the peer was first asked; null while its address is being looked up. */
  askedAtMs: number | null;
  /** The time until the first response: an answer, or a report that the port is closed. */
  tookMs: number | null;
  hasDenied: boolean;
  knock: Knock | null;
}

/** @deprecated Only the deprecated `Witness` uses it. */
export class Inquiry {
  readonly #reach: Reach;
  readonly #others: ReadonlyMap<Uid, Other>;
  readonly #end: (witness: Uid | null) => void;
  readonly #sinceMs = performance.now();
  readonly #timers: readonly NodeJS.Timeout[];
  #isOver = false;

  /** Starts the poll. Calls `end` once, with a peer that has seen this server vote, or null. */
  constructor(others: readonly Uid[], reach: Reach, end: (witness: Uid | null) => void) {
    this.#reach = reach;
    this.#end = end;
    const unknown = { askedAtMs: null, tookMs: null, hasDenied: false, knock: null };
    this.#others = new Map(others.map((uid) => [uid, { ...unknown }]));
    this.#timers = [
      setInterval(() => this.#askAll(), ASK_AGAIN_AFTER_MS),
      setInterval(() => this.#knockAgain(), KNOCK_AGAIN_AFTER_MS),
    ];
    this.#askAll();
  }

  /** Handles a peer's answer. `hasVoted` is null if the peer sent its own question instead. */
  hear(from: Uid, hasVoted: boolean | null): void {
    const other = this.#others.get(from);
    if (other === undefined) return;
    if (hasVoted === true) return this.#close(from);
    if (hasVoted === null) {
      if (!other.hasDenied) this.#reach.ask(from);
      return;
    }
    other.hasDenied = true;
    this.#recordResponseTime(other);
    this.#closeIfDue();
  }

  #askAll(): void {
    for (const [uid, other] of this.#others) {
      if (other.hasDenied) continue;
      const address = this.#reach.addressOf(uid);
      if (address === null && this.#reach.isSought(uid)) continue;
      other.askedAtMs ??= performance.now();
      if (address === null) this.#recordResponseTime(other);
      else this.#ask(uid, other, address);
    }
    // If this process was paused, answers may be waiting to be read. Handle those first.
    setImmediate(() => this.#closeIfDue());
  }

  #ask(uid: Uid, other: Other, address: Address): void {
    other.knock ??= knock(address, () => this.#recordResponseTime(other));
    this.#reach.ask(uid);
  }

  #knockAgain(): void {
    for (const { knock, tookMs } of this.#others.values()) if (tookMs === null) knock?.again();
  }

  #recordResponseTime(other: Other): void {
    other.tookMs ??= performance.now() - (other.askedAtMs ?? 0);
  }

  #closeIfDue(): void {
    const others = [...this.#others.values()];
    const slowestMs = Math.max(0, ...others.map(({ tookMs }) => tookMs ?? 0));
    const fewMs = Math.min(SILENT_FOR_MS, Math.max(MIN_WAIT_MS, ROUND_TRIPS * slowestMs));
    const untilMs = ({ hasDenied, askedAtMs, tookMs }: Other) => {
      if (hasDenied) return 0;
      if (askedAtMs === null) return this.#sinceMs + LOOKUP_TIMEOUT_MS;
      return askedAtMs + (tookMs === null ? SILENT_FOR_MS : fewMs);
    };
    if (performance.now() >= Math.max(0, ...others.map(untilMs))) this.#close(null);
  }

  #close(witness: Uid | null): void {
    if (this.#isOver) return;
    this.#isOver = true;
    for (const timer of this.#timers) clearInterval(timer);
    for (const { knock } of this.#others.values()) knock?.end();
    this.#end(witness);
  }
}
