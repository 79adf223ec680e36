/**
 * Searches for a shorter run with the same violation, at random.
 *
 * `minimise` keeps the seed. But an action that is removed changes the fate of all later datagrams,
 * so a late violation that depends on timing seems to need everything before it. This search draws
 * new seeds as well, and moves the last seconds before the violation to the start of the run.
 */
import type { Violation } from '../../trace/checker/invariants/checker.ts';
import { findContradiction } from '../../trace/checker/register-history.ts';
import { type Outcome, run, type Variant } from '../run.ts';
import type { Action, Schedule } from '../schedules/actions.ts';
import { RELIABLE_NETWORK } from '../world/network.ts';
import { Random } from '../world/random.ts';
import type { Budget } from './attempt.ts';
import type { ShowProgress } from './shorten.ts';

/** The search ends after this many candidates in a row that are no better. */
const MAX_FAILURES = 600;
const FEW_ACTIONS = 12;
/** The range of the time that is kept, as exponents for `Random.powerOfTen`: 100 ms to 25 s. */
const WINDOW_MS_EXPONENTS = [2, 4.4] as const;
/** The time that a new cluster needs to elect a master. */
const ELECTION_MS = 1_000;
/** A run with another seed may need this much longer for its violation. */
const SLACK_MS = 2_000;

/**
 * Returns a schedule that violates the same safety invariant, and ends soon after that. It prefers
 * one with fewer events, and above all one that `hasStory`.
 */
export function condense(
  schedule: Schedule,
  variant: Variant,
  hasStory: (schedule: Schedule) => boolean,
  budget: Budget,
  show: ShowProgress,
): Schedule {
  const random = new Random(schedule.seed, 'condense');
  const first = run(schedule, variant);
  let best = { schedule, outcome: first, atMs: timeOf(first), hasStory: hasStory(schedule) };
  let runs = 0;
  for (let failures = 0; failures < MAX_FAILURES && budget.left > 0; failures += 1) {
    const candidate = vary(best.schedule, best.atMs, variant.leases ? ELECTION_MS : 0, random);
    // A long run costs much of the budget, and seldom fails again.
    if (random.below(candidate.actions.length) > FEW_ACTIONS) continue;
    runs += 1;
    show(`searching for a shorter run: run ${runs}, actions: ${best.schedule.actions.length}`);
    const outcome = run(candidate, variant);
    budget.left -= outcome.events;
    if (outcome.violation?.invariant !== first.violation?.invariant) continue;
    const isShorter = outcome.events < best.outcome.events;
    if (best.hasStory && !isShorter) continue;
    const next = { schedule: candidate, outcome, hasStory: hasStory(candidate) };
    if (!next.hasStory && (best.hasStory || !isShorter)) continue;
    best = { ...next, atMs: timeOf(outcome) };
    failures = 0;
  }
  return best.schedule;
}

/** Returns the time of the violation. In a history, the first impossible read ends then. */
function timeOf({ violation, history, storeHistory }: Outcome): number {
  const { event } = violation as Violation;
  if (event !== null) return event.at;
  const answered = history.filter(({ outcome }) => outcome === 'ok');
  const times = answered.map((operation) => operation.return ?? 0).sort((a, b) => a - b);
  const isWrongBy = (ms: number) =>
    findContradiction(history.filter(({ op, call }) => op === 'write' || call < ms)) !== null;
  return (storeHistory.length > 0 ? times.at(-1) : times.find(isWrongBy)) ?? 0;
}

/** Returns a simpler schedule. `leadMs` is the time that a new cluster needs before the actions. */
function vary(schedule: Schedule, violationMs: number, leadMs: number, random: Random): Schedule {
  const windowMs = random.powerOfTen(...WINDOW_MS_EXPONENTS);
  const skippedMs = random.chance(0.7) ? Math.max(0, violationMs - windowMs - leadMs) : 0;
  const keptFromMs = skippedMs === 0 ? 0 : skippedMs + leadMs;
  const removedShare = random.pick([0, 0, 1 / (1 + schedule.actions.length), 0.2, 0.5]);
  const actions = schedule.actions.flatMap((action): Action[] => {
    const endMs = action.atMs + ('forMs' in action ? action.forMs : 0);
    if (action.atMs > violationMs || endMs < keptFromMs || random.chance(removedShare)) return [];
    const fromMs = Math.max(action.atMs, keptFromMs);
    const duration = 'forMs' in action ? { forMs: endMs - fromMs } : {};
    // A story can set a clock only by whole milliseconds.
    const jump = 'byMs' in action ? { byMs: Math.round(action.byMs) } : {};
    return [{ ...action, ...duration, ...jump, atMs: fromMs - skippedMs }];
  });
  const endMs = violationMs - skippedMs + SLACK_MS;
  return {
    ...schedule,
    ...(random.chance(0.3) && {
      clockRates: {},
      saveMs: {},
      mistaken: [],
      climate: RELIABLE_NETWORK,
    }),
    seed: random.chance(0.3) ? schedule.seed : random.below(1_000),
    actions,
    healMs: Math.max(0, schedule.healMs - skippedMs),
    probeMs: endMs,
    endMs,
  };
}
