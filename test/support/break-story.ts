/** A helper that checks that the violation of a broken rule can be turned into a story. */
import assert from 'node:assert/strict';
import { INVARIANT } from '../../src/learn/checker/invariants/numbers.ts';
import { contradictedEvents } from '../../src/learn/playground/contradiction.ts';
import { trySeed } from '../../src/learn/playground/find-violation.ts';
import { BASIC_SERVER_BUGS } from '../../src/learn/simulation/broken/layers.ts';
import { executeStory } from '../../src/learn/simulation/story/story.ts';

/** Asserts that a story reproduces this broken rule, and shows two contradicting events. */
export function assertBreakYieldsStory(name: string): void {
  const broken = BASIC_SERVER_BUGS.find((candidate) => candidate.name === name);
  assert.ok(broken);
  for (let seed = 1; seed < 200; seed += 1) {
    const story: string | null = trySeed(broken, seed)?.story ?? null;
    if (story === null) continue;
    const { violations, events } = executeStory(story);
    const [violation] = violations;
    assert.ok(violation !== undefined && broken.invariants.includes(violation.invariant));
    // A skipped phase 1 has only one event, and so has a proposal of a server that is not master.
    if (violation.invariant === INVARIANT.adoptsAcceptedValue) continue;
    if (violation.why.endsWith('but is not master')) continue;
    return assert.equal(contradictedEvents(violation, events).length, 2);
  }
  assert.fail('no seed yields a story');
}
