/** Searches on from the violation of a seed for a harm. */

import { run } from '../../simulator/run.ts';
import { generateScheduleFor } from '../../simulator/schedules/generate-schedule.ts';
import { playOn } from '../../simulator/shrinking/play-on.ts';
import { scheduleToCommands } from '../../simulator/shrinking/schedule-to-story.ts';
import { type ShowProgress, shorten } from '../../simulator/shrinking/shorten.ts';
import { endsInHarm, type Finding, shrink } from '../../simulator/shrinking/shrink.ts';
import type { Options } from './options.ts';

/** The budget of each step, in events. For comparison, the 200 default seeds have about 800,000. */
const EVENTS = { playOn: 300_000, shorten: 150_000, moreSeeds: 100_000 };

/** The result of a search for a harm: its story, or else its run, or else neither. */
export interface HarmSearch {
  readonly harm: readonly string[] | Finding | null;
  /** How far the search has gone. */
  readonly extent: string;
}

type Setup = Pick<Options, 'bug' | 'servers' | 'seconds' | 'faults'>;

/** Plays on from the story of a finding. If that does no harm, tries the next seeds. */
export function searchForHarm(
  from: Finding,
  seed: number,
  setup: Setup,
  show: ShowProgress,
): HarmSearch {
  const { bug, servers, seconds, faults } = setup;
  const bugName = bug?.name ?? null;
  const variant = { ...from.variant, checksOnlyHarm: true };
  const idle = { ...from.schedule, actions: [], saveMs: {}, probeMs: 0 };
  let stories = 0;
  const story = playOn(
    from.story ?? scheduleToCommands(idle, variant, bugName),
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
  if (story !== null) return end(shorten(endsInHarm, story, { left: EVENTS.shorten }, show));
  for (let events = 0; events < EVENTS.moreSeeds && !from.violation.isHarm; seeds += 1) {
    show(`searching for a harm: seed ${seed + seeds}`);
    const schedule = generateScheduleFor(variant, seed + seeds, servers, seconds, faults);
    const { violation, ...outcome } = run(schedule, variant);
    events += outcome.events;
    if (violation === null) continue;
    const finding = shrink({ schedule, variant, violation }, bugName, show);
    return end(finding.story ?? finding);
  }
  return end(null);
}
