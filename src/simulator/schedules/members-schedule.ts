/** Schedules that combine membership changes with the other faults. */

import { Random } from '../world/random.ts';
import type { Action, Schedule } from './actions.ts';
import { FAULT, type Fault } from './fault-names.ts';
import { isProbeAction } from './load.ts';
import { generateSchedule } from './schedule.ts';

/** The number of servers that have no vote at first, but can become members. */
const SPARE_SERVERS = 4;
const MAX_SERVERS = 9;
/** The minimum number of changes requested during the fault phase. */
const MIN_CHANGES = 8;
/** The probability that a change is requested at the same time as the previous one. */
const SIMULTANEOUS_CHANGE_PROBABILITY = 0.3;
/** Extra time for recovery, because some leases must expire first. */
const EXTRA_RECOVERY_MS = 40_000;

/** The delays after the loss of a disk at which a client asks to replace that server. */
const REPLACEMENT_DELAYS_MS = [1_000, 4_000, 8_000, 14_000];

/**
 * Faults that these runs omit. One reason is that servers with a permanent fault or a bad clock
 * could become the majority after a membership change.
 */
const EXCLUDED_FAULTS: readonly Fault[] = [
  FAULT.faultyMinority,
  FAULT.extremeClockDrift,
  FAULT.leaseToggling,
  FAULT.mismatchedLeaseFlags,
  FAULT.manyClients,
  FAULT.slowDisks,
  FAULT.slowNetwork,
];

/**
 * Generates a schedule of `seconds` simulated seconds, with `voterCount` initial voters. If
 * `faultMix` is null, the seed picks the faults.
 */
export function generateMembersSchedule(
  seed: number,
  voterCount: number,
  seconds: number,
  faultMix: readonly Fault[] | null = null,
): Schedule {
  const servers = Math.min(MAX_SERVERS, voterCount + SPARE_SERVERS);
  const { faults } = generateSchedule(seed, servers, seconds, faultMix);
  const applicableFaults = faults.filter((fault) => !EXCLUDED_FAULTS.includes(fault));
  const schedule = generateSchedule(seed, servers, seconds, applicableFaults);
  const changes = generateChanges(new Random(seed, 'changes'), schedule);
  const adjustedActions = schedule.actions.map((action) => {
    // In other schedules, a disk loss may wait until the server reaches a given `point` in its
    // code, and may `skip` that point a few times. Here the loss happens at once, because whether
    // it is allowed depends on the membership at that time.
    if (action.do === 'lose disk') return { ...action, point: 'now' as const, skip: 0 };
    return isProbeAction(action) ? { ...action, atMs: action.atMs + EXTRA_RECOVERY_MS } : action;
  });
  return {
    ...schedule,
    founders: schedule.uids.slice(0, voterCount),
    actions: [...adjustedActions, ...changes].sort((a, b) => a.atMs - b.atMs),
    // The time limit for an answer is lifted: a client may send its request to a removed server,
    // and must then search for the remaining ones.
    patienceMs: Number.POSITIVE_INFINITY,
    probeMs: schedule.probeMs + EXTRA_RECOVERY_MS,
    endMs: schedule.endMs + EXTRA_RECOVERY_MS,
  };
}

/** Generates membership changes, some of them simultaneous so that they compete. */
function generateChanges(random: Random, { uids, healMs, actions }: Schedule): Action[] {
  const changeAt = (atMs: number): Action => {
    const uid = random.pick(uids);
    return { atMs, do: 'change', uid, luck: random.next() };
  };
  let atMs = 0;
  const changes = Array.from({ length: MIN_CHANGES + random.below(MIN_CHANGES) }, () => {
    if (!random.chance(SIMULTANEOUS_CHANGE_PROBABILITY)) atMs = random.between(0, healMs);
    return changeAt(atMs);
  });
  const losses = actions.filter((action) => action.do === 'lose disk');
  const replacements = losses.flatMap((loss) =>
    REPLACEMENT_DELAYS_MS.map((ms) => changeAt(loss.atMs + ms)),
  );
  return [...changes, ...replacements];
}
