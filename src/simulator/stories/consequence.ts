/**
 * Picks the one sentence that says what went wrong in a run of a story, such as that C misses a
 * value. The candidates come from the run's events (`observed-harms.ts`), and from a comparison
 * with the recording (`changed-results.ts`).
 */
import type { Violation } from '../../trace/checker/invariants/checker.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { REQUEST_ID } from '../../trace/checker/violation.ts';
import { findWrongReply, findWrongState } from './changed-results.ts';
import type { Consequence } from './consequence-types.ts';
import { findDisagreement, findViolation } from './observed-harms.ts';
import type { StoryResult } from './story.ts';

/**
 * Returns the gravest consequence, or null if the run is correct or differs in another way. Without
 * `rerun`, the sentence says nothing about the time after the story.
 */
export function findConsequence(result: StoryResult): Consequence | null {
  const { steps, outputs = [], harm = null } = result;
  const lines = outputs.flat();
  const violations = steps.flatMap((step) => step.violations);
  const mayDisagree = violations.some((one) => !isAboutReply(one));
  const mayQuoteReply = isReplyClearer(violations) && !movesCommands(harm);
  return (
    (mayDisagree ? findDisagreement(lines, result) : null) ??
    (mayQuoteReply ? findWrongReply(lines, result) : null) ??
    findViolation(lines, result) ??
    findWrongState(result)
  );
}

/** Whether a wrong reply would say more than these violations, with their proofs and digests. */
function isReplyClearer(violations: readonly Violation[]): boolean {
  if (violations.length === 0) return true;
  return violations.some((one) => isAboutReply(one) || one.invariant === INVARIANT.sameState);
}

/** Whether a violation is about what a reply says, and not about what became of one request. */
function isAboutReply({ invariant, why }: Violation): boolean {
  return invariant === INVARIANT.correctReplies && !REQUEST_ID.test(why);
}

/** Whether a harm repeats or reorders commands, so that the recorded replies belong to others. */
function movesCommands(harm: Violation | null): boolean {
  const isRepeat = harm?.invariant === INVARIANT.correctReplies && harm.event?.event === 'apply';
  return isRepeat || harm?.invariant === INVARIANT.sameExecutionOrder;
}
