/** Compatibility entry point: everything that `trace/history.ts` exported in earlier releases. */
import type { Outcome, SessionRequest } from '../../client/session.ts';
import { HistoryRecorder } from '../../learn/checker/history.ts';
import type { Operation } from '../../learn/checker/register-history.ts';

export * from '../../learn/checker/history.ts';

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
  const normalized = request.type === 'read' ? { ...request, isLocal: false } : request;
  // Records the start of the request. The function that this returns then records its end.
  return new HistoryRecorder(/* isStore */ false).recordCall(
    client,
    normalized,
    startMs,
  )(endMs, outcome) as Operation;
}

/**
 * Builds the history entry for an update whose client did not wait for the outcome.
 * @deprecated Use `recordFireAndForget` of `HistoryRecorder`.
 */
export function firedOf(client: string, value: string, startMs: number): Operation {
  return new HistoryRecorder(/* isStore */ false).recordFireAndForget(
    client,
    value,
    startMs,
  ) as Operation;
}
export {
  /** @deprecated Use `findHistoryContradiction`. */
  findHistoryContradiction as contradictionIn,
  /** @deprecated Use `HistoryRecorder`. */
  HistoryRecorder as Recorder,
  /** @deprecated Use `RecordOutcome`. */
  type RecordOutcome as End,
} from '../../learn/checker/history.ts';
