/**
 * Compatibility entry point for `node/check-traces.ts` of earlier releases. There, `checkTraces`
 * checked the invariants on the servers' traces and returned the violation itself. The current
 * function returns an object that contains the violation.
 */
import type { Violation } from '../../../learn/checker/invariants/checker.ts';
import {
  checkTraces as currentCheckTraces,
  type RecordedRun,
} from '../../../programs/check/traces.ts';

export {
  formatViolationHeadline,
  /** @deprecated Use `formatViolationHeadline`. */
  formatViolationHeadline as headlineOf,
} from '../../../learn/checker/violation.ts';
export { describeViolation } from '../../../programs/check/traces.ts';

/**
 * Returns the first violated invariant, or null. `isHealed` says that all faults had ended before
 * the end of the run, so that liveness is checked too.
 * @deprecated Use `checkTraces` of `src/programs/check/traces.ts`.
 */
export function checkTraces(traces: RecordedRun, isHealed: boolean): Violation | null {
  return currentCheckTraces(traces, isHealed).violation;
}
