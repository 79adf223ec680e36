/** Checks the traces of real servers against the invariants, and formats a violation. */

import type { Uid } from '../../composable-paxos.ts';
import {
  LateServerError,
  type TraceStream,
  withTraceStream,
} from '../../io/trace-files/read-traces.ts';
import type { ServerState } from '../../state.ts';
import { causeOrHarm, HarmCheck } from '../../trace/checker/harm.ts';
import { Invariants, type Violation } from '../../trace/checker/invariants/checker.ts';
import { formatFindingInTrace } from '../../trace/checker/violation.ts';
import type { TraceEvent } from '../../trace/events.ts';

/** The events of a run, as an array or a stream, and the servers that they belong to. */
export interface RecordedRun {
  /** The first known state of each server whose trace starts in the middle of the run. */
  readonly resumed: readonly ServerState[];
  /** All servers of the cluster. */
  readonly uids: readonly Uid[];
  /** The servers among `uids` whose events are present. */
  readonly traced: readonly Uid[];
  readonly events: Iterable<TraceEvent>;
  /**
   * The first `receive` event that has no matching `send` event, because the sender's trace is
   * truncated. Checking stops at this event. The field can still be unset before `events` is
   * iterated.
   */
  readonly cutAt?: TraceEvent | null;
}

export interface TraceCheckResult {
  /** The first violation, or null. Later events are checked only for a harm. */
  readonly violation: Violation | null;
  /** The first harm, which may be `violation` itself. */
  readonly harm?: Violation | null;
  /** The number of events read. */
  readonly events: number;
  /** Notes about behaviour that is unexpected but violates no invariant, and on skipped checks. */
  readonly remarks: readonly string[];
  /** Whether a check was skipped, because events are missing or the checker forgot them. */
  readonly hasSkippedChecks?: boolean;
  /** Whether the traces are those of EPaxos. */
  readonly isLeaderless?: boolean;
}

const UNTRACED_RUN =
  'if a server has also run without --trace, the following violation may be a false alarm';

/** Runs `checkTraces` on files of any length. The returned stream has the notes on the input. */
export function checkTraceFiles(
  paths: readonly string[],
  isHealed: boolean,
): { readonly traces: TraceStream; readonly result: TraceCheckResult } {
  return withTraceStream(paths, (traces) => {
    const run = {
      uids: traces.uids,
      traced: traces.tracedUids,
      resumed: traces.resumedStates,
      events: traces.events(),
      // A getter, because the orphan is found only while the events are read.
      get cutAt() {
        return traces.firstOrphanEvent;
      },
    };
    return { traces, result: checkTraces(run, isHealed) };
  });
}

/**
 * Checks traces against the invariants. `isHealed` means that all faults ended before the run did,
 * so the servers that are still running must have caught up.
 */
export function checkTraces(run: RecordedRun, isHealed: boolean): TraceCheckResult {
  const { uids, traced, resumed, events } = run;
  const invariants = new Invariants(uids, traced, resumed);
  let violation: Violation | null = null;
  const harmCheck = new HarmCheck(uids, /* unseen */ uids);
  let harm: Violation | null = null;
  let count = 0;
  let isPastCutoff = false;
  let hasRestart = false;
  try {
    for (const event of events) {
      count += 1;
      hasRestart ||= event.event === 'start' && event.restored;
      isPastCutoff ||= event === run.cutAt;
      if (isPastCutoff) continue;
      harm ??= harmCheck.observe(event);
      violation ??= causeOrHarm(invariants.observe(event), harm);
    }
  } catch (error) {
    // An unreadable line must not hide an earlier violation. After a late server, the check starts
    // over, and finds that violation again.
    if (violation === null || error instanceof LateServerError) throw error;
  }
  violation ??= invariants.checkAtEnd(isHealed && !isPastCutoff);
  const { warnings, skippedChecks, isLeaderless } = invariants;
  const lacksEvents = isPastCutoff || resumed.length > 0 || traced.length < uids.length;
  const mayBeFalseAlarm = hasRestart && violation !== null && harm === null;
  return {
    violation,
    harm,
    events: count,
    remarks: [...warnings, ...skippedChecks, ...(mayBeFalseAlarm ? [UNTRACED_RUN] : [])],
    hasSkippedChecks: lacksEvents || skippedChecks.length > 0,
    isLeaderless,
  };
}

/**
 * Formats a violation as lines: the invariant, the position in the run, and the reason. `locate`
 * returns the trace file and line of an event.
 */
export function describeViolation(
  violation: Violation,
  locate: (event: TraceEvent) => string,
): readonly string[] {
  const { event } = violation;
  return formatFindingInTrace(violation, event === null ? undefined : locate(event));
}
