/** Generates a random schedule with the faults that apply to this kind of cluster. */
import type { Kind } from '../../beyond/kinds.ts';
import { drawLeaderlessSchedule } from './leaderless-schedule.ts';
import { drawMembersSchedule } from './members-schedule.ts';
import { drawSchedule, type Fault, type Schedule } from './schedule.ts';

/** Generates the schedule for a seed. If `faults` is null, the seed also picks the faults. */
export function drawFor(
  { members, leaderless }: Kind,
  seed: number,
  servers: number,
  seconds: number,
  faults: readonly Fault[] | null = null,
): Schedule {
  if (members === true) return drawMembersSchedule(seed, servers, seconds);
  const generate = leaderless === true ? drawLeaderlessSchedule : drawSchedule;
  return generate(seed, servers, seconds, faults);
}
