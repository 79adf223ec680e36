/**
 * The clients of a story. Their operations form the history of a register or a store. After every
 * answer, the history of its register, key or lock is checked for linearizability. Compare
 * `../clients/clients.ts`, whose clients run automatically.
 *
 * No time passes between the commands of a story, so each event gets a tiny time offset that
 * preserves their order.
 */

import type { RequestId } from '../../chain.ts';
import type { ClientMessage, Reply } from '../../messages.ts';
import { writeIdOf } from '../../store/groups.ts';
import { HistoryRecorder, type RecordOutcome } from '../../trace/checker/history.ts';
import { type Checkpoint, UndecidedError } from '../../trace/checker/linearizability.ts';
import { findRegisterContradiction } from '../../trace/checker/register-history.ts';
import { SearchBudget, STORY_WORK } from '../../trace/checker/search-budget.ts';
import { findObjectContradiction, nameObjectOf } from '../../trace/checker/store-history.ts';
import type { TraceEvent } from '../../trace/events.ts';
import { parseGroupText, splitAnswer, splitRequest } from '../../trace/groups.ts';
import {
  FIRE_AND_FORGET_CLIENT,
  firstInstanceRequestId,
  groupClientOf,
  unansweredWriteOf,
} from '../clients/clients.ts';

/** The amount by which the time offset grows with each event. */
const TICK_MS = 1e-6;

/**
 * The work that each answer adds to the story's budget. If one key has used the budget up, this
 * still suffices for a key with few open requests. A key with many stays undecided.
 */
const WORK_PER_ANSWER = STORY_WORK / 50;

/** A key or lock, as `nameObjectOf` names it, or null for the register. */
type CheckedObject = string | null;

const ANSWER_TYPES: readonly Reply['type'][] = ['chosen', 'value', 'answered', 'found'];

interface LastOperation {
  readonly requestId: RequestId;
  /** The number of the operation among those of its client, from 1. */
  readonly number: number;
  readonly value: string | null;
}

export class StoryClients {
  readonly #nowMs: () => number;
  readonly #onContradiction: (contradiction: string) => void;
  /** Each client's last operation. `value` is null unless it was a write or a membership change. */
  readonly #lastOperations = new Map<string, LastOperation>();
  readonly #isStore: boolean;
  readonly #recorder: HistoryRecorder;
  readonly #completionCallbacks = new Map<RequestId, RecordOutcome>();
  #ticks = 0;
  /** One budget for all checks. `refill` credits each answer once, however often it is searched. */
  readonly #budget = new SearchBudget(STORY_WORK, 0);
  /** Where the next check of each key or lock can continue. */
  readonly #checkpoints = new Map<string, Checkpoint[]>();
  /** The objects whose latest check reached no verdict. */
  readonly #undecidedObjects = new Set<CheckedObject>();
  /** Why a part of the history has no verdict; null if all of it has one. Each check sets this. */
  whyUndecided: string | null = null;

  /** `onContradiction` is called with an explanation whenever the history is not linearizable. */
  constructor(
    nowMs: () => number,
    onContradiction: (contradiction: string) => void,
    isStore = false,
  ) {
    this.#isStore = isStore;
    this.#recorder = new HistoryRecorder(isStore);
    this.#nowMs = nowMs;
    this.#onContradiction = onContradiction;
  }

  /**
   * Returns the request id for a client's next operation. An operation with the same non-null
   * `value` as the client's last one is a retry, and gets the same id.
   */
  requestId(client: string, value: string | null): RequestId {
    const last = this.#lastOperations.get(client);
    if (last !== undefined && value !== null && last.value === value) return last.requestId;
    const number = (last?.number ?? 0) + 1;
    const requestId = firstInstanceRequestId(client, number);
    this.#lastOperations.set(client, { requestId, number, value });
    return requestId;
  }

  /**
   * Returns the request id for a group, or for a write of the client's last group, which is then
   * retried alone. Returns null for any other value.
   */
  groupRequestId(client: string, value: string): RequestId | null {
    if (!this.#isStore) return null;
    const sender = groupClientOf(client);
    if (parseGroupText(value) !== null) return this.requestId(sender, value);
    const last = this.#lastOperations.get(sender);
    const index = parseGroupText(last?.value ?? '')?.indexOf(value) ?? -1;
    return last === undefined || index < 0 ? null : writeIdOf(last.requestId, index);
  }

  /** Records a client's message. `client` is null for a client that does not wait for an answer. */
  recordRequest(client: string | null, message: ClientMessage): void {
    const callMs = this.#nextTimestamp();
    if (message.type === 'propose') {
      this.#recorder.recordFireAndForget(FIRE_AND_FORGET_CLIENT, message.value, callMs);
    }
    if (client === null || message.type === 'propose' || message.type === 'reach') return;
    for (const call of message.type === 'request' ? splitRequest(message) : [message]) {
      if (this.#completionCallbacks.has(call.requestId)) continue;
      this.#completionCallbacks.set(
        call.requestId,
        this.#recorder.recordCall(client, call, callMs),
      );
    }
  }

  /** Records the expiry of a lock, if a server proposes one in this event. */
  observe(event: TraceEvent): void {
    const write = event.event === 'update' ? unansweredWriteOf(event, this.#isStore) : null;
    if (write !== null)
      this.#recorder.recordFireAndForget(write.client, write.value, this.#nextTimestamp());
  }

  /** Records a reply to a client, and checks the history. */
  recordReply(reply: Reply): void {
    if (!ANSWER_TYPES.includes(reply.type)) return;
    for (const one of reply.type === 'answered' ? splitAnswer(reply) : [reply])
      this.#recordAnswer(one);
  }

  #recordAnswer(reply: Reply): void {
    const outcome = { outcome: 'answered', server: '', reply } as const;
    const operation =
      this.#completionCallbacks.get(reply.requestId)?.(this.#nextTimestamp(), outcome) ?? null;
    if (operation === null) return;
    const contradiction = this.#check('line' in operation ? nameObjectOf(operation.line) : null);
    const names = [...this.#undecidedObjects].filter((object) => object !== null);
    this.whyUndecided = this.#undecidedObjects.size > 0 ? new UndecidedError(names).message : null;
    if (contradiction !== null) this.#onContradiction(contradiction);
  }

  /** Checks the history of one object. Returns the contradiction, or null if it finds none. */
  #check(object: CheckedObject): string | null {
    const budget = this.#budget;
    budget.refill(WORK_PER_ANSWER);
    this.#undecidedObjects.delete(object);
    try {
      if (object === null)
        return findRegisterContradiction(budget, this.#recorder.operations, 'story');
      const history = this.#recorder.ofStore.filter(({ line }) => nameObjectOf(line) === object);
      const checkpoints = this.#checkpoints.get(object) ?? [];
      this.#checkpoints.set(object, checkpoints);
      return findObjectContradiction(object, history, 'story', budget, checkpoints);
    } catch (error) {
      if (!(error instanceof UndecidedError)) throw error;
      this.#undecidedObjects.add(object);
      return null;
    }
  }

  #nextTimestamp(): number {
    this.#ticks += 1;
    return this.#nowMs() + this.#ticks * TICK_MS;
  }
}
