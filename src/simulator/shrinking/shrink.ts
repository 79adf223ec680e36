/**
 * Turns the violation of a seed into a short story, for `npm run simulate` and the playground.
 *
 * `condense` finds a shorter run, `minimise` removes the actions that it does not need, and
 * `shorten` removes commands from its story.
 */
import type { Violation } from '../../trace/checker/invariants/checker.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { run, type Variant } from '../run.ts';
import type { Schedule } from '../schedules/actions.ts';
import type { Budget } from './attempt.ts';
import { condense } from './condense.ts';
import { minimise } from './minimise.ts';
import { scheduleToCommands } from './schedule-to-story.ts';
import { type Goal, playUntil, type ShowProgress, shorten } from './shorten.ts';

/** The budget of each step, in events. For comparison, the 200 default seeds have about 800,000. */
const EVENTS = { condense: 150_000, minimise: 50_000, shorten: 150_000 };

/** A run that ends in a violation. */
export interface FailingRun {
  readonly schedule: Schedule;
  readonly variant: Variant;
  readonly violation: Violation;
}

/** A short run, and the commands of a story with the same violation, if one was found. */
export interface Finding extends FailingRun {
  readonly story: readonly string[] | null;
}

export const endsInHarm: Goal = ({ harm }) => harm !== null;

/**
 * The story of a harm ends in a harm, and that of a broken rule breaks the same rule. It also
 * satisfies `isTelling`.
 */
export function shrink(
  found: FailingRun,
  bugName: string | null,
  show: ShowProgress,
  isTelling: Goal = () => true,
): Finding {
  const { invariant, isHarm = false } = found.violation;
  const variant = { ...found.variant, checksOnlyHarm: isHarm };
  const breaksRule: Goal = ({ story }) => story.violations.some((v) => v.invariant === invariant);
  const goal: Goal = (attempt) => (isHarm ? endsInHarm : breaksRule)(attempt) && isTelling(attempt);
  const toStory = (schedule: Schedule, budget: Budget) =>
    playUntil(goal, scheduleToCommands(schedule, variant, bugName), budget);
  const reduce = (schedule: Schedule, maxEvents: number) => {
    const onRun = (runs: number, actions: number) =>
      show(`minimising: run ${runs}, actions: ${actions}`);
    const minimal = minimise(schedule, variant, invariant, onRun, undefined, maxEvents);
    const violation = run(minimal, variant).violation ?? found.violation;
    return { schedule: minimal, variant, violation };
  };
  // A lack of progress shows only at the end of a whole run, and no story can show it.
  if (invariant === INVARIANT.liveness) {
    return { ...reduce(found.schedule, EVENTS.condense + EVENTS.minimise), story: null };
  }

  const budget = { left: EVENTS.condense };
  const hasStory = (schedule: Schedule) => toStory(schedule, budget) !== null;
  const condensed = condense(found.schedule, variant, hasStory, budget, show);
  const minimal = reduce(condensed, EVENTS.minimise);
  const story = toStory(minimal.schedule, budget) ?? toStory(condensed, budget);
  const left = EVENTS.shorten * (isHarm ? 2 : 1); // a harm needs no further search
  return { ...minimal, story: story && shorten(goal, story, { left }, show) };
}
