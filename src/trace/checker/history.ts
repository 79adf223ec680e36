/**
 * Records the history of client operations (calls and results) for a linearizability check. The
 * checkers are in `register-history.ts` and `store-history.ts`.
 */

import type { Outcome, SessionRequest } from '../../layers/clients/session.ts';
import { commandConflictKeys } from '../../store/machine/commands.ts';
import { splitWords } from '../../store/machine/state-machine.ts';
import type {} from '../../store/messages/messages.ts'; // adds the store's requests
import type { HistorySource } from './linearizability.ts';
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
export function findHistoryContradiction(
  { operations, ofStore }: History,
  source: HistorySource = 'file',
): string | null {
  return findContradiction(operations, source) ?? findStoreContradiction(ofStore, source);
}

/** A request in flight. */
interface PendingRequest {
  readonly client: string;
  /** The message that the client sent. */
  readonly message: SessionRequest;
  /** The time at which the client sent the message. */
  readonly callMs: number;
}

/** Records how a request ended. Returns the recorded operation, or null if none is recorded. */
export type RecordOutcome = (endMs: number, result: Outcome) => Operation | StoreOperation | null;

/** Collects the operations of clients as they are called and completed. */
export class HistoryRecorder implements History {
  readonly #isStore: boolean;
  readonly #operations: Operation[] = [];
  readonly #ofStore: StoreOperation[] = [];
  /** The requests in flight. */
  readonly #pending = new Set<PendingRequest>();
  /** The conflict keys of the commands that the model of a key lacks, such as transactions. */
  readonly #unmodelledKeys = new Set<string>();

  constructor(isStore: boolean) {
    this.#isStore = isStore;
  }

  /** The register operations. Those still in flight are included with an unknown outcome. */
  get operations(): readonly Operation[] {
    return this.#isStore
      ? []
      : [...this.#operations, ...this.#pendingOperations(toRegisterOperation)];
  }

  /**
   * The store operations. Those still in flight are included with an unknown outcome. A key is left
   * out if a command that the model lacks may have changed it.
   */
  get ofStore(): readonly StoreOperation[] {
    if (!this.#isStore) return [];
    const operations = [...this.#ofStore, ...this.#pendingOperations(toStoreOperation)];
    if (this.#unmodelledKeys.size === 0) return operations;
    return operations.filter(
      ({ line }) =>
        parseLockLine(line) !== null || !this.#unmodelledKeys.has(`key ${splitWords(line)?.[1]}`),
    );
  }

  /**
   * Records a write whose client expects no reply. It may take effect at any later time, or never.
   */
  recordFireAndForget(
    client: string,
    text: string,
    callMs: number,
  ): Operation | StoreOperation | null {
    const message = { type: 'request', value: text } as const;
    const recordOutcome = this.recordCall(client, message, callMs);
    return recordOutcome(callMs, UNKNOWN_OUTCOME);
  }

  /** Records that a client has sent a request. Call the returned function when the request ends. */
  recordCall(client: string, message: SessionRequest, callMs: number): RecordOutcome {
    const request = { client, message, callMs };
    this.#pending.add(request);
    if (this.#isStore && message.type === 'request') this.#noteUnmodelledKeys(message.value);
    return (endMs, result) => {
      if (!this.#pending.delete(request)) return null;
      return this.#isStore
        ? appendIfPresent(this.#ofStore, toStoreOperation(request, endMs, result))
        : appendIfPresent(this.#operations, toRegisterOperation(request, endMs, result));
    };
  }

  #noteUnmodelledKeys(command: string): void {
    // The model of a lock covers the condition of a fenced write, but not its key.
    if (isSingleKeyLine(command) && parseLockLine(command) === null) return;
    for (const key of commandConflictKeys(command)) this.#unmodelledKeys.add(key);
  }

  #pendingOperations<T>(
    convert: (request: PendingRequest, endMs: number, result: Outcome) => T | null,
  ): T[] {
    const operations = [...this.#pending].map((request) =>
      convert(request, request.callMs, UNKNOWN_OUTCOME),
    );
    return operations.filter((operation) => operation !== null);
  }
}

/** The outcome of an unanswered request. */
const UNKNOWN_OUTCOME = { outcome: 'unknown', lastWord: '' } as const;

/** Returns whether an outcome tells the client that its request has no effect, now or later. */
export function isDefiniteNo(result: Outcome): boolean {
  if (result.outcome === 'refused') return result.isProvisional !== true;
  return result.outcome === 'not asked';
}

function failureOf(result: Outcome): 'refused' | 'unknown' {
  return isDefiniteNo(result) ? 'refused' : 'unknown';
}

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
  const { client, message, callMs } = request;
  const isWrite = message.type === 'request';
  if (!isWrite && (message.type !== 'read' || message.isLocal)) return null;
  const writtenValue = isWrite ? message.value : null;
  const common = { client, op: isWrite ? 'write' : 'read', call: callMs } as const;
  if (result.outcome !== 'answered') {
    return { ...common, value: writtenValue, return: null, outcome: failureOf(result) };
  }
  const { reply } = result;
  const readValue = reply.type === 'value' ? reply.value : null;
  return { ...common, value: isWrite ? writtenValue : readValue, return: endMs, outcome: 'ok' };
}

/**
 * Converts a request to a store operation. Returns null for a local read, and for any request that
 * the models of a key and of a lock do not cover, such as a transaction or the query `entry`.
 */
function toStoreOperation(
  request: PendingRequest,
  endMs: number,
  result: Outcome,
): StoreOperation | null {
  const { client, message, callMs } = request;
  const line = extractLine(message);
  if (line === null || !isSingleKeyLine(line)) return null;
  const common = { client, line, call: callMs };
  if (result.outcome !== 'answered') {
    return { ...common, answer: null, return: null, outcome: failureOf(result) };
  }
  const { reply } = result;
  // A query's result arrives in a `found` reply, and a command's in an `answered` reply.
  const queryResult = reply.type === 'found' ? reply.found : null;
  const answer = reply.type === 'answered' ? reply.answer : queryResult;
  const operation = { ...common, answer, return: endMs, outcome: 'ok' } as const;
  // The checker needs the instance of a lock command, because fencing tokens are instance numbers.
  const isLockOperation = reply.type === 'answered' && parseLockLine(line) !== null;
  return isLockOperation ? { ...operation, instanceNumber: reply.instanceNumber } : operation;
}

/** Returns the text of a command or a linearizable query, or null for any other request. */
function extractLine(message: SessionRequest): string | null {
  if (message.type === 'request') return message.value;
  const isLinearizableRead =
    message.type === 'quorum_query' || (message.type === 'query' && !message.isLocal);
  return isLinearizableRead ? message.query : null;
}
