/**
 * `Forwarder`: forwards fire-and-forget values from a follower to the master.
 *
 * A client that waits for an answer is redirected to the master. A fire-and-forget client does not
 * wait for a reply, so the server sends the value to the master on the client's behalf. The server
 * gives the value a request id, and repeats the request until it sees that id in its own chain. The
 * chain remembers requests, so the value is chosen at most once, even if datagrams are duplicated
 * or delayed, the master restarts, or another server becomes master.
 *
 * The chain remembers only the latest request of each client, so values go one at a time, in order.
 * They wait in memory, also during an election, and a crash loses them. Before each attempt, the
 * server drops the values that are too late (`arrival-order.ts`). It cannot recall a datagram, so a
 * value that was sent may still be chosen. A server never passes on a value that was forwarded to
 * it: a value travels one hop at most.
 */
import { type LinkId, parseRequestId, type RequestId, type RequestStatus } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Refusal } from '../../contracts.ts';
import type { LayerEnvironment, Timer } from '../../environment.ts';
import { REASON } from '../../events/reasons.ts';
import type { ReplicaEvents } from '../../events/replica-events.ts';
import { checkQueueMemory, MAX_WAITING } from '../../helpers/waiting-links.ts';
import { type Arrival, ArrivalOrder, MAX_VALUE_AGE_MS } from './arrival-order.ts';

/** Time between two attempts. A master drops a request that is not repeated for ten seconds. */
export const FORWARD_RETRY_MS = 2_000;
/** The number of attempts that fit into the lifetime of a value. */
export const MAX_FORWARD_ATTEMPTS = MAX_VALUE_AGE_MS / FORWARD_RETRY_MS;

/** The size of a character in a JavaScript string. */
const BYTES_PER_CHARACTER = 2;
/** The radix in which a server name, such as `D2`, can be read as a number. */
const ALPHANUMERIC_RADIX = 36;

/** What has happened to a forwarded value, such as `sent` or `chosen`. */
type ForwardStep = ReplicaEvents['forward']['what'];

/** The reason that the trace gives when a value is sent to the same master again. */
export const NOT_CHOSEN_YET = 'not chosen yet';

/** What a `Forwarder` needs from the server that owns it. */
export interface ForwardingServer {
  readonly environment: LayerEnvironment;
  reached(): number;
  /** The current master, which may be this server; null if it knows of none. */
  master(): Uid | null;
  isMaster(): boolean;
  newLinkId(): LinkId;
  requestStatus(request: RequestId): RequestStatus;
  /** Passes a request to the master. */
  send(master: Uid, request: RequestId, value: string): void;
  /** Queues a value at this server, which has become master. */
  submit(value: string): void;
}

/** The oldest waiting value, once it has been sent. */
interface InFlight {
  readonly request: RequestId;
  readonly master: Uid;
}

/** Queues fire-and-forget values, and forwards them to the master, oldest first. */
export class Forwarder {
  readonly #server: ForwardingServer;
  readonly #arrivalOrder: ArrivalOrder;
  readonly #values: { readonly value: string; readonly arrival: Arrival }[] = [];
  /** The memory that the values take. */
  #bytes = 0;
  #inFlight: InFlight | null = null;
  #timer: Timer | null = null;
  /** Set during a graceful shutdown: called once no value is left to forward. */
  #whenEmpty: (() => void) | null = null;

  constructor(server: ForwardingServer, arrivalOrder = new ArrivalOrder(server.environment)) {
    this.#arrivalOrder = arrivalOrder;
    this.#server = server;
  }

  /** The number of values that are not in the chain yet. */
  get waitingCount(): number {
    return this.#values.length;
  }

  /** Whether any value waits here. A new master must not let a new value overtake it. */
  get hasValuesOutsideOwnQueue(): boolean {
    return this.waitingCount > 0;
  }

  /** Returns whether a value that came before `arrival` still waits. */
  hasValueBefore(arrival: Arrival): boolean {
    const [head] = this.#values;
    return head !== undefined && head.arrival.number < arrival.number;
  }

  /** Returns why another value cannot be taken, or null if it can. */
  reasonToRefuse(): Refusal | null {
    if (this.#whenEmpty !== null) return { why: 'this server is stopping', master: null };
    if (this.waitingCount >= MAX_WAITING)
      return { why: `${MAX_WAITING} requests are already waiting`, master: null };
    return checkQueueMemory(this.#bytes, this.#server.environment);
  }

  /** Takes a value, and sends it at once if it is next. Call `reasonToRefuse` first. */
  add(value: string): void {
    this.#values.push({ value, arrival: this.#arrivalOrder.next() });
    this.#bytes += BYTES_PER_CHARACTER * value.length;
    if (this.waitingCount === 1 && this.#server.master() !== null) return this.#send();
    if (this.waitingCount === 1) this.#scheduleSend(FORWARD_RETRY_MS);
    const why =
      this.waitingCount > 1 ? `number ${this.waitingCount} in line` : REASON.heldForMaster;
    this.#trace('held', value, why);
  }

  /** Holds a value ahead of all that wait here. Call it only while no value is in flight. */
  putBack(value: string): void {
    this.#values.unshift({ value, arrival: this.#arrivalOrder.next() });
    this.#bytes += BYTES_PER_CHARACTER * value.length;
    this.#scheduleSend(FORWARD_RETRY_MS);
    this.#trace('held', value, REASON.heldForMaster);
  }

  /** Called when the chain has grown. It may now contain the sent value, or name a new master. */
  onChainAdvanced(): void {
    const sent = this.#inFlight;
    const status = sent === null ? 'new' : this.#server.requestStatus(sent.request);
    if (typeof status === 'number') this.#removeHead('chosen', 'it is in the chain');
    else if (status !== 'new')
      this.#removeHead('abandoned', 'its request is too old to tell whether it was chosen');
    if (this.waitingCount === 0) return;
    const master = this.#server.master();
    // Send from a timer: this server may be the master, and is still applying a chosen value.
    if (master !== null && master !== this.#inFlight?.master) this.#scheduleSend(0);
    else if (status !== 'new') this.#scheduleSend(FORWARD_RETRY_MS);
  }

  /** Sends the next value now, even to the same master: it may have turned the value away. */
  onMasterChanged(): void {
    if (this.waitingCount > 0) this.#scheduleSend(0);
  }

  /** Drops the value of this request, which the master has refused, and goes on to the next. */
  onRefused(request: RequestId, why: string): void {
    if (request !== this.#inFlight?.request) return;
    this.#removeHead('refused', why);
    if (this.waitingCount > 0) this.#scheduleSend(0);
  }

  /**
   * Refuses new values, and calls `done` once no value is left to forward. If there is no master,
   * calls `done` at once.
   */
  shutDownGracefully(done: () => void): void {
    this.#whenEmpty = done;
    if (this.waitingCount === 0 || this.#server.master() === null) this.#finishShutdown();
  }

  /** Drops all values, and cancels a graceful shutdown that still waits for them. */
  stop(): void {
    this.#whenEmpty = null;
    this.dropAll('the server stops');
  }

  dropAll(why: string): void {
    while (this.waitingCount > 0) this.#dropHead(why);
  }

  /** Traces the value as `abandoned` if it was sent and may still be chosen, or else as `lost`. */
  #dropHead(why: string): void {
    this.#removeHead(this.#inFlight === null ? 'lost' : 'abandoned', why);
  }

  #send(): void {
    const master = this.#server.master();
    this.#dropLateValues(master);
    const [head] = this.#values;
    if (head === undefined) return;
    // `onChainAdvanced` resends only to a different master, and the same one may be re-elected.
    if (master === null) return this.#scheduleSend(FORWARD_RETRY_MS);
    // A value that was sent before must keep its request id, even if this server is now master: the
    // previous master may have proposed it. The other values wait until that request is settled.
    if (this.#server.isMaster() && this.#inFlight === null) return this.#queueAll();
    this.#sendRequest(master, head.value);
  }

  #dropLateValues(master: Uid | null): void {
    const cutoff = this.#arrivalOrder.forwardingCutoff();
    for (let head = this.#values[0]; head !== undefined; head = this.#values[0]) {
      if (head.arrival.number < cutoff) this.#dropHead('a later request may take effect first');
      else if (this.#arrivalOrder.isTooOld(head.arrival)) this.#dropHead(tooOldMessage(master));
      else return;
    }
  }

  #sendRequest(master: Uid, value: string): void {
    const previous = this.#inFlight;
    const request = previous?.request ?? this.#newRequestId();
    this.#inFlight = { request, master };
    this.#scheduleSend(FORWARD_RETRY_MS);
    const why = previous?.master === master ? NOT_CHOSEN_YET : REASON.otherMaster(master);
    this.#trace('sent', value, why);
    this.#server.send(master, request, value);
  }

  /** Moves all values into this server's own queue, for as long as it is master. */
  #queueAll(): void {
    this.#timer?.cancel();
    for (let head = this.#values[0]; head !== undefined; head = this.#values[0]) {
      // Queueing a value can save the state, and a slow save can outlast the lease.
      if (!this.#server.isMaster()) return this.#scheduleSend(FORWARD_RETRY_MS);
      const { value, arrival } = head;
      this.#values.shift();
      this.#bytes -= BYTES_PER_CHARACTER * value.length;
      this.#arrivalOrder.resubmit(arrival, () => this.#server.submit(value));
    }
    this.#finishShutdown();
  }

  #finishShutdown(): void {
    const done = this.#whenEmpty;
    if (done === null) return;
    this.#whenEmpty = () => {}; // not null, so that new values are still refused
    done();
  }

  #scheduleSend(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#server.environment.clock.after(delayMs, () => this.#send());
  }

  /**
   * Builds a request id. Its client part has 16 hex digits: 8 for this server's name, and 8 for its
   * run. So a restarted server counts as a new client.
   */
  #newRequestId(): RequestId {
    const [uid = '', runId, counter] = this.#server.newLinkId().split('-');
    const uidInHex = Number.parseInt(uid, ALPHANUMERIC_RADIX).toString(16).padStart(8, '0');
    const client = uidInHex + runId;
    return `${client}-${this.#server.reached()}-${counter}`;
  }

  #removeHead(step: ForwardStep, why: string): void {
    const value = this.#values.shift()?.value ?? '';
    this.#bytes -= BYTES_PER_CHARACTER * value.length;
    this.#inFlight = null;
    this.#timer?.cancel();
    this.#trace(step, value, why);
    if (this.waitingCount === 0) this.#finishShutdown();
  }

  #trace(step: ForwardStep, value: string, why: string): void {
    const to = step === 'sent' ? (this.#inFlight?.master ?? null) : null;
    this.#server.environment.trace({ event: 'forward', what: step, value, to, why });
  }
}

/** A forwarded request, and the reason to refuse it. */
export interface RefusedForward {
  readonly requestId: RequestId;
  readonly why: string;
}

/**
 * The master's side: the latest request of each server that it has refused for good. After a
 * refusal the sender goes on to later values, so a late copy must be refused too.
 */
export class RefusedForwards {
  readonly #latest = new Map<Uid, RefusedForward>();

  record(from: Uid, refused: RefusedForward): void {
    this.#latest.set(from, refused);
  }

  /** Returns the refusal of this request, or of a later one of the same client; else null. */
  find(from: Uid, request: RequestId): RefusedForward | null {
    const refused = this.#latest.get(from);
    if (refused === undefined) return null;
    const [asked, latest] = [parseRequestId(request), parseRequestId(refused.requestId)];
    return asked.client === latest.client && asked.number <= latest.number ? refused : null;
  }
}

function tooOldMessage(master: Uid | null): string {
  if (master === null) return 'I have known of no master for too long';
  return (
    `master ${master} has not confirmed it in ${MAX_VALUE_AGE_MS / 1_000} s; ` +
    `the load may be too high, or ${master} too old for forwarding, so send values to it directly`
  );
}
