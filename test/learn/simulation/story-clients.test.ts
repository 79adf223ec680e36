/** Tests that the answers to the clients of a story are checked for linearizability. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { contradictedEvents } from '../../../src/learn/playground/contradiction.ts';
import { executeStory } from '../../../src/learn/simulation/story/story.ts';
import { assertBreakYieldsStory } from '../../support/break-story.ts';

/** "hello" is chosen, but C has not heard of it. */
const CHOSEN = `
cluster A B C

BREAK

start A B C

deliver all

request A c1 hello

deliver A->B prepare

deliver B->A promise

deliver A->B accept

deliver B->A accepted
`;

function runStoryWith(breakName: string | null, ...commands: readonly string[]) {
  const rule = breakName === null ? '' : `break ${breakName}\n\n`;
  const prefix = CHOSEN.trim().replace('BREAK\n\n', rule);
  return executeStory(`${prefix}\n\n${commands.join('\n\n')}\n`);
}

suite('The linearizability check of a story', () => {
  test('reports a violation if a read returns a stale value as current', () => {
    const { violations, text, events } = runStoryWith('stale-reads', 'read C c2');
    assert.equal(violations[0]?.invariant, 9);
    assert.match(text, /✗ violates 9\. .* After that, client c2 read that there is no value/);
    const conflicting = contradictedEvents(violations[0] as never, events);
    assert.deepEqual(
      conflicting.map(({ event, server }) => `${event} ${server}`),
      ['reply A', 'reply C'],
    );
  });

  test('accepts a stale local read, and a read of the current value', () => {
    assert.deepEqual(runStoryWith('stale-reads', 'read C c2 locally').violations, []);
    assert.deepEqual(runStoryWith('stale-reads', 'read A c2').violations, []);
    assert.deepEqual(runStoryWith(null, 'read C c2', 'deliver all').violations, []);
  });

  test('allows a submitted value to take effect at any later time', () => {
    const { violations } = runStoryWith(
      'stale-reads',
      'submit C fired',
      'deliver all',
      'read A c2',
    );
    assert.deepEqual(violations, []);
  });
});

test('a violation found by the simulator can be turned into a story', () => {
  assertBreakYieldsStory('forgotten-promise');
});
