/**
 * Generates a random schedule with the faults that apply to this kind of cluster.
 *
 * A *schedule* is the list of timed client operations and faults for one simulated run.
 */
import type { Kind } from '../../beyond/kinds.ts';
import { generateLeaderlessSchedule } from './leaderless-schedule.ts';
import { generateMembersSchedule } from './members-schedule.ts';
import { type Fault, generateSchedule, type Schedule } from './schedule.ts';

/** Generates the schedule for a seed. If `faults` is null, the seed also picks the faults. */
export function generateScheduleFor(
  { members, leaderless }: Kind,
  seed: number,
  servers: number,
  seconds: number,
  faults: readonly Fault[] | null = null,
): Schedule {
  if (members === true) return generateMembersSchedule(seed, servers, seconds);
  const generate = leaderless === true ? generateLeaderlessSchedule : generateSchedule;
  return generate(seed, servers, seconds, faults);
}
