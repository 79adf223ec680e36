/** The schedules of the generated stage. */
import type { Uid } from '../../../composable-paxos.ts';
import type { Scenario } from '../peers.ts';
import { Crashes } from './crashes.ts';
import { episodeCountOf, Schedule } from './schedule.ts';

/**
 * Five servers have the most ways to vote, so they get the most contests. Some first instances are
 * just below a number with another digit or byte.
 */
const SCHEDULES = [
  { servers: 3, firstInstance: 2, contestsPerCycle: 3, finale: 'starvation' },
  { servers: 4, firstInstance: 2, contestsPerCycle: 3, finale: null },
  { servers: 5, firstInstance: 2, contestsPerCycle: 11, finale: null },
  { servers: 5, firstInstance: 240, contestsPerCycle: 11, finale: null },
  { servers: 4, firstInstance: 90, contestsPerCycle: 3, finale: null },
  { servers: 3, firstInstance: 2, contestsPerCycle: 1, finale: 'blackout' },
] as const;

export const EPISODE_COUNT = SCHEDULES.reduce((sum, plan) => sum + episodeCountOf(plan), 0);

/** `startEpisode` is called before each episode, and ends that schedule if it returns false. */
export function generateScenarios(
  uids: readonly Uid[],
  seed: number,
  startEpisode: () => boolean,
): Scenario[] {
  const crashes = new Crashes();
  return SCHEDULES.map(({ servers, ...plan }, index) => {
    const options = { ...plan, seed: `${seed}/${index}`, crashes, startEpisode };
    return {
      uids: uids.slice(0, servers),
      run: ({ session }) => new Schedule(session, options).run(),
    };
  });
}
