/**
 * The bootstrap poll of the deprecated class `Witness`. A server that starts without saved state is
 * either new, or has lost its disk. To find out which, it asks each peer whether that peer has seen
 * it vote. A peer that has is a *witness*. This file decides how long to wait for the answers.
 *
 * The server must wait for the answer of a running peer, even on a slow network. But in a new
 * cluster the peers may not be running yet, and the server should then start quickly. So the long
 * timeout applies only to peers from which nothing at all comes back. If a peer's port is closed or
 * its name does not resolve, the poll waits a few round trips, in case that peer is just starting.
 */
import type { Uid } from '../../../composable-paxos.ts';
import type { Address } from '../../../shell/config/cluster.ts';
import { type Knock as PortProbe, knock as startPortProbe } from './knock.ts';

/** The poll's interface to the network. */
export interface Reach {
  /** Asks a peer whether it has seen this server vote. The message may be lost. */
  ask(uid: Uid): void;
  /** Returns a peer's address, or null if it is unknown. */
  addressOf(uid: Uid): Address | null;
  /** Whether a DNS lookup of the peer's address is still in flight. */
  isSought(uid: Uid): boolean;
}

const QUERY_INTERVAL_MS = 100;
const PROBE_INTERVAL_MS = 1_000;
/** The minimum wait for a peer that is not running, in case it is just starting. */
const MIN_WAIT_MS = 300;
/**
 * On a slow network, the wait for a peer that is not running grows to this many times the slowest
 * round trip so far, up to `SILENT_TIMEOUT_MS`.
 */
const GRACE_ROUND_TRIPS = 4;
/** The timeout for a silent peer, whose machine is down or unreachable. */
const SILENT_TIMEOUT_MS = 5_000;
const LOOKUP_TIMEOUT_MS = 10_000;

/** The poll's state for one peer. */
interface PeerPoll {
  /** When the peer was first asked; null while its address is being looked up. */
  askedAtMs: number | null;
  /** The time until the first response: an answer, or a report that the port is closed. */
  responseMs: number | null;
  /** Whether the peer has answered that it has not seen this server vote. */
  hasAnsweredNo: boolean;
  /** The probe that detects whether the peer's port is closed; null until it is started. */
  portProbe: PortProbe | null;
}

/**
 * One run of the bootstrap poll.
 * @deprecated Only the deprecated `Witness` uses it.
 */
export class Inquiry {
  readonly #network: Reach;
  readonly #peers: ReadonlyMap<Uid, PeerPoll>;
  readonly #onDone: (witness: Uid | null) => void;
  readonly #startedAtMs = performance.now();
  readonly #timers: readonly NodeJS.Timeout[];
  #isDone = false;

  /** Starts the poll. Calls `onDone` once, with a peer that has seen this server vote, or null. */
  constructor(peers: readonly Uid[], network: Reach, onDone: (witness: Uid | null) => void) {
    this.#network = network;
    this.#onDone = onDone;
    const initialPoll = {
      askedAtMs: null,
      responseMs: null,
      hasAnsweredNo: false,
      portProbe: null,
    };
    this.#peers = new Map(peers.map((uid) => [uid, { ...initialPoll }]));
    this.#timers = [
      setInterval(() => this.#askAll(), QUERY_INTERVAL_MS),
      setInterval(() => this.#probeAgain(), PROBE_INTERVAL_MS),
    ];
    this.#askAll();
  }

  /**
   * Handles a peer's answer. `hasVoted` says whether the peer has seen this server vote. It is null
   * if the peer has not sent an answer, but a question, because it is running its own poll.
   */
  hear(from: Uid, hasVoted: boolean | null): void {
    const peer = this.#peers.get(from);
    if (peer === undefined) return;
    if (hasVoted === true) return this.#finish(from);
    if (hasVoted === null) {
      if (!peer.hasAnsweredNo) this.#network.ask(from);
      return;
    }
    peer.hasAnsweredNo = true;
    this.#recordResponseTime(peer);
    this.#finishIfDue();
  }

  #askAll(): void {
    for (const [uid, peer] of this.#peers) {
      if (peer.hasAnsweredNo) continue;
      const address = this.#network.addressOf(uid);
      const isLookupPending = address === null && this.#network.isSought(uid);
      if (isLookupPending) continue;
      peer.askedAtMs ??= performance.now();
      if (address === null) this.#recordResponseTime(peer);
      else this.#ask(uid, peer, address);
    }
    // If this process was paused, answers may be waiting to be read. Handle those first.
    setImmediate(() => this.#finishIfDue());
  }

  #ask(uid: Uid, peer: PeerPoll, address: Address): void {
    peer.portProbe ??= startPortProbe(address, () => this.#recordResponseTime(peer));
    this.#network.ask(uid);
  }

  #probeAgain(): void {
    for (const { portProbe, responseMs } of this.#peers.values())
      if (responseMs === null) portProbe?.again(); // resends the probe
  }

  #recordResponseTime(peer: PeerPoll): void {
    peer.responseMs ??= performance.now() - (peer.askedAtMs ?? 0);
  }

  #finishIfDue(): void {
    const peers = [...this.#peers.values()];
    const slowestMs = Math.max(0, ...peers.map(({ responseMs }) => responseMs ?? 0));
    const graceMs = Math.min(
      SILENT_TIMEOUT_MS,
      Math.max(MIN_WAIT_MS, GRACE_ROUND_TRIPS * slowestMs),
    );
    const deadlineMs = ({ hasAnsweredNo, askedAtMs, responseMs }: PeerPoll) => {
      if (hasAnsweredNo) return 0;
      if (askedAtMs === null) return this.#startedAtMs + LOOKUP_TIMEOUT_MS;
      return askedAtMs + (responseMs === null ? SILENT_TIMEOUT_MS : graceMs);
    };
    if (performance.now() >= Math.max(0, ...peers.map(deadlineMs))) this.#finish(null);
  }

  #finish(witness: Uid | null): void {
    if (this.#isDone) return;
    this.#isDone = true;
    for (const timer of this.#timers) clearInterval(timer);
    for (const { portProbe } of this.#peers.values()) portProbe?.end();
    this.#onDone(witness);
  }
}
