/**
 * Compatibility entry point: everything that `trace/invariants.ts` exported in earlier releases.
 */

export * from '../../learn/checker/invariants/all.ts';
export * from '../../learn/checker/invariants/checker.ts';
export type { Invariant } from '../../learn/checker/invariants/invariant.ts';
export {
  findResumedStates,
  /** @deprecated Use `findResumedStates`. */
  findResumedStates as resumedIn,
  instanceOf,
} from '../../trace/fold.ts';
