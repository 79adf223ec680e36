/** Turns the violation of a seed into a short run, and searches on from it for a harm. */
import type { Violation } from '../../learn/checker/invariants/checker.ts';
import { INVARIANT } from '../../learn/checker/invariants/numbers.ts';
import { scheduleToStory } from '../../learn/playground/find-violation.ts';
import { generateScheduleFor } from '../../learn/simulation/generate-schedule.ts';
import { minimise } from '../../learn/simulation/minimise.ts';
import { run, type Variant } from '../../learn/simulation/run.ts';
import type { Schedule } from '../../learn/simulation/schedule.ts';
import type { Budget } from '../../learn/simulation/search/attempt.ts';
import { condense } from '../../learn/simulation/search/condense.ts';
import { playOn } from '../../learn/simulation/search/play-on.ts';
import { type Goal, playUntil, shorten } from '../../learn/simulation/search/shorten.ts';
import type { Options } from './options.ts';

/** The budget of each step, in events. For comparison, the 200 default seeds have about 800,000. */
const EVENTS = {
  condense: 150_000,
  minimise: 50_000,
  shorten: 150_000,
  playOn: 300_000,
  moreSeeds: 100_000,
};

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

/** The result of a search for a harm: its story, or else its run, or else neither. */
export interface HarmSearch {
  readonly harm: readonly string[] | Finding | null;
  /** How far the search has gone. */
  readonly extent: string;
}

type Setup = Pick<Options, 'bug' | 'servers' | 'seconds' | 'faults'>;
type ShowProgress = (text: string) => void;

const endsInHarm: Goal = ({ harm }) => harm !== null;

export function shrink(found: FailingRun, { bug }: Setup, show: ShowProgress): Finding {
  const { invariant, isHarm = false } = found.violation;
  const variant = { ...found.variant, checksOnlyHarm: isHarm };
  const breaksRule: Goal = ({ story }) => story.violations.some((v) => v.invariant === invariant);
  const goal = isHarm ? endsInHarm : breaksRule;
  const toStory = (schedule: Schedule, budget: Budget) =>
    playUntil(goal, commandsOf(schedule, variant, bug), budget);
  const reduce = (schedule: Schedule, maxEvents: number) => {
    const onRun = (runs: number, actions: number) =>
      show(`minimising: run ${runs}, ${actions} actions`);
    const minimal = minimise(schedule, variant, invariant, onRun, undefined, maxEvents);
    const violation = run(minimal, variant).violation ?? found.violation;
    return { schedule: minimal, variant, violation };
  };
  // A lack of progress shows only at the end of a whole run, and no story can show it.
  if (invariant === INVARIANT.liveness) {
    return { ...reduce(found.schedule, EVENTS.condense + EVENTS.minimise), story: null };
  }

  const budget = { left: EVENTS.condense };
  const hasStory = (schedule: Schedule) => {
    show(`searching for a shorter run: ${schedule.actions.length} actions`);
    return toStory(schedule, budget) !== null;
  };
  const condensed = condense(found.schedule, variant, hasStory, budget);
  const minimal = reduce(condensed, EVENTS.minimise);
  show('shortening the story');
  const story = toStory(minimal.schedule, budget) ?? toStory(condensed, budget);
  const left = EVENTS.shorten * (isHarm ? 2 : 1); // a harm needs no further search
  return { ...minimal, story: story && shorten(goal, story, { left }) };
}

/** Plays on from the story of a finding. If that does no harm, tries the next seeds. */
export function searchForHarm(
  from: Finding,
  seed: number,
  setup: Setup,
  show: ShowProgress,
): HarmSearch {
  const { bug, servers, seconds, faults } = setup;
  const variant = { ...from.variant, checksOnlyHarm: true };
  const idle = { ...from.schedule, actions: [], saveMs: {}, probeMs: 0 };
  let stories = 0;
  const story = playOn(
    from.story ?? commandsOf(idle, variant, bug),
    { left: EVENTS.playOn },
    () => {
      stories += 1;
      show(`searching for a harm: story ${stories}`);
    },
  );
  let seeds = 0;
  const end = (harm: HarmSearch['harm']) => {
    return { harm, extent: `${stories.toLocaleString('en')} stories and ${seeds} seeds` };
  };
  if (story !== null) {
    show('shortening the story');
    return end(shorten(endsInHarm, story, { left: EVENTS.shorten }));
  }
  for (let events = 0; events < EVENTS.moreSeeds && !from.violation.isHarm; seeds += 1) {
    show(`searching for a harm: seed ${seed + seeds}`);
    const schedule = generateScheduleFor(variant, seed + seeds, servers, seconds, faults);
    const { violation, ...outcome } = run(schedule, variant);
    events += outcome.events;
    if (violation === null) continue;
    const finding = shrink({ schedule, variant, violation }, setup, show);
    return end(finding.story ?? finding);
  }
  return end(null);
}

function commandsOf(schedule: Schedule, variant: Variant, bug: Setup['bug']): string[] {
  return scheduleToStory(schedule, variant, bug?.name ?? null)
    .trimEnd()
    .split('\n\n');
}
