/** Helpers that check that the violation of a broken rule can be turned into a story. */
import assert from 'node:assert/strict';
import { contradictedEvents } from '../../src/learn/playground/contradiction.ts';
import { reproduceAsStory } from '../../src/learn/playground/find-violation.ts';
import { findBug } from '../../src/simulator/bugs/all.ts';
import { run } from '../../src/simulator/run.ts';
import { generateScheduleFor } from '../../src/simulator/schedules/generate-schedule.ts';
import { executeStory } from '../../src/simulator/stories/story.ts';

const MAX_SEEDS = 400;

/** Yields the story of each seed that a story reproduces. To save time, none is shrunk. */
export function* storiesOfBug(name: string, firstSeed = 1): Generator<string> {
  const bug = findBug(name) ?? assert.fail(name);
  for (let seed = firstSeed; seed < firstSeed + MAX_SEEDS; seed += 1) {
    const schedule = generateScheduleFor(bug, seed, bug.servers, 60, bug.faults);
    if (run(schedule, bug).violation === null) continue;
    const story = reproduceAsStory(schedule, bug, name, bug.invariants);
    if (story !== null) yield story;
  }
}

/** Asserts that a story reproduces this broken rule, and shows two contradicting events. */
export function assertBreakYieldsStory(name: string): void {
  for (const story of storiesOfBug(name)) {
    const { violations, events } = executeStory(story);
    const [violation] = violations;
    assert.ok(violation !== undefined && findBug(name)?.invariants.includes(violation.invariant));
    // Some violations have only one event, such as a skipped phase 1.
    if (contradictedEvents(violation, events).length === 2) return;
  }
  assert.fail('no seed yields such a story');
}
