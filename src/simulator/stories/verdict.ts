/**
 * The verdict on a run of a story. A transcript has hundreds of lines, so the verdict repeats three
 * things, in the order of the run: the first output that differs from the recording, the first
 * rule (invariant) that is broken, and the harm that comes of it. Later violations are left out,
 * because they follow from the first. A crash is the exception: the reader needs its stack.
 */
import { unbatchLink } from '../../chain.ts';
import type { Violation } from '../../trace/checker/invariants/checker.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { formatClaim, formatEvidence, formatViolationKind } from '../../trace/checker/violation.ts';
import { shorten } from '../../trace/printable.ts';
import { type Consequence, findConsequence } from './consequence.ts';
import { findDifference, hasChanged, isQuoted, quoteEntry, toEntries } from './difference.ts';
import { findHarmLine, formatForVerdict } from './output-line.ts';
import type { Replay, ReplayedStep } from './replay.ts';
import type { StoryResult } from './story.ts';

const MAX_COMMAND_COLUMNS = 60;
const MAX_SENTENCE_COLUMNS = 400;

/** A part of a verdict: a step, what has happened in it, and the rows that show that. */
export interface Section {
  readonly stepIndex: number;
  /** Absent if the rows only quote the line of which the verdict's last sentence speaks. */
  readonly claim?: string;
  readonly rows: readonly string[];
}

/** The steps of any story. A story of the textbook log has no `outputs`. */
type Run = Pick<Replay, 'steps'> & Pick<StoryResult, 'outputs'>;

type LocatedViolation = Violation & { readonly stepIndex: number };

/**
 * The consequence that a verdict states behind its `✗`, and the step that shows it. It is usually a
 * harm, but may be a later broken rule, or a final state that only differs from the recording.
 */
type Ending = Consequence & { readonly stepIndex: number };

/** Returns the lines of the verdict, or none if the run is correct and matches the story. */
export function formatVerdict(result: StoryResult): readonly string[] {
  return judgeStory(result).lines;
}

/** Returns the lines of the verdict, and the gravest consequence of the run, if any. */
export function judgeStory(result: StoryResult): {
  readonly lines: readonly string[];
  readonly consequence: Consequence | null;
} {
  const { steps, violations } = result;
  if (violations.length === 0 && !steps.some(hasChanged)) return { lines: [], consequence: null };
  const consequence = findConsequence(result);
  if (violations.length === 0 && !consequence) return { lines: formatChanges(result), consequence };

  const ending = consequence && toEnding(result, consequence);
  const rules = selectViolations(result, ending?.isRuleOnly ? ending.invariant : undefined);
  const sections = [
    ...showDifference(result, ending),
    ...rules.map((violation) => showRule(violation, ending)),
    ...showHarm(result, ending),
  ].map((section) => withBatchesNamed(section, result));
  const lines = [...formatSections(steps, sections), ...conclude(result, rules, ending)];
  return { lines, consequence };
}

/** Returns null if nothing comes of the first broken rule, because its section says it all. */
function toEnding(
  { violations, outputs = [] }: StoryResult,
  consequence: Consequence,
): Ending | null {
  const { isRuleOnly, invariant, at } = consequence;
  if (isRuleOnly && invariant === violations[0]?.invariant) return null;
  return { ...consequence, stepIndex: outputs.findIndex((lines) => lines.includes(at)) };
}

/** Shows the first output that differs. Output after a harm cannot have led to that harm. */
function showDifference({ steps, harm }: StoryResult, ending: Ending | null): Section[] {
  const difference = findDifference(harm && ending ? steps.slice(0, ending.stepIndex + 1) : steps);
  return difference ? [difference] : [];
}

/** Names a broken rule. If the ending describes this very violation, it replaces the evidence. */
function showRule(violation: LocatedViolation, ending: Ending | null): Section {
  const { stepIndex, invariant } = violation;
  const isEnding = ending !== null && describes(ending, violation);
  const rows = isEnding ? [formatEnding(ending)] : formatEvidence(violation);
  return { stepIndex, claim: formatClaim(invariant), rows };
}

/** Quotes the server's line that shows the ending, if there is such a line. */
function showHarm({ steps, outputs = [], events }: StoryResult, ending: Ending | null): Section[] {
  if (ending === null) return [];
  const { at, stepIndex } = ending;
  const line = findHarmLine(at, outputs[stepIndex] ?? [], events);
  if (line?.parts === undefined) return []; // no server has printed it
  const entries = toEntries(steps[stepIndex]?.printed ?? []);
  const entry = entries.find((text) => text.split('\n', 1)[0] === line.text);
  return entry === undefined ? [] : [{ stepIndex, rows: quoteEntry(entry) }];
}

/** Adds the commands of each batch that a section quotes: a server's line has only the first. */
function withBatchesNamed(section: Section, { outputs = [] }: Run): Section {
  const notes = (outputs[section.stepIndex] ?? []).flatMap(({ text, parts }) => {
    const value = parts?.content.words.value;
    const isBatch = typeof value === 'object' && unbatchLink(value).length > 1;
    return isBatch && isQuoted(text, section.rows)
      ? [`  This run has ${formatForVerdict(value)}.`]
      : [];
  });
  return { ...section, rows: [...section.rows, ...new Set(notes)] };
}

/** Says what kind of fault the run shows, and states the ending unless `showRule` has done so. */
function conclude(
  { harm }: StoryResult,
  rules: readonly LocatedViolation[],
  ending: Ending | null,
): string[] {
  const described = ending && rules.find((violation) => describes(ending, violation));
  // The last of `rules` is the fallback, because a later crash is graver than the first violation.
  const gravest = harm ?? described ?? rules.at(-1);
  const kind = gravest ? [formatViolationKind(gravest)] : [];
  return ending && !described ? [...kind, formatEnding(ending)] : kind;
}

function describes(ending: Ending, { invariant, stepIndex }: LocatedViolation): boolean {
  return ending.invariant === invariant && ending.stepIndex === stepIndex;
}

function formatEnding({ sentence }: Ending): string {
  return `✗ ${shorten(sentence, MAX_SENTENCE_COLUMNS)}`;
}

/** Shows the first and the last step whose output has changed. Returns no lines if none has. */
export function describeChanges(steps: readonly ReplayedStep[]): readonly string[] {
  return formatChanges({ steps });
}

/** Like `describeChanges`, but also names the batches if the run has `outputs`. */
function formatChanges(run: Run): readonly string[] {
  const { steps } = run;
  const count = steps.filter(hasChanged).length;
  if (count === 0) return [];
  const first = findDifference(steps);
  if (first?.isOnlyInLayers) {
    return [
      ...formatSections(steps, [first]),
      '✗ Only the list of layers differs from the recording.',
    ];
  }
  const last = findDifference(steps, steps.findLastIndex(hasChanged));
  const differences = last?.stepIndex === first?.stepIndex ? [first] : [first, last];
  const sections = differences
    .filter((one) => one !== null)
    .map((one) => withBatchesNamed(one, run));
  const summary = `✗ The output differs from the recording in ${count} of ${steps.length} steps.`;
  return [...formatSections(steps, sections), summary];
}

/** Returns the violations that a verdict names: the first one, a crash, and that of `rule`. */
export function selectViolations({ steps }: StoryResult, rule?: number): LocatedViolation[] {
  return steps
    .flatMap(({ violations }, stepIndex) => violations.map((one) => ({ ...one, stepIndex })))
    .filter(
      ({ invariant }, index) => index === 0 || [INVARIANT.noServerFails, rule].includes(invariant),
    );
}

/** Formats sections in the order of the run, each with an empty line below it. */
export function formatSections(
  steps: readonly ReplayedStep[],
  sections: readonly Section[],
): string[] {
  const sorted = sections.toSorted((a, b) => a.stepIndex - b.stepIndex);
  return sorted.flatMap(({ stepIndex, claim, rows }, index) => {
    const isSameStep = sorted[index - 1]?.stepIndex === stepIndex;
    if (isSameStep && claim === undefined) return []; // the reader knows where to look
    const place = isSameStep ? 'In the same step' : formatPlace(steps, stepIndex);
    const heading = claim === undefined ? place : `${place}, ${claim}`;
    return [`${heading}:`, ...rows, ''];
  });
}

function formatPlace(steps: readonly ReplayedStep[], stepIndex: number): string {
  const { lineNumber, command = '' } = steps[stepIndex] ?? {};
  return `At step ${stepIndex + 1} (line ${lineNumber}), ${shorten(command, MAX_COMMAND_COLUMNS)}`;
}
