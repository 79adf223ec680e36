/**
 * `Forwarder`: forwards fire-and-forget ("fired") values from a non-master server to the master.
 *
 * A client that waits for an answer is sent on to the master. A client that fires a value has gone,
 * so the server becomes the master's client in its place. It gives the value a request id and
 * repeats the request until it sees that id in its own chain. The chain remembers requests, so the
 * value is chosen at most once, even if datagrams are duplicated or delayed, the master restarts,
 * or another server becomes master.
 *
 * The chain remembers only the latest request of each client, so values go one at a time, in order.
 * They wait in memory, also during an election, and a crash loses them. A server never passes on a
 * value that was forwarded to it: a value travels one hop at most.
 */
import type { LinkId, RequestId, RequestStatus } from '../chain.ts';
import type { Uid } from '../composable-paxos.ts';
import type { Refusal } from '../contracts.ts';
import type { Environment, Timer } from '../environment.ts';
import { checkQueueMemory, MAX_WAITING } from '../update-queue.ts';
import type { ReplicaEvents } from '../wire/replica-events.ts';

/** Time between two attempts. A master drops a request that is not repeated for ten seconds. */
export const FORWARD_RETRY_MS = 2_000;
/**
 * Maximum number of attempts at one master, or without any. They last longer than two leases, so a
 * dead master is replaced before they end. A value that waited longer could replace much newer
 * ones.
 */
export const MAX_FORWARD_ATTEMPTS = 15;

/** The reason in the trace for every attempt at a master after the first. */
export const NOT_CHOSEN_YET = 'not chosen yet';

/** The server functions that a `Forwarder` uses. */
export interface ForwardingServer {
  readonly environment: Environment;
  instanceNumber(): number;
  /** The current master, which may be this server; null if it knows of none. */
  master(): Uid | null;
  isMaster(): boolean;
  newLinkId(): LinkId;
  /** Returns the instance in which the request was chosen, or else a status such as `new`. */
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
  readonly attempts: number;
  /** Whether it was last sent to this server itself, as master. */
  readonly isQueuedHere: boolean;
}

/** The fired values that a server forwards, oldest first. */
export class Forwarder {
  readonly #server: ForwardingServer;
  readonly #values: string[] = [];
  /** The memory that they take, at two bytes a character. */
  #bytes = 0;
  #inFlight: InFlight | null = null;
  #timer: Timer | null = null;
  #attemptsWithoutMaster = 0;
  /** Set during a clean stop: called once no value is left to forward. */
  #whenEmpty: (() => void) | null = null;

  constructor(server: ForwardingServer) {
    this.#server = server;
  }

  /** The number of values that are not in the chain yet. */
  get waitingCount(): number {
    return this.#values.length;
  }

  /** Whether a value that this server queues as master would overtake one that waits here. */
  get hasValuesOutsideOwnQueue(): boolean {
    return this.waitingCount > (this.#inFlight?.isQueuedHere ? 1 : 0);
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
    this.#values.push(value);
    this.#bytes += 2 * value.length;
    if (this.waitingCount === 1 && this.#server.master() !== null) return this.#send();
    if (this.waitingCount === 1) this.#scheduleSend(FORWARD_RETRY_MS);
    const why = this.waitingCount > 1 ? `number ${this.waitingCount} in line` : 'no master yet';
    this.#trace('held', value, why);
  }

  /** Continues after the chain has grown: it may contain the value, or name a new master. */
  onChainAdvanced(): void {
    const sent = this.#inFlight;
    const status = sent === null ? 'new' : this.#server.requestStatus(sent.request);
    if (typeof status === 'number') this.#removeHead('chosen', 'it is in the chain');
    else if (status !== 'new') this.#removeHead('abandoned', 'the chain has forgotten its request');
    if (this.waitingCount === 0) return;
    const master = this.#server.master();
    // Send from a timer, not from this call: this server may be the master, and is still applying a
    // link.
    if (master !== null && master !== this.#inFlight?.master) this.#scheduleSend(0);
    else if (status !== 'new') this.#scheduleSend(FORWARD_RETRY_MS);
  }

  /** Drops the value of this request, which the master has refused, and goes on to the next. */
  onRefused(request: RequestId, why: string): void {
    if (request !== this.#inFlight?.request) return;
    this.#removeHead('refused', why);
    if (this.waitingCount > 0) this.#scheduleSend(0);
  }

  /** Takes no more values, and calls `done` once all are chosen. Without a master, calls it now. */
  shutDownGracefully(done: () => void): void {
    this.#whenEmpty = done;
    if (this.waitingCount === 0 || this.#server.master() === null) this.#finishRetiring();
  }

  /** Drops all values, and cancels a clean stop that still waits for them. */
  stop(): void {
    this.#whenEmpty = null;
    this.dropAll('the server stops before it is chosen');
  }

  /** Drops all values. The one in flight may still be chosen. */
  dropAll(why: string): void {
    while (this.waitingCount > 0)
      this.#removeHead(this.#inFlight === null ? 'lost' : 'abandoned', why);
  }

  #send(): void {
    const [value] = this.#values;
    const master = this.#server.master();
    if (value === undefined) return;
    if (master === null) return this.#waitForMaster();
    this.#attemptsWithoutMaster = 0;
    const isMaster = this.#server.isMaster();
    // A value that has been sent needs its request id: another master may have proposed it.
    if (!isMaster || this.#inFlight !== null) this.#sendRequest(master, value, isMaster);
    if (isMaster) this.#queueUnsent();
  }

  /** Keeps the timer running: if the same master returns, `onChainAdvanced` does not resend. */
  #waitForMaster(): void {
    this.#attemptsWithoutMaster += 1;
    if (this.#attemptsWithoutMaster < MAX_FORWARD_ATTEMPTS) this.#scheduleSend(FORWARD_RETRY_MS);
    else this.dropAll('there has been no master for too long');
  }

  #sendRequest(master: Uid, value: string, isQueuedHere: boolean): void {
    const previous = this.#inFlight;
    const attempts = previous?.master === master ? previous.attempts + 1 : 1;
    if (attempts > MAX_FORWARD_ATTEMPTS) {
      return this.dropAll(`${master} may be overloaded, or an older release: ask ${master}`);
    }
    const request = previous?.request ?? this.#newRequestId();
    this.#inFlight = { request, master, attempts, isQueuedHere };
    this.#scheduleSend(FORWARD_RETRY_MS);
    this.#trace('sent', value, attempts === 1 ? `the master is ${master}` : NOT_CHOSEN_YET);
    this.#server.send(master, request, value);
  }

  /**
   * Moves all values that were never sent into this server's own queue, where they can be batched.
   */
  #queueUnsent(): void {
    const values = this.#values.splice(this.#inFlight === null ? 0 : 1);
    this.#bytes = 2 * (this.#values[0]?.length ?? 0);
    if (this.waitingCount === 0) this.#timer?.cancel();
    for (const value of values) this.#server.submit(value);
    if (this.waitingCount === 0) this.#finishRetiring();
  }

  #finishRetiring(): void {
    const done = this.#whenEmpty;
    if (done === null) return;
    this.#whenEmpty = () => {};
    done();
  }

  #scheduleSend(delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = this.#server.environment.clock.after(delayMs, () => this.#send());
  }

  /** Each run of a server is a client of its own, named after the uid and the run in a link id. */
  #newRequestId(): RequestId {
    // A link id is `UID-RUN-NUMBER`, and a request id is `CLIENT-INSTANCE-NUMBER`, where the client
    // is 16 hexadecimal digits.
    const [uid = '', run, number] = this.#server.newLinkId().split('-');
    const client = Number.parseInt(uid, 36).toString(16).padStart(8, '0') + run;
    return `${client}-${this.#server.instanceNumber()}-${number}`;
  }

  #removeHead(what: ReplicaEvents['forward']['what'], why: string): void {
    const value = this.#values.shift() ?? '';
    this.#bytes -= 2 * value.length;
    this.#inFlight = null;
    this.#timer?.cancel();
    this.#attemptsWithoutMaster = 0;
    this.#trace(what, value, why);
    if (this.waitingCount === 0) this.#finishRetiring();
  }

  #trace(what: ReplicaEvents['forward']['what'], value: string, why: string): void {
    const to = what === 'sent' ? (this.#inFlight?.master ?? null) : null;
    this.#server.environment.trace({ event: 'forward', what, value, to, why });
  }
}
