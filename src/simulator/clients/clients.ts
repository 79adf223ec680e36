/**
 * Simulated clients. They use the real `ClientSession`, over the same faulty network as the
 * servers. Each client writes unique values, reads, and records every reply with its time. The
 * resulting history must be linearizable: the cluster must look like one register, or one key-value
 * store.
 *
 * A client may also send a *fire-and-forget* value, for which it expects no reply. Such a value may
 * take effect once for every datagram that arrives, so each arrival counts as a write with an
 * unknown outcome.
 */

import type { RequestId } from '../../chain.ts';
import {
  ClientSession,
  type Options,
  type Outcome,
  type SessionRequest,
} from '../../layers/clients/session.ts';
import type { ClientMessage } from '../../messages.ts';
import { parseExpireCommand } from '../../store/machine/locks.ts';
import {
  findHistoryContradiction,
  HistoryRecorder,
  type RecordOutcome,
} from '../../trace/checker/history.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import type { Operation } from '../../trace/checker/register-history.ts';
import type { StoreOperation } from '../../trace/checker/store-history.ts';
import type { TraceEvent } from '../../trace/events.ts';
import { formatTime } from '../../trace/line.ts';
import { Random } from '../world/random.ts';
import type { World } from '../world/world.ts';
import { GroupSender } from './group-sender.ts';
import {
  INVALID_COMMAND,
  type RegisterOperation,
  StoreWorkload,
  toRequestForKey,
} from './store-clients.ts';

/** An operation for the named client, which starts it when its earlier operations have ended. */
export interface ScheduledOperation {
  readonly client: string;
  /** The read or write to perform. */
  readonly question: RegisterOperation;
  readonly options: Options;
  /** In a store: the key to set or get. By default, the workload picks a key and a command. */
  readonly key?: string;
  /** In a store with one order: turns a write into a group of writes, which this seed determines. */
  readonly groupSeed?: number;
}

/**
 * A history counts operations that touch in time as concurrent. This delay puts a call after the
 * answers of the same instant. No datagram arrives this fast.
 */
const AFTER_TIE_MS = 1e-6;
/** The time within which a client must get its answer once all faults have ended. */
export const ANSWER_WITHIN_MS = 10_000;
/** The grace period after the last fault. It gives a crashed master's lease time to expire. */
export const GRACE_PERIOD_MS = 12_000;

/**
 * A started operation and its request. In a key-value store, the request is a command or a query.
 */
interface StartedOperation extends ScheduledOperation {
  readonly request: SessionRequest;
  /** The time at which the operation was invoked. */
  readonly callMs: number;
  /** Records the outcome in the history. */
  readonly recordOutcome: RecordOutcome;
}

/** The liveness requirement: which operations must be answered, and how quickly. */
export interface LivenessBound {
  /** Operations that start at or after this time must be answered. */
  readonly peaceMs: number;
  /** The longest that such an operation may take. */
  readonly patienceMs: number;
  /** Whether the servers run a key-value store. */
  readonly isStore?: boolean;
}

type OnViolation = (invariant: number, why: string) => void;

/** The client name under which a history records fire-and-forget values. */
export const FIRE_AND_FORGET_CLIENT = 'fired';

/** Returns the session id that request ids use for this client name (hexadecimal digits). */
export function sessionIdOf(client: string): string {
  return client.padStart(16, '0');
}

/** Returns a client name whose session id suits a group: see `store/groups.ts`. */
export function groupClientOf(client: string): string {
  return `${client}000`;
}

/** Returns a request id whose `since` is instance 1, which is valid for any request. */
export function firstInstanceRequestId(client: string, number: number): RequestId {
  return `${sessionIdOf(client)}-1-${number}`;
}

/**
 * Creates a client session that uses the simulated network and timers, and tells the world of each
 * outcome.
 */
export function createClientSession(
  world: World,
  name: string,
  onSend: (message: ClientMessage) => void = () => {},
): ClientSession {
  let lastSent: ClientMessage; // a session sends something before it reports an outcome
  class ObservedSession extends ClientSession {
    override inquire(request: SessionRequest, options: Options, done: (outcome: Outcome) => void) {
      super.inquire(request, options, (outcome) => {
        world.onOutcome(lastSent, outcome);
        done(outcome);
      });
    }
  }
  const session = new ObservedSession(sessionIdOf(name), world.uids, {
    after: (delayMs, callback) => world.setTimer(delayMs, callback),
    send: (to, message) => {
      lastSent = message;
      onSend(message);
      world.sendFromClient(name, to, message);
    },
  });
  world.addClient(name, (from, reply) => session.receive(from, reply));
  return session;
}

/** All clients of one run. */
export class Clients {
  readonly #world: World;
  readonly #peaceMs: number;
  readonly #patienceMs: number;
  readonly #onViolation: OnViolation;
  readonly #clients = new Map<string, Client>();
  readonly #recorder: HistoryRecorder;
  readonly #isStore: boolean;
  readonly #workload = new StoreWorkload();
  /** Whether every server started so far supports quorum reads. Null before the first start. */
  #hasQuorumReads: boolean | null = null;
  #operationCount = 0;
  #groupSessionCount = 0;

  /** `onViolation` is called with the number of a violated invariant and an explanation. */
  constructor(
    world: World,
    { peaceMs, patienceMs, isStore = false }: LivenessBound,
    onViolation: OnViolation,
  ) {
    this.#world = world;
    this.#isStore = isStore;
    this.#recorder = new HistoryRecorder(isStore);
    this.#peaceMs = peaceMs;
    this.#patienceMs = patienceMs;
    this.#onViolation = onViolation;
  }

  /** All operations so far. Those without an answer have an unknown outcome. */
  get history(): readonly Operation[] {
    if (!this.#isStore) return this.#recorder.operations;
    return this.storeHistory.map(({ line, answer, ...operation }) => {
      const isQuery = line.startsWith('get ');
      return { ...operation, op: isQuery ? 'read' : 'write', value: isQuery ? answer : line };
    });
  }

  /** All operations on a store so far, with their answers. */
  get storeHistory(): readonly StoreOperation[] {
    return this.#recorder.ofStore;
  }

  /** Queues an operation for its client. Creates the client if it is new. */
  enqueue(operation: ScheduledOperation): void {
    let client = this.#clients.get(operation.client);
    if (client === undefined) {
      client = this.#createClient(operation.client);
      this.#clients.set(operation.client, client);
    }
    client.enqueue(operation);
  }

  #createClient(name: string): Client {
    const session = createClientSession(this.#world, name);
    const sender = new GroupSender(this.#world, (onSend) => {
      this.#groupSessionCount += 1;
      return createClientSession(this.#world, groupClientOf(`f${this.#groupSessionCount}`), onSend);
    });
    return new Client((operation, done) => {
      if (operation.groupSeed !== undefined) return this.#sendGroup(operation, sender, done);
      const started = this.#startOperation(operation, this.#buildRequest(operation));
      session.inquire(started.request, started.options, (outcome) => {
        this.#onOperationEnded(started, outcome);
        done();
      });
    });
  }

  /** Sends a group, and calls `done` when all its writes have ended. Each is an operation. */
  #sendGroup(operation: ScheduledOperation, sender: GroupSender, done: () => void): void {
    const { client, question, options, groupSeed = 0 } = operation;
    const random = new Random(groupSeed, 'group');
    const commands = this.#workload.toGroup(
      'value' in question ? question.value : '',
      client,
      random,
    );
    let openCount = commands.length;
    const writes = commands.map((value) => {
      const started = this.#startOperation(operation, { type: 'request', value });
      const onEnded = (outcome: Outcome, isAbandoned: boolean) => {
        this.#onOperationEnded(started, outcome, isAbandoned || value === INVALID_COMMAND);
        openCount -= 1;
        if (openCount === 0) done();
      };
      return { value, onEnded };
    });
    sender.send(writes, options, random);
  }

  #startOperation(operation: ScheduledOperation, request: SessionRequest): StartedOperation {
    const callMs = this.#world.nowMs;
    return {
      ...operation,
      request,
      callMs,
      recordOutcome: this.#recorder.recordCall(operation.client, request, callMs + AFTER_TIE_MS),
    };
  }

  #buildRequest({ client, question, key }: ScheduledOperation): SessionRequest {
    this.#operationCount += 1;
    if (!this.#isStore) return question;
    const seed = `${client} ${this.#operationCount}`;
    const hasQuorumReads = this.#hasQuorumReads === true;
    if (key !== undefined) return toRequestForKey(question, key, seed, hasQuorumReads);
    return this.#workload.toStoreRequest(question, seed, hasQuorumReads, client);
  }

  /** Processes the next trace event of the run. */
  observe(event: TraceEvent): void {
    if (event.event === 'start' && this.#hasQuorumReads !== false) {
      this.#hasQuorumReads = event.layers.includes('QuorumReads') && !this.#world.hasLeaseReads;
    }
    const write = unansweredWriteOf(event, this.#isStore);
    if (write !== null) this.#recorder.recordFireAndForget(write.client, write.value, event.at);
  }

  /**
   * Checks the history for linearizability. Returns the contradiction, or null if there is none.
   */
  findContradiction(): string | null {
    return findHistoryContradiction(this.#recorder, 'servers');
  }

  #onOperationEnded(operation: StartedOperation, outcome: Outcome, mayFail = false): void {
    const recorded = operation.recordOutcome(this.#world.nowMs, outcome);
    // Only an operation on a store has a command `line`.
    if (recorded !== null && 'line' in recorded && recorded.outcome === 'ok') {
      // Later operations build on this answer, for example on its lock token.
      this.#workload.recordAnswer(recorded);
    }
    // A create-only request is right to be refused if its owner holds the lock.
    const hasLost = outcome.outcome === 'refused' && 'isCreateOnly' in operation.request;
    if (outcome.outcome !== 'answered' && !hasLost && !mayFail)
      this.#checkTimeout(operation, outcome.lastWord);
  }

  #checkTimeout({ request, options, callMs }: StartedOperation, lastWord: string): void {
    if (options.timeoutMs < this.#patienceMs || callMs < this.#peaceMs) return;
    const what = request.type === 'request' ? `write of ${JSON.stringify(request.value)}` : 'read';
    const client = `a client that asked at ${formatTime(callMs)}`;
    const timeout = `${client} got no answer to its ${what} within ${options.timeoutMs} ms`;
    const why = `${timeout}, although all faults had ended: ${lastWord}`;
    this.#onViolation(INVARIANT.liveness, why);
  }
}

/**
 * Returns the write that begins with this event, if no client waits for its result: a
 * fire-and-forget value, or the expiry of a lock, which a server proposes itself.
 */
export function unansweredWriteOf(
  event: TraceEvent,
  isStore: boolean,
): { readonly client: string; readonly value: string } | null {
  if (event.event === 'receive' && event.message.type === 'propose') {
    return { client: FIRE_AND_FORGET_CLIENT, value: event.message.value };
  }
  if (!isStore || event.event !== 'update' || event.what !== 'queued') return null;
  return parseExpireCommand(event.value) && { client: event.server, value: event.value };
}

/** Runs an operation, and calls `done` when it has ended. */
type Perform = (operation: ScheduledOperation, done: () => void) => void;

/** A client that runs one operation at a time. */
class Client {
  readonly #perform: Perform;
  readonly #queue: ScheduledOperation[] = [];
  #isBusy = false;

  constructor(perform: Perform) {
    this.#perform = perform;
  }

  enqueue(operation: ScheduledOperation): void {
    this.#queue.push(operation);
    this.#startNext();
  }

  #startNext(): void {
    if (this.#isBusy) return;
    const operation = this.#queue.shift();
    if (operation === undefined) return;
    this.#isBusy = true;
    this.#perform(operation, () => {
      this.#isBusy = false;
      this.#startNext();
    });
  }
}
