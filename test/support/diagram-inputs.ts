/** Story runs and simulated runs that serve as input for the diagram tests. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { listFiles } from '../../src/io/cli/list-files.ts';
import { run } from '../../src/simulator/run.ts';
import type { Fault } from '../../src/simulator/schedules/fault-names.ts';
import { generateSchedule } from '../../src/simulator/schedules/schedule.ts';
import { executeStory } from '../../src/simulator/stories/story.ts';
import type { TraceEvent } from '../../src/trace/events.ts';
import { PROJECT } from './project.ts';

const STORIES = join(PROJECT, 'test', 'stories');

/** The names of all stories. */
export const STORY_NAMES = listFiles(STORIES, '.txt').map((name) => name.slice(0, -'.txt'.length));

/** Runs a story, and returns its trace events. */
export function eventsOfStory(name: string): readonly TraceEvent[] {
  return executeStory(readFileSync(join(STORIES, `${name}.txt`), 'utf8')).events;
}

const FAULTS: readonly Fault[] = ['loss', 'delay', 'duplication', 'crashes', 'stops'];

/** Returns the events of a deterministic simulated run with several kinds of faults. */
export function simulatedEvents(servers: number, seconds: number): TraceEvent[] {
  const events: TraceEvent[] = [];
  const schedule = generateSchedule(3, servers, seconds, FAULTS);
  run(schedule, { leases: servers !== 2 }, (event) => events.push(event));
  return events;
}
