/** Tests that violations that take many seeds to find can be turned into stories. */
import { test } from 'node:test';
import { assertBreakYieldsStory } from '../support/break-story.ts';

for (const name of ['stale-reads', 'lease-from-attempt']) {
  test(`the violation of ${name} becomes a story`, () => {
    assertBreakYieldsStory(name);
  });
}
