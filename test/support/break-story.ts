/** A helper that checks that the violation of a broken rule can be turned into a story. */
import assert from 'node:assert/strict';
import { contradictedEvents } from '../../src/learn/playground/contradiction.ts';
import { trySeed } from '../../src/learn/playground/find-violation.ts';
import { BASIC_SERVER_BUGS } from '../../src/learn/simulation/broken/layers.ts';
import { executeStory } from '../../src/learn/simulation/story/story.ts';

/** Asserts that some seed exposes this broken rule, and that its story reproduces the violation. */
export function assertBreakYieldsStory(name: string): void {
  const broken = BASIC_SERVER_BUGS.find((candidate) => candidate.name === name);
  assert.ok(broken);
  let story: string | null = null;
  for (let seed = 1; story === null && seed < 200; seed += 1) {
    story = trySeed(broken, seed)?.story ?? null;
  }
  const { violations, events } = executeStory(story ?? '');
  const [violation] = violations;
  assert.ok(violation !== undefined && broken.invariants.includes(violation.invariant));
  const conflicting = contradictedEvents(violation, events);
  assert.equal(conflicting.length, 2, JSON.stringify(conflicting));
}
