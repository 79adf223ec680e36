/**
 * Records the history of client operations (calls and results) for a linearizability check. The
 * checkers are in `register-history.ts` and `store-history.ts`.
 */
import type {} from '../../beyond/store/messages.ts'; // declares the messages that it handles
import type { Outcome, SessionRequest } from '../../client/session.ts';
import { parseLockLine } from './lock-history.ts';
import { findContradiction, type Operation } from './register-history.ts';
import { findStoreContradiction, isSingleKeyLine, type StoreOperation } from './store-history.ts';

/** The operations that clients performed. At most one of the two lists has entries. */
export interface History {
  /** The reads and writes of a register (a single replicated value). */
  readonly operations: readonly Operation[];
  /** The commands and queries of a key-value store. */
  readonly ofStore: readonly StoreOperation[];
}

/**
 * Returns why the history is not linearizable, or null if it is. Throws `UndecidedError` if the
 * search is too large.
 */
export function findHistoryContradiction({
  operations,
  ofStore: storeOperations,
}: History): string | null {
  return findContradiction(operations) ?? findStoreContradiction(storeOperations);
}

/** A request in flight. */
interface PendingRequest {
  readonly client: string;
  /** The message that the client sent. */
  readonly inquiry: SessionRequest;
  /** The time at which it was sent, in milliseconds. */
  readonly call: number;
}

/** Completes a request. Returns the recorded operation, or null if none is recorded. */
export type RecordOutcome = (endMs: number, result: Outcome) => Operation | StoreOperation | null;

/** Collects the operations of clients as they are called and completed. */
export class HistoryRecorder implements History {
  readonly #isStore: boolean;
  readonly #operations: Operation[] = [];
  readonly #storeOperations: StoreOperation[] = [];
  /** The requests in flight. */
  readonly #pending = new Set<PendingRequest>();

  constructor(isStore: boolean) {
    this.#isStore = isStore;
  }

  /** The register operations. Those still in flight are included with an unknown outcome. */
  get operations(): readonly Operation[] {
    return this.#isStore
      ? []
      : [...this.#operations, ...this.#pendingOperations(toRegisterOperation)];
  }

  /** The store operations. Those still in flight are included with an unknown outcome. */
  get ofStore(): readonly StoreOperation[] {
    return this.#isStore
      ? [...this.#storeOperations, ...this.#pendingOperations(toStoreOperation)]
      : [];
  }

  /**
   * Records a fire-and-forget value or command, which may take effect at any later time, or never.
   */
  recordFireAndForget(
    client: string,
    text: string,
    call: number,
  ): Operation | StoreOperation | null {
    const inquiry = { type: 'request', value: text } as const;
    return this.recordCall(client, inquiry, call)(call, UNKNOWN_OUTCOME);
  }

  /** Records the call of a request. Call the returned function when the request ends. */
  recordCall(client: string, inquiry: SessionRequest, call: number): RecordOutcome {
    const request = { client, inquiry, call };
    this.#pending.add(request);
    return (endMs, result) => {
      if (!this.#pending.delete(request)) return null;
      return this.#isStore
        ? appendIfPresent(this.#storeOperations, toStoreOperation(request, endMs, result))
        : appendIfPresent(this.#operations, toRegisterOperation(request, endMs, result));
    };
  }

  #pendingOperations<T>(
    convert: (request: PendingRequest, endMs: number, result: Outcome) => T | null,
  ): T[] {
    const operations = [...this.#pending].map((request) =>
      convert(request, request.call, UNKNOWN_OUTCOME),
    );
    return operations.filter((operation) => operation !== null);
  }
}

/** The outcome of an unanswered request. `lastWord`, the latest error text, is unused here. */
const UNKNOWN_OUTCOME = { outcome: 'unknown', lastWord: '' } as const;

function appendIfPresent<T>(operations: T[], operation: T | null): T | null {
  if (operation !== null) operations.push(operation);
  return operation;
}

/** Converts a request to a register operation; null for local reads and unrelated requests. */
function toRegisterOperation(
  request: PendingRequest,
  endMs: number,
  result: Outcome,
): Operation | null {
  const { client, inquiry, call } = request;
  const isWrite = inquiry.type === 'request';
  if (!isWrite && (inquiry.type !== 'read' || inquiry.isLocal)) return null;
  const writtenValue = isWrite ? inquiry.value : null;
  const common = { client, op: isWrite ? 'write' : 'read', call } as const;
  if (result.outcome !== 'answered') {
    return { ...common, value: writtenValue, return: null, outcome: 'unknown' };
  }
  const { reply } = result;
  const readValue = reply.type === 'value' ? reply.value : null;
  return { ...common, value: isWrite ? writtenValue : readValue, return: endMs, outcome: 'ok' };
}

/** Converts a request to a store operation; null for local reads and multi-key requests. */
function toStoreOperation(
  request: PendingRequest,
  endMs: number,
  result: Outcome,
): StoreOperation | null {
  const { client, inquiry, call } = request;
  const line = extractCommand(inquiry);
  if (line === null || !isSingleKeyLine(line)) return null;
  if (result.outcome !== 'answered') {
    const outcome = result.outcome === 'refused' ? 'refused' : 'unknown';
    return { client, line, call, answer: null, return: null, outcome };
  }
  const { reply } = result;
  // A query's result arrives in a `found` reply, and a command's in an `answered` reply.
  const found = reply.type === 'found' ? reply.found : null;
  const answer = reply.type === 'answered' ? reply.answer : found;
  const operation = { client, line, call, answer, return: endMs, outcome: 'ok' } as const;
  const isLockOperation = reply.type === 'answered' && parseLockLine(line) !== null;
  return isLockOperation ? { ...operation, instanceNumber: reply.instanceNumber } : operation;
}

function extractCommand(inquiry: SessionRequest): string | null {
  if (inquiry.type === 'request') return inquiry.value;
  const isLinearizableRead =
    inquiry.type === 'quorum_query' || (inquiry.type === 'query' && !inquiry.isLocal);
  return isLinearizableRead ? inquiry.query : null;
}
