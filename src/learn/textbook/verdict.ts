/** The verdict on a story of the textbook log, in the form that other stories have. */

import { findDifference, quoteEntry } from '../../simulator/stories/difference.ts';
import type { ReplayedStep } from '../../simulator/stories/replay.ts';
import { describeChanges, formatSections, type Section } from '../../simulator/stories/verdict.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { formatClaim, formatViolationKind } from '../../trace/checker/violation.ts';

/** What a check of `harm.ts` has found, and the invariant of the chain that corresponds to it. */
export interface Finding {
  readonly sentence: string;
  readonly invariant: number;
  readonly stepIndex: number;
  /** The line that shows it, if there is one. */
  readonly line?: string | undefined;
}

/** A seat that is sold twice, two chosen values, and a log that is stuck. */
const GRAVEST_FIRST = [INVARIANT.sameState, INVARIANT.agreement, INVARIANT.liveness];

/** Returns the lines of the verdict, or none if the run is correct and matches the story. */
export function formatTextbookVerdict(
  steps: readonly ReplayedStep[],
  findings: readonly Finding[],
): readonly string[] {
  const [ending] = GRAVEST_FIRST.flatMap((kind) =>
    findings.filter((one) => one.invariant === kind),
  );
  if (ending === undefined) return describeChanges(steps);
  const { sentence, invariant, stepIndex, line } = ending;
  const difference = findDifference(steps.slice(0, stepIndex + 1));
  const twoValues = findings.find((one) => one.invariant === INVARIANT.agreement);
  const sections: Section[] = difference ? [difference] : [];
  if (twoValues !== undefined) {
    const rows = [`${twoValues === ending ? '✗' : ' '} ${twoValues.sentence}`];
    sections.push({
      stepIndex: twoValues.stepIndex,
      claim: formatClaim(INVARIANT.agreement),
      rows,
    });
  }
  if (line !== undefined) sections.push({ stepIndex, rows: quoteEntry(line) });
  const kind = invariant === INVARIANT.liveness ? [] : [formatViolationKind(invariant)];
  const last = ending === twoValues ? [] : [`✗ ${sentence}`];
  return [...formatSections(steps, sections), ...kind, ...last];
}
