/** The verdict on a story of the textbook log, in the form that other stories have. */
import { INVARIANT } from '../checker/invariants/numbers.ts';
import { formatClaim, formatViolationKind } from '../checker/violation.ts';
import type { ReplayedStep } from '../simulation/story/replay.ts';
import { describeChanges, formatSections, type Section } from '../simulation/story/verdict.ts';

/** What a check of `harm.ts` has found, and the invariant of the chain that corresponds to it. */
export interface Finding {
  readonly sentence: string;
  readonly invariant: number;
  readonly stepIndex: number;
  /** The line that shows it, if there is one. */
  readonly line: string | undefined;
}

/** Returns the lines of the verdict, or none if the run is correct and matches the story. */
export function formatTextbookVerdict(
  steps: readonly ReplayedStep[],
  findings: readonly Finding[],
): readonly string[] {
  const twoValues = findings.find(({ invariant }) => invariant === INVARIANT.agreement);
  const ending = findings.find((finding) => finding !== twoValues) ?? twoValues;
  if (ending === undefined) return describeChanges(steps);
  const { sentence, invariant, stepIndex, line } = ending;
  const claim = formatClaim(INVARIANT.agreement);
  const sections: Section[] = [{ stepIndex, quote: line, ...(ending === twoValues && { claim }) }];
  if (twoValues !== undefined && twoValues !== ending) {
    const evidence = [`  ${twoValues.sentence}`];
    sections.unshift({ stepIndex: twoValues.stepIndex, claim, evidence });
  }
  return [...formatSections(steps, sections), formatViolationKind(invariant), `✗ ${sentence}`];
}
