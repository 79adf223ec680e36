/** Tests the search from a broken rule to a harm, and the shortening of what it finds. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Attempt } from '../../../src/simulator/shrinking/attempt.ts';
import { playOn } from '../../../src/simulator/shrinking/play-on.ts';
import { type Goal, playUntil, shorten } from '../../../src/simulator/shrinking/shorten.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { quickOrLong } from '../../support/extent.ts';

const endsInHarm: Goal = ({ harm }) => harm !== null;

function play(commands: string): Attempt {
  const attempt = new Attempt({ left: 0 });
  for (const command of commands.split('; ')) attempt.execute(command);
  return attempt;
}

test('playOn goes on from a broken rule to servers that disagree', () => {
  const story = ['cluster A B C', 'break quorum-of-one', 'start A B C', 'submit A x'];
  const { commands } = playOn(story, { left: 50_000 }, () => {}) ?? assert.fail();
  assert.match(executeStory(commands.join('\n')).harm?.why ?? '', /announced .* announces/);
});

for (const cluster of ['', ' with leases', ' of stores', ' without a leader']) {
  test(`playOn keeps its budget, and finds no harm in a correct cluster A B C${cluster}`, () => {
    const faults = ['lose disk C', 'rejoin C', 'sleep A', 'pause B'];
    const story = [`cluster A B C${cluster}`, 'start A B C', 'wait 500', 'deliver all'];
    if (!cluster.includes('leader')) story.push(...faults);
    const budget = { left: quickOrLong(500, 20_000) };
    assert.deepEqual(playOn(story, budget, () => {})?.commands, undefined);
    assert.ok(budget.left <= 0 && budget.left > -5_000, `${budget.left}`);
  });
}

test('shorten removes what a harm does not need', () => {
  const noise = 'submit C v; deliver all; wait 0.5; wait 200';
  const stale = 'cut B; request A c1 y; deliver all; read B c2';
  const { steps } = play(`cluster A B C; break stale-reads; start A; start B C; ${stale}`);
  const story = [...steps.slice(0, 4), ...noise.split('; '), 'read B c3', ...steps.slice(4)];
  const budget = { left: 20_000 };
  const attempt = playUntil(endsInHarm, story, budget) ?? assert.fail();
  const expected = `cluster A B C; break stale-reads; start A B C; ${stale}`;
  assert.equal(shorten(endsInHarm, attempt, budget, () => {}).join('; '), expected);
});

test('a step still finds its datagram after an earlier request is removed', () => {
  const { steps } = play(
    'cluster A B C; start A B C; submit A x; wait 1000; deliver A->B prepare 2nd',
  );
  const shorter = play(steps.filter((step) => step !== 'wait 1000').join('; '));
  assert.equal(shorter.commands.at(-1), 'deliver A->B prepare');
});

test('a search takes no stale read for a harm if the assumptions of leases are broken', () => {
  const ending = 'request B c1 x; deliver all; read A c2';
  const elect = 'start A B C; transfer A c3 to A; deliver all; cut A';
  const twoWaits = 'wait 11000; deliver all; wait 1000; deliver all; request C c1 y; deliver all';
  for (const story of [
    `cluster A B C with leases clocks A 0.25; ${elect}; ${twoWaits}; ${ending}`,
    `cluster A B C with leases; ${elect}; crash B; crash C; switch to plain; start B C; ${ending}`,
  ]) {
    const attempt = play(story);
    assert.match(attempt.story.harm?.why ?? '', /After that/, story);
    assert.equal(attempt.harm, null, story);
  }
});
