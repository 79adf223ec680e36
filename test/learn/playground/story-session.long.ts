/** Slow tests of `StorySession`: replaying every story, and seeking in a long one. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { StorySession } from '../../../src/learn/playground/story-session.ts';
import { Random } from '../../../src/simulator/world/random.ts';
import { assertReplayed, END, playAll, STORIES } from '../../support/replayed-story.ts';

suite('A story session of 500 commands', () => {
  test('seeks much faster than a full replay, and acts there in at most three replays', () => {
    const session = playAll(
      StorySession.fromStory('cluster A B C\n\nstart A B C\n\ndeliver all\n'),
    );
    const random = new Random('long');
    while (session.script.length < 500) {
      const { inFlight = [] } = session.stage ?? {};
      const flight = inFlight[0];
      session.execute(
        flight === undefined
          ? `submit ${random.pick(['A', 'B', 'C'])} v`
          : `deliver ${flight.name}`,
      );
    }
    /** Returns the least CPU time of five attempts, since other tests run in parallel. */
    const measureMs = (action: () => void) => {
      const times = Array.from({ length: 5 }, () => {
        const start = process.cpuUsage();
        action();
        const { user, system } = process.cpuUsage(start);
        return (user + system) / 1_000;
      });
      return Math.min(...times);
    };
    const replay = () => playAll(new StorySession(session.script));
    replay();
    const seekMs = measureMs(() => {
      session.goTo({ itemCount: session.script.length, momentIndex: END });
      session.goTo({ itemCount: 250, momentIndex: END });
    });
    const replayMs = measureMs(replay);
    assert.ok(seekMs < Math.max(50, replayMs / 4), `${seekMs} ms; replayed in ${replayMs} ms`);
    const branchMs = measureMs(() => {
      session.goTo({ itemCount: 499, momentIndex: END });
      session.execute('wait 1');
    });
    assert.ok(branchMs < Math.max(50, 3 * replayMs), `${branchMs} ms; replayed in ${replayMs} ms`);
  });
});

test('a session replays every story, and seeks backwards and forwards', () => {
  for (const name of STORIES) assertReplayed(name);
});
