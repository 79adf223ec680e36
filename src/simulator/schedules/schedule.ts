/**
 * Fault schedules: lists of timed actions, as plain data. A schedule is generated from a seed
 * before the run begins, so a failing one can be minimised and then turned into a story.
 *
 * This file puts a schedule together from the parts in `schedule/`.
 */
import type { Uid } from '../../composable-paxos.ts';
import { CLOCK_POLL_MS } from '../../master-strategy.ts';
import { HIGH_LATENCY_NETWORK, RELIABLE_NETWORK } from '../world/network.ts';
import { Random } from '../world/random.ts';
import { type Action, isPermanentFault, type Schedule } from './actions.ts';
import { pickFaultMix } from './fault-mix.ts';
import { FAULT, type Fault } from './fault-names.ts';
import { GENERATORS } from './faults.ts';
import { generateClients, generateLoad, generateProbes } from './load.ts';
import { computePhases, isSlow } from './phases.ts';

/** The largest relative error of a clock's rate for which leases are guaranteed to be safe. */
export const MAX_DRIFT = 0.05;

/** An upper bound on the time between two clock readings of a server, even with slow clocks. */
const CLOCK_CHECK_MS = 5 * CLOCK_POLL_MS;
/** The same bound for a server that may have to wait for its disk. */
const SLOW_CLOCK_CHECK_MS = 10_000;

/** The range of clock rates under extreme drift, as exponents: from a quarter to four times. */
const EXTREME_RATE_EXPONENTS = [-0.6, 0.6] as const;

/**
 * Generates a schedule for `servers` servers and `seconds` simulated seconds. If `faults` is null,
 * the seed also determines the mix of faults.
 */
export function generateSchedule(
  seed: number,
  servers: number,
  seconds: number,
  faults: readonly Fault[] | null,
): Schedule {
  const uids = [...'ABCDEFGHI'].slice(0, servers);
  const faultMix = faults ?? pickFaultMix(new Random(seed, 'mix'));
  const phases = computePhases(faultMix, seconds * 1_000);
  const { healMs } = phases;
  const driftRandom = new Random(seed, 'drift');
  const extremeDriftUids = faultMix.includes(FAULT.extremeClockDrift)
    ? pickExtremeDriftUids(new Random(seed, 'wild'), uids)
    : [];
  const rate = (uid: Uid) => {
    if (extremeDriftUids.includes(uid)) return driftRandom.powerOfTen(...EXTREME_RATE_EXPONENTS);
    return faultMix.includes(FAULT.clockDrift)
      ? driftRandom.between(1 - MAX_DRIFT, 1 + MAX_DRIFT)
      : 1;
  };
  const clockRates = Object.fromEntries(uids.map((uid) => [uid, rate(uid)]));
  const allFaultActions = faultMix.flatMap((fault) =>
    GENERATORS[fault](new Random(seed, fault), uids, healMs),
  );
  // Only a mix with extreme clock drift may violate the clock assumptions of leases.
  const mayMissClockChanges = faultMix.includes(FAULT.extremeClockDrift);
  const faultActions = mayMissClockChanges
    ? allFaultActions
    : allFaultActions.filter(
        (action) => !isUnnoticedClockChange(action, allFaultActions, faultMix),
      );
  const clientActions = [
    ...generateLoad(seed, uids, healMs, isSlow(faultMix)),
    ...generateClients(new Random(seed, 'clients'), uids, phases, isSlow(faultMix)),
  ];
  const disabledUids = faultActions.flatMap((action) =>
    disablesServer(action) ? [action.uid] : [],
  );
  const workingUids = uids.filter((uid) => !disabledUids.includes(uid));
  const flagsRandom = new Random(seed, 'flags');
  const mistaken = faultMix.includes(FAULT.mismatchedLeaseFlags)
    ? uids.filter(() => flagsRandom.chance(0.5))
    : [];
  const actions = [
    ...withoutLoadAfterPermanentFault(new Random(seed, 'quiet'), clientActions, faultActions),
    ...generateProbes(new Random(seed, 'probes'), workingUids, phases),
    ...faultActions,
  ].sort((a, b) => a.atMs - b.atMs);
  const climate = faultMix.includes(FAULT.slowNetwork) ? HIGH_LATENCY_NETWORK : RELIABLE_NETWORK;
  const saveMs = faultMix.includes(FAULT.slowDisks)
    ? generateSaveDurations(new Random(seed, 'disks'), uids)
    : {};
  return {
    seed,
    uids,
    clockRates,
    faults: faultMix,
    mistaken,
    actions,
    climate,
    saveMs,
    ...phases,
  };
}

/**
 * For most seeds, removes the client load after the first permanent fault, so that no client
 * request can unblock a stuck server.
 */
function withoutLoadAfterPermanentFault(
  random: Random,
  clientActions: readonly Action[],
  faultActions: readonly Action[],
): readonly Action[] {
  const permanentFaultMs = faultActions.find(isPermanentFault)?.atMs;
  if (permanentFaultMs === undefined || random.chance(0.3)) return clientActions;
  return clientActions.filter(({ atMs }) => atMs < permanentFaultMs);
}

/**
 * Tests whether an action sets a wall clock back during or near a sleep or pause of that server.
 * The server may then not notice how much time has passed.
 */
export function isUnnoticedClockChange(
  action: Action,
  actions: readonly Action[],
  faults: readonly Fault[],
): action is Action & { do: 'set clock' } {
  if (action.do !== 'set clock' || action.byMs >= 0) return false;
  const mayHaveSlowDisk = faults.includes(FAULT.slowDisks) || faults.includes(FAULT.faultyMinority);
  const clockCheckMs = mayHaveSlowDisk ? SLOW_CLOCK_CHECK_MS : CLOCK_CHECK_MS;
  return actions.some(
    (other) =>
      (other.do === 'sleep' || other.do === 'pause') &&
      other.uid === action.uid &&
      action.atMs >= other.atMs - clockCheckMs &&
      action.atMs <= other.atMs + other.forMs + clockCheckMs,
  );
}

/** Picks the servers whose clocks drift extremely. Half of the time it picks just one. */
function pickExtremeDriftUids(random: Random, uids: readonly Uid[]): readonly Uid[] {
  const count = random.chance(0.5) ? 1 : 1 + random.below(uids.length);
  const first = random.below(uids.length);
  return [...uids.slice(first), ...uids.slice(0, first)].slice(0, count);
}

function generateSaveDurations(random: Random, uids: readonly Uid[]): Record<Uid, number> {
  const slowDiskProbability = random.pick([0.3, 1]);
  const slowUids = uids.filter(() => random.chance(slowDiskProbability));
  return Object.fromEntries(slowUids.map((uid) => [uid, random.between(500, 2_000)]));
}

/** Tests whether an action makes a server permanently unavailable. A slow server still works. */
function disablesServer(action: Action): action is Action & { do: 'spoil' } {
  return isPermanentFault(action) && action.how !== 'slow disk' && action.how !== 'slow network';
}
