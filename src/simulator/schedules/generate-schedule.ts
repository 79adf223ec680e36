/** Generates a random schedule with the faults that apply to this kind of cluster. */

import type { Kind } from '../../store/modes.ts';
import { Random } from '../world/random.ts';
import type { Schedule } from './actions.ts';
import { withDoubtfulStates } from './doubtful-states.ts';
import { FAULT, type Fault } from './fault-names.ts';
import { FAULTS_NOT_IN_EPAXOS, generateLeaderlessSchedule } from './leaderless-schedule.ts';
import { withFinalWrites, withGroups } from './load.ts';
import { generateMembersSchedule } from './members-schedule.ts';
import { pickStormMix, withStormsFor } from './mode-storms.ts';
import { generateSchedule } from './schedule.ts';
import { withSharperFaults } from './storms.ts';

/**
 * The share of the runs with a master whose only fault is `fading`. Among other faults, a lease
 * rarely lasts long enough for that fault to matter.
 */
const FADING_SHARE = 0.2;
/** The share of the other runs that are stormy. Without a master, a storm costs far more time. */
const STORM_SHARE = { withMaster: 0.25, withoutMaster: 0.15 };

/** Generates the schedule for a seed. If `faults` is null, the seed also picks the faults. */
export function generateScheduleFor(
  kind: Kind,
  seed: number,
  servers: number,
  seconds: number,
  faults: readonly Fault[] | null = null,
): Schedule {
  const { members, store, leaderless, leases = false } = kind;
  const ownFaults = pickOwnFaults(kind, seed);
  const generate = leaderless === true ? generateLeaderlessSchedule : generateSchedule;
  const basic =
    members === true
      ? generateMembersSchedule(seed, servers, seconds, ownFaults)
      : generate(seed, servers, seconds, faults ?? ownFaults);
  // `generateSchedule` lacks these steps, because the seeds of `simulateMachine` must not change.
  const schedule = basic.faults.includes(FAULT.storms)
    ? withSharperFaults(withStormsFor(kind, basic), leases)
    : withDoubtfulStates(basic, kind);
  const complete = members === true ? schedule : withFinalWrites(schedule, leases);
  const hasGroups = store === true && leaderless !== true;
  return { ...(hasGroups ? withGroups(complete) : complete), endsIdle: true };
}

/** Picks faults that need a run of their own. Returns null for a run with a random mix. */
function pickOwnFaults(kind: Kind, seed: number): readonly Fault[] | null {
  const { leases } = kind;
  if (leases && new Random(seed, 'is fading').chance(FADING_SHARE))
    return [FAULT.fadingConnections];
  const share = leases ? STORM_SHARE.withMaster : STORM_SHARE.withoutMaster;
  if (!new Random(seed, 'is stormy').chance(share)) return null;
  return pickStormMix(kind, seed);
}

/** The faults that need several servers, with the smallest cluster in which they can happen. */
const MIN_SERVERS: Partial<Record<Fault, number>> = {
  [FAULT.partitions]: 2,
  [FAULT.mismatchedLeaseFlags]: 2,
  [FAULT.temporarilyEmptyDisks]: 2,
  [FAULT.earlyRestarts]: 2,
  [FAULT.fadingConnections]: 2,
  [FAULT.faultyMinority]: 3,
  [FAULT.lostDisks]: 3,
};

/** Returns why `fault`, one of `faults`, cannot happen in this cluster, or null if it can. */
export function whyFaultCannotHappen(
  fault: Fault,
  faults: readonly Fault[],
  { leases, leaderless }: Kind,
  servers: number,
): string | null {
  if (leaderless === true && FAULTS_NOT_IN_EPAXOS.includes(fault)) return 'with --leaderless';
  const minServers = MIN_SERVERS[fault] ?? 1;
  if (servers < minServers) return `with fewer than ${minServers} servers`;
  const togglesLeases =
    faults.includes(FAULT.leaseToggling) || faults.includes(FAULT.mismatchedLeaseFlags);
  const hasMaster = leases === true || togglesLeases;
  return fault === FAULT.masterTransfers && !hasMaster ? 'without --master' : null;
}
