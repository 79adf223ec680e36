/** Tests the playground's search, which finds a violating run and converts it into a story. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type FoundViolation, trySeed } from '../../../src/learn/playground/find-violation.ts';
import { findBug } from '../../../src/simulator/bugs/all.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { storiesOfBug } from '../../support/break-story.ts';

// Each row has a broken rule, a seed known to fail (to avoid a long search), and a pattern that the
// story must match.
const CASES = [
  ['quorum-of-one', 1, /^cluster A B C seed [0-9]+$/m],
  ['promises-to-anybody', 180, /^cluster A B C with leases clocks [A-C] [0-9.]+/m],
  ['number-one-again', 78, /^cluster A B C with leases/m],
  ['anybody-answers', 1634, /^cluster A B C with leases/m],
  ['amnesia', 19, /^lose disk [A-C]$[\s\S]*^rejoin [A-C]$/m],
  ['no-checksum', 1, /^flip a bit at [A-C]$/m],
  ['mode-unsaid', 3, /^switch to plain\n\nstart [A-C]\n\nswitch to leases\n\nbreak mode-unsaid$/m],
  ['every-instance', 1, /^forge [A-C]->[A-C] /m],
  ['everybody-votes', 1, /^cluster A B C D E F G with members A B C seed [0-9]+$/m],
  ['said-before-sync', 1, /^cluster A B C with journals seed [0-9]+$/m],
  ['jumps-over-links', 3, /^cluster A B C of stores seed [0-9]+$/m],
  ['owner-goes-on', 1, /^cluster A B C without a leader seed [0-9]+$/m],
] as const;
for (const [name, seed, expectedPattern] of CASES) {
  test(`a run of the injected bug "${name}" can be written as a story that reproduces it`, () => {
    for (const story of storiesOfBug(name, seed)) {
      if (!expectedPattern.test(story)) continue;
      const { violations, text } = executeStory(story);
      assert.ok(violations.some(({ invariant }) => findBug(name)?.invariants.includes(invariant)));
      return assert.equal(executeStory(text).text, text);
    }
    assert.fail(`no story matches ${expectedPattern}`);
  });
}

// The first bug breaks a rule, and the second does harm.
for (const name of ['reused-id', 'stale-reads']) {
  test(`trySeed shrinks a run of the injected bug "${name}" to a short story`, () => {
    const bug = findBug(name) ?? assert.fail();
    let found: FoundViolation | null = null;
    for (let seed = 1; seed <= 50 && !found?.story; seed += 1) found = trySeed(bug, seed);
    const { violations, steps } = executeStory(found?.story ?? assert.fail());
    assert.equal(violations[0]?.invariant, found?.invariant);
    assert.ok(steps.length <= 20, found?.story ?? '');
  });
}

test('trySeed shows a careless acceptor at an accept, although it is careless with prepares too', () => {
  const { story } = trySeed(findBug('careless-acceptor') ?? assert.fail(), 1) ?? {};
  assert.match(story ?? '', /deliver \S+ accept(?: \d\w+)?\s*$/);
});
