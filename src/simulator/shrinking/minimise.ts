/**
 * Minimises (shrinks) a failing schedule.
 *
 * The list of actions is split into parts, and each part is removed in turn. If the run still
 * fails, the part is dropped permanently. The parts get smaller until they are single actions.
 * (This is based on "delta debugging", Zeller and Hildebrandt, 2002.) Two failures count as the
 * same if they violate the same invariant.
 */

import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { type Outcome, run, type Variant } from '../run.ts';
import { type Action, isPermanentFault, type Schedule } from '../schedules/actions.ts';
import { isProbeAction } from '../schedules/load.ts';

/** The default budget of runs for one minimisation. */
const MAX_RUNS = 2_000;

/**
 * Returns the smallest schedule found within `maxRuns` runs that still violates `invariant`.
 * `onProgress` is called for every run. No run begins after `maxEvents` events in all.
 */
export function minimise(
  schedule: Schedule,
  variant: Variant,
  invariant: number,
  onProgress: (runs: number, actions: number) => void = () => {},
  maxRuns = MAX_RUNS,
  maxEvents = Number.POSITIVE_INFINITY,
): Schedule {
  let best = schedule;
  let runs = 0;
  let events = 0;
  const fails = (candidate: Schedule): boolean => {
    runs += 1;
    onProgress(runs, candidate.actions.length);
    const outcome: Outcome = run(candidate, variant);
    events += outcome.events;
    return outcome.violation?.invariant === invariant;
  };
  const tryCandidate = (candidate: Schedule): boolean => {
    // The liveness check exempts servers with permanent faults, and expects the probes to be
    // chosen. Removing a permanent fault or a probe would therefore change what is checked.
    const dropsRequiredAction =
      invariant === INVARIANT.liveness &&
      countRequiredActions(candidate) < countRequiredActions(schedule);
    if (dropsRequiredAction || runs >= maxRuns || events >= maxEvents || !fails(candidate))
      return false;
    best = candidate;
    return true;
  };

  const accurateClocks = Object.fromEntries(schedule.uids.map((uid) => [uid, 1]));
  tryCandidate({ ...best, clockRates: accurateClocks });
  let partLength = Math.ceil(best.actions.length / 2);
  while (partLength >= 1) {
    const hasShrunk = removeParts(partLength, () => best, tryCandidate);
    if (partLength === 1 && !hasShrunk) break;
    if (!hasShrunk || partLength > best.actions.length) partLength = Math.floor(partLength / 2);
    partLength = Math.min(partLength, Math.max(1, best.actions.length));
    if (best.actions.length === 0 || runs >= maxRuns) break;
  }
  return best;
}

/** Tries to remove each part of this length in turn. Returns true if any was removed. */
function removeParts(
  length: number,
  best: () => Schedule,
  tryCandidate: (candidate: Schedule) => boolean,
): boolean {
  let hasShrunk = false;
  for (let start = best().actions.length - length; start > -length; start -= length) {
    const { actions } = best();
    const from = Math.max(0, start);
    const rest: readonly Action[] = [...actions.slice(0, from), ...actions.slice(start + length)];
    if (rest.length < actions.length && tryCandidate({ ...best(), actions: rest })) {
      hasShrunk = true;
    }
  }
  return hasShrunk;
}

/** Counts the permanent faults and the probes in a schedule. */
function countRequiredActions({ actions }: Schedule): number {
  return actions.filter((action) => isPermanentFault(action) || isProbeAction(action)).length;
}
