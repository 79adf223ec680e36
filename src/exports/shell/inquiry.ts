/**
 * `Inquiry`: how long does a server without a state wait for the others?
 *
 * It asks each of them whether it has voted. One that runs must be heard, however slow the network
 * is. But in a new cluster the others may not run yet, and then the server should start soon. So it
 * waits long only for those of which it hears nothing at all. If a machine says that no server runs
 * there, or a name is not found, a few round trips are enough, in case one is just being started.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { Address } from '../../shell/cluster.ts';
import { type Knock, knock } from './knock.ts';

/** How the others are reached. */
export interface Reach {
  /** Sends the question, which may be lost. */
  ask(uid: Uid): void;
  /** Null: nobody knows where it is. */
  addressOf(uid: Uid): Address | null;
  /** Whether its name is being looked up. */
  isSought(uid: Uid): boolean;
}

const ASK_AGAIN_AFTER_MS = 100;
const KNOCK_AGAIN_AFTER_MS = 1_000;
/** Others get this time to start, too … */
const LEAST_MS = 300;
/** … and this many of the longest round trips so far. */
const ROUND_TRIPS = 4;
/** Nothing was heard in this time: the machine is down, or the network drops everything. */
const SILENT_FOR_MS = 5_000;
const SOUGHT_FOR_MS = 10_000;

/** What is known of another server. */
interface Other {
  /** When it was first asked; null: it is not known where it is. */
  askedAtMs: number | null;
  /** How long the first answer took, from its server or its machine. */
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

  /** Calls `end` once: with a server that has counted a vote of this one, or with null. */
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

  /** Another server has answered; null: it asks the same itself, so it has just started. */
  hear(from: Uid, hasVoted: boolean | null): void {
    const other = this.#others.get(from);
    if (other === undefined) return;
    if (hasVoted === true) return this.#close(from);
    if (hasVoted === null) {
      if (!other.hasDenied) this.#reach.ask(from);
      return;
    }
    other.hasDenied = true;
    this.#time(other);
    this.#closeInTime();
  }

  #askAll(): void {
    for (const [uid, other] of this.#others) {
      if (other.hasDenied) continue;
      const address = this.#reach.addressOf(uid);
      if (address === null && this.#reach.isSought(uid)) continue;
      other.askedAtMs ??= performance.now();
      if (address === null) this.#time(other);
      else this.#ask(uid, other, address);
    }
    // If this process was held up, answers may have come that it has not read yet.
    setImmediate(() => this.#closeInTime());
  }

  #ask(uid: Uid, other: Other, address: Address): void {
    other.knock ??= knock(address, () => this.#time(other));
    this.#reach.ask(uid);
  }

  #knockAgain(): void {
    for (const { knock, tookMs } of this.#others.values()) if (tookMs === null) knock?.again();
  }

  #time(other: Other): void {
    other.tookMs ??= performance.now() - (other.askedAtMs ?? 0);
  }

  #closeInTime(): void {
    const others = [...this.#others.values()];
    const slowestMs = Math.max(0, ...others.map(({ tookMs }) => tookMs ?? 0));
    const fewMs = Math.min(SILENT_FOR_MS, Math.max(LEAST_MS, ROUND_TRIPS * slowestMs));
    const untilMs = ({ hasDenied, askedAtMs, tookMs }: Other) => {
      if (hasDenied) return 0;
      if (askedAtMs === null) return this.#sinceMs + SOUGHT_FOR_MS;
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
