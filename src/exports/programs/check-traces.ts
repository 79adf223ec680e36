/**
 * Compatibility entry point: `node/check-traces.ts`, whose `checkTraces` returned only the
 * violation.
 */
import type { Violation } from '../../learn/checker/invariants/checker.ts';
import { checkTraces as currentCheckTraces, type Recorded } from '../../programs/check/traces.ts';

export { headlineOf } from '../../learn/checker/violation.ts';
export { describeViolation } from '../../programs/check/traces.ts';

/** @deprecated Use `checkTraces` of `src/programs/check/traces.ts`. */
export function checkTraces(traces: Recorded, isHealed: boolean): Violation | null {
  return currentCheckTraces(traces, isHealed).violation;
}
