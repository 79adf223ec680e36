/** The schedules of the generated stage. */
import type { Uid } from '../../../composable-paxos.ts';
import type { Scenario } from '../stages.ts';
import { Crashes } from './crashes.ts';
import { EPISODES_PER_SCHEDULE, Schedule } from './schedule.ts';

/** Some first instances are just below a number with another digit or byte. */
const SCHEDULES = [
  { servers: 3, firstInstance: 2, finale: 'starvation' },
  { servers: 4, firstInstance: 2, finale: null },
  { servers: 5, firstInstance: 2, finale: null },
  { servers: 5, firstInstance: 90, finale: null },
  { servers: 4, firstInstance: 240, finale: null },
  { servers: 3, firstInstance: 2, finale: 'blackout' },
] as const;

export const EPISODE_COUNT = SCHEDULES.length * EPISODES_PER_SCHEDULE;

/** `startEpisode` is called before each episode, and ends that schedule if it returns false. */
export function generateScenarios(
  uids: readonly Uid[],
  seed: number,
  startEpisode: () => boolean,
): Scenario[] {
  const crashes = new Crashes();
  return SCHEDULES.map(({ servers, firstInstance, finale }, index) => {
    const options = { seed: `${seed}/${index}`, crashes, firstInstance, finale, startEpisode };
    return {
      uids: uids.slice(0, servers),
      run: ({ session }) => new Schedule(session, options).run(),
    };
  });
}
