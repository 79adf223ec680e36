/**
 * Compatibility entry point: everything that `trace/history.ts` exported in earlier releases, under
 * the names that it had then. A *history* lists the clients' operations, for the linearizability
 * check.
 */
import type { Outcome, SessionRequest } from '../../../client/session.ts';
import { HistoryRecorder } from '../../../learn/checker/history.ts';
import type { Operation } from '../../../learn/checker/register-history.ts';

export * from '../../../learn/checker/history.ts';

/** These functions record operations on a single register, not on the key-value store. */
const IS_STORE_HISTORY = false;

/**
 * A client's write or read.
 * @deprecated Use `SessionRequest`.
 */
export type Asked = Extract<SessionRequest, { type: 'request' | 'read' }>;

/**
 * Builds the history entry for a request that began at `startMs` and ended at `endMs`.
 * @deprecated Use `recordCall` of `HistoryRecorder`.
 */
export function operationOf(
  client: string,
  request: Asked,
  startMs: number,
  endMs: number,
  outcome: Outcome,
): Operation {
  // A read is always recorded as linearizable, never as a local read that may be stale.
  const normalized = request.type === 'read' ? { ...request, isLocal: false } : request;
  const recorder = new HistoryRecorder(IS_STORE_HISTORY);
  const recordOutcome = recorder.recordCall(client, normalized, startMs);
  return recordOutcome(endMs, outcome) as Operation;
}

/**
 * Builds the history entry for a write whose client did not wait for the outcome.
 * @deprecated Use `recordFireAndForget` of `HistoryRecorder`.
 */
export function firedOf(client: string, value: string, startMs: number): Operation {
  const recorder = new HistoryRecorder(IS_STORE_HISTORY);
  return recorder.recordFireAndForget(client, value, startMs) as Operation;
}

export {
  /** @deprecated Use `findHistoryContradiction`. */
  findHistoryContradiction as contradictionIn,
  /** @deprecated Use `HistoryRecorder`. */
  HistoryRecorder as Recorder,
  /** @deprecated Use `RecordOutcome`. */
  type RecordOutcome as End,
} from '../../../learn/checker/history.ts';
