/** Slow tests of `StorySession`: replaying every story, and seeking in a long one. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { StorySession } from '../../src/learn/playground/story-session.ts';
import { Random } from '../../src/learn/simulation/random.ts';
import { assertReplayed, END, playAll, STORIES } from '../support/replayed-story.ts';

suite('A long session', () => {
  test('seeks and branches in five hundred commands without a slow replay', () => {
    const session = playAll(StorySession.ofStory('cluster A B C\n\nstart A B C\n\ndeliver all\n'));
    const random = new Random('long');
    while (session.script.length < 500) {
      const { flights = [] } = session.stage ?? {};
      const flight = flights[0];
      session.do(
        flight === undefined
          ? `submit ${random.pick(['A', 'B', 'C'])} v`
          : `deliver ${flight.name}`,
      );
    }
    /** Returns the fastest of five timings, since other tests run in parallel. */
    const timeOf = (act: () => void) => {
      const times = Array.from({ length: 5 }, () => {
        const begin = performance.now();
        act();
        return performance.now() - begin;
      });
      return Math.min(...times);
    };
    const forwards = () => playAll(new StorySession(session.script));
    forwards();
    const shown = timeOf(() => {
      session.goTo({ item: session.script.length, moment: END });
      session.goTo({ item: 250, moment: END });
    });
    const fresh = timeOf(forwards);
    assert.ok(shown < Math.max(50, fresh / 4), `${shown} ms; replayed in ${fresh} ms`);
    const branched = timeOf(() => {
      session.goTo({ item: 499, moment: END });
      session.do('wait 1');
    });
    assert.ok(branched < Math.max(50, 3 * fresh), `${branched} ms; replayed in ${fresh} ms`);
  });
});

test('a session replays every story, and seeks backwards and forwards', () => {
  for (const name of STORIES) assertReplayed(name);
});
