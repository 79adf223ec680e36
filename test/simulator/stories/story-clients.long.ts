/** Tests that violations that take many seeds to find can be turned into stories. */
import { test } from 'node:test';
import { assertBreakYieldsStory } from '../../support/break-story.ts';

for (const name of ['stale-reads', 'lease-from-attempt']) {
  test(`a violation caused by the injected bug "${name}" can be replayed as a story`, () => {
    assertBreakYieldsStory(name);
  });
}
