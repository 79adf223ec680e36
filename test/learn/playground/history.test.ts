/** Tests that every kind of run has the same history of presses, and that its URL holds it. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Autopilot } from '../../../src/learn/playground/autopilot.ts';
import { compressText } from '../../../src/learn/playground/compression.ts';
import { WAIT } from '../../../src/learn/playground/moves.ts';
import { openFreePlay } from '../../../src/learn/playground/places.ts';
import type { Playground } from '../../../src/learn/playground/playground.ts';
import { showNextParagraph } from '../../../src/learn/playground/steps.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { Random } from '../../../src/simulator/world/random.ts';
import { quickOrLong } from '../../support/extent.ts';
import { fragmentOf, openFragment } from '../../support/playground-state.ts';
import { projectUrl } from '../../support/project.ts';

/** Returns what the page shows of a run. */
function shown(playground: Playground) {
  const { session, sentence, mainButtonLabel, isExpert } = playground;
  const scene = playground.sceneWith(playground.nextMessage);
  return { place: session.place, scene, sentence, mainButtonLabel, isExpert };
}

/** Makes a random press. Some fail, and then change nothing. */
function pressAtRandom(playground: Playground, random: Random): void {
  const { uids = [], inFlight = [] } = playground.session.stage ?? {};
  const uid = random.pick(uids);
  const message = inFlight.length === 0 ? 'all' : random.pick(inFlight).name;
  const autopilot = new Autopilot(1);
  const moves = [
    WAIT,
    `submit ${uid} x`,
    `crash ${uid}`,
    `start ${uid}`,
    `drop ${message}`,
  ] as const;
  random.pick([
    () => playground.press(),
    () => playground.press(),
    () => playground.play(random.pick(moves)),
    () => playground.play('deliver all'),
    () => playground.seek(showNextParagraph),
    () => playground.seek((session) => session.goTo({ ...session.place, momentIndex: 0 })),
    () =>
      playground.playAutomatically(autopilot, false) &&
      playground.playAutomatically(autopilot, true),
  ])();
}

const LEASES = 'cluster A B C with leases\n\nstart A B C\n\ndeliver all\n';
for (const name of ['play', 'goal=duel', 'at=02-duel', 'story=LEASES']) {
  test(`in #${name}, Undo takes back each press, and the URL opens what is shown`, async () => {
    const playground = await openFragment(name.replace('LEASES', await compressText(LEASES)));
    playground.hintsShown = playground.goal?.hints.length ?? 0; // Undo leaves the hints alone
    const random = new Random(name);
    const states = [shown(playground)];
    for (let press = 0; press < quickOrLong(12, 30); press += 1) {
      const before = playground.history.current;
      pressAtRandom(playground, random);
      if (playground.history.current !== before) states.push(shown(playground));
      assert.deepEqual(shown(await openFragment(await fragmentOf(playground))), states.at(-1));
    }
    assert.ok(states.length > 5);
    playground.seek((session) => session.goTo({ ...session.place, momentIndex: Infinity }));
    const story = playground.session.toStory();
    assert.deepEqual(executeStory(story).events, playground.session.events);
    if (playground.session.place.momentIndex !== states.at(-1)?.place.momentIndex)
      playground.undo();
    for (const state of states.toReversed()) {
      assert.deepEqual(shown(playground), state);
      playground.undo();
    }
    assert.equal(playground.history.canUndo, false);
    for (const state of states.slice(1)) {
      playground.redo();
      assert.deepEqual(shown(playground), state);
    }
  });
}

test('after a reload, Undo takes back whole moves, and leads back to the story', async () => {
  const first = await openFragment('at=02-duel:8');
  for (const move of [WAIT, 'crash C', 'start C'] as const) first.play(move);
  assert.ok(first.session.script.length > 8 + 3, 'a move has several commands');
  const playground = await openFragment(await fragmentOf(first));
  for (const _ of [1, 2, 3]) playground.undo();
  assert.equal(await fragmentOf(playground), 'at=02-duel:8');
});

test('free play continues from the current step of a lesson', async () => {
  const lesson = await openFragment('lesson=orphan:4');
  const playground = openFreePlay(lesson);
  assert.deepEqual(playground.session.events, lesson.session.events);
  assert.equal(playground.mainButtonLabel, 'Deliver B’s promise to C');
});

test('every fragment that the manual lists opens, and is kept in the address bar', async () => {
  const manual = readFileSync(projectUrl('src/docs/playground.adoc'), 'utf8');
  const listed = [...manual.matchAll(/`#(?!invent|live)([\w=:-]+)`/g)].map(([, name = '']) => name);
  assert.ok(listed.length > 15);
  for (const fragment of listed) {
    const playground = await openFragment(fragment);
    assert.ok(playground.session.stage !== null && playground.notice === '', fragment);
    assert.match(await fragmentOf(playground), new RegExp(`^${fragment}(?::\\d+)?$`));
  }
});
