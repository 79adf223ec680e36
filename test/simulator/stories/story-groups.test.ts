/** Tests that the terminal and the checks of a story understand groups of writes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Link } from '../../../src/chain.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { replayChanges } from '../../../src/trace/checker/watch-history.ts';

const GROUP = String.raw`a group of 2\x0aadd n 1\x0aadd n 10`;

/** The group reaches only C, which is down. Its second write is retried, and is chosen first. */
function playRetryBeforeGroup(...setup: readonly string[]) {
  const commands = [
    ...['cluster A B C of stores', ...setup, 'start A B', 'deliver all'],
    ...[`request C c1 ${GROUP}`, 'request A c1 add n 10', 'deliver all'],
    ...[`request A c1 ${GROUP}`, 'deliver all'],
  ];
  return executeStory(`${commands.join('\n\n')}\n`);
}

test('a group whose write was retried first violates nothing, and is printed readably', () => {
  const { violations, text } = playRetryBeforeGroup();
  assert.deepEqual(violations, []);
  assert.match(text, /a group of 2: "add n 1"/);
  assert.match(text, /2 answers: "11" "10"/);
});

test('a group that executes a retried write again violates invariant 9', () => {
  assert.equal(playRetryBeforeGroup('break group-after-retry').violations[0]?.invariant, 9);
});

test('a group whose writes were all retried first does not make a snapshot look wrong', () => {
  const retries = ['request A c1 add n 1', 'request A c1 add n 10', `request A c1 ${GROUP}`];
  // After seven links, the next one makes the servers take a snapshot.
  const earlier = [1, 2, 3, 4, 5].map((number) => `submit A set k ${number}`);
  const commands = [
    ...['cluster A B C of stores', 'start A B', 'deliver all', `request C c1 ${GROUP}`],
    ...[...earlier, ...retries].flatMap((command) => [command, 'deliver all']),
    'wait 1000',
  ];
  const { violations, text } = executeStory(`${commands.join('\n\n')}\n`);
  assert.match(text, /#9 +I take a snapshot/);
  assert.deepEqual(violations, []);
});

test('replayChanges applies each write of a group once', () => {
  const links = new Map<number, Link>();
  for (const event of playRetryBeforeGroup().events) {
    if (event.event === 'chosen') links.set(event.instanceNumber, event.value);
  }
  assert.deepEqual(
    replayChanges(links).map(({ value }) => value),
    ['10', '11'],
  );
});
