/**
 * `ArrivalOrder`: tells when a waiting value must be dropped because it would take effect too late.
 *
 * Values that reach one server in order should take effect in that order, or not at all. A queue is
 * not enough for that, because a client that waits may take its request to another server and get
 * it chosen there. That request has then *overtaken* the values that still wait here, and they
 * would overwrite it. So a server numbers the arrivals, and drops every value that arrived before a
 * request that has taken effect. But it cannot recall a value that it has already sent on.
 *
 * A server cannot know of writes that never reached it. With a master, most writes go there, so a
 * server also limits the age of a value. Without a master, there is no such limit.
 */
import type { RequestId } from '../../chain.ts';
import type { LayerEnvironment } from '../../environment.ts';
import { MAX_WAITING } from '../../helpers/waiting-links.ts';

/** Maximum time for which a value waits for a master. That is enough for two typical failovers. */
export const MAX_VALUE_AGE_MS = 30_000;
/** A refused client that has not retried for this long may have gone to another server. */
const CLIENT_GONE_AFTER_MS = 1_000;
/** Maximum time for which a request waits for earlier values. Most failovers are shorter. */
const MAX_REQUEST_DELAY_MS = 15_000;
/** Room for a full queue, and as many refused requests. Beyond that, the oldest is forgotten. */
const MAX_OPEN_REQUESTS = 2 * MAX_WAITING;

/** The position of a message among all that clients have sent to this server, and its time. */
export interface Arrival {
  readonly number: number;
  readonly atMs: number;
}

export class ArrivalOrder {
  readonly #environment: LayerEnvironment;
  #count = 0;
  /** The requests that have arrived and are not settled, oldest first. */
  readonly #openRequests = new Map<RequestId, { first: Arrival; latestAtMs: number }>();
  /** Every value with a lower arrival number has been overtaken. */
  #overtakenBelow = 0;
  #resubmitted: Arrival | null = null;

  constructor(environment: LayerEnvironment) {
    this.#environment = environment;
  }

  get openRequests(): Iterable<RequestId> {
    return this.#openRequests.keys();
  }

  /** Returns the arrival of the message that the server is handling. */
  next(): Arrival {
    this.#count += 1;
    return this.#resubmitted ?? { number: this.#count, atMs: this.#environment.clock.now() };
  }

  /** Calls `submit`, which moves a value to another queue. The value keeps its `arrival`. */
  resubmit(arrival: Arrival, submit: () => void): void {
    this.#resubmitted = arrival;
    submit();
    this.#resubmitted = null;
  }

  /** Records a request that is not settled, or a retry of it. Returns its first arrival. */
  recordRequest(request: RequestId): Arrival {
    const arrival = this.next();
    const first = this.#openRequests.get(request)?.first ?? arrival;
    this.#openRequests.set(request, { first, latestAtMs: arrival.atMs });
    if (this.#openRequests.size > MAX_OPEN_REQUESTS) {
      const [oldest = request] = this.openRequests;
      this.#openRequests.delete(oldest);
    }
    return first;
  }

  /** Records that a request has taken effect, or may have. */
  recordSettled(request: RequestId): void {
    const number = this.#openRequests.get(request)?.first.number ?? 0;
    this.#overtakenBelow = Math.max(this.#overtakenBelow, number);
    this.#openRequests.delete(request);
  }

  isOvertaken(arrival: Arrival): boolean {
    return arrival.number < this.#overtakenBelow;
  }

  isTooOld(arrival: Arrival): boolean {
    return this.#environment.clock.now() - arrival.atMs >= MAX_VALUE_AGE_MS;
  }

  /**
   * Returns the arrival number below which a value must not be forwarded any more. A proposer knows
   * all earlier links, but a follower does not know what the master has queued. So it must assume
   * that a request has overtaken as soon as its client no longer waits here.
   */
  forwardingCutoff(): number {
    const now = this.#environment.clock.now();
    let cutoff = this.#overtakenBelow;
    for (const { first, latestAtMs } of this.#openRequests.values()) {
      const hasLeft = now - latestAtMs > CLIENT_GONE_AFTER_MS;
      const mustProceed = now - first.atMs >= MAX_REQUEST_DELAY_MS;
      if (hasLeft || mustProceed) cutoff = Math.max(cutoff, first.number);
    }
    return cutoff;
  }
}
