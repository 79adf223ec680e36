/** Tests that a run which a release has shared as a URL shows what its author saw. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { compressText } from '../../src/learn/playground/compression.ts';
import { openFreePlay } from '../../src/learn/playground/places.ts';
import { formatScript, parseScript } from '../../src/learn/playground/script.ts';
import { decompressStory } from '../../src/learn/playground/share.ts';
import { replaySharedRun } from '../../src/learn/playground/shared-run.ts';
import { listDecisions } from '../support/decisions-of-run.ts';
import { quickSample } from '../support/extent.ts';
import { openFragment } from '../support/playground-state.ts';
import { editText } from '../support/sources.ts';
import { releasesWith, storedData } from '../support/stored-data.ts';

const LAST_WITHOUT_BIDS = '1.8';
/** The index of a run of that release which goes differently with bids. */
const CHANGED_BY_BIDS = 1;
const REMEDY =
  'a shared URL depends on the messages and timers of part I, and npm run rewrite cannot update ' +
  'it. Undo the change';

const fileOf = (release: string) => storedData(release, 'shared-runs.ndjson');
const open = (story: string) => replaySharedRun(parseScript(story));

function readRuns(release: string) {
  const lines = readFileSync(fileOf(release), 'utf8').trim().split('\n');
  return Promise.all(
    lines.map(async (line) => {
      const { fragment, decisions } = JSON.parse(line);
      return { story: await decompressStory(fragment.replace('story=', '')), decisions };
    }),
  );
}

const readChangedRun = async () =>
  (await readRuns(LAST_WITHOUT_BIDS))[CHANGED_BY_BIDS] ?? assert.fail();

for (const release of releasesWith('shared-runs.ndjson')) {
  test(`the shared runs of ${release} fit, and choose the same links`, async () => {
    for (const [index, { story, decisions }] of quickSample(
      (await readRuns(release)).entries(),
      7,
    )) {
      const { session, notice } = await open(story);
      const message = `run ${index} has changed${notice && ` (${notice})`}: ${REMEDY}`;
      assert.deepEqual(listDecisions(session), decisions, message);
      assert.doesNotMatch(notice, release === LAST_WITHOUT_BIDS ? /Step \d/ : /./, message);
    }
  });
}

test('each kind of URL of 2.0 opens where its author was, and can be undone to its start', async () => {
  const lines = readFileSync(storedData('2.0', 'playground-urls.ndjson'), 'utf8')
    .trim()
    .split('\n');
  const subjects: unknown[] = [];
  for (const { fragment, inFlight } of lines.map((line) => JSON.parse(line))) {
    const playground = await openFragment(fragment);
    const { session, goal, story, lesson, hintsShown, isExpert, notice } = playground;
    assert.deepEqual(
      [session.stage?.inFlight.map(({ name }) => name).sort(), notice],
      [inFlight, ''],
    );
    subjects.push([goal?.name ?? story?.name ?? lesson?.title, hintsShown, isExpert]);
    while (playground.history.canUndo) playground.undo();
    assert.deepEqual(
      session.stage?.servers.map(({ promisedId }) => promisedId),
      [null, null, null],
    );
  }
  assert.deepEqual(subjects, [
    ['refused', 1, false],
    [undefined, 0, false],
    ['refused', 1, true],
    ['02-duel', 0, true],
    [undefined, 0, true],
    ['I broke Paxos in 4 moves', 0, false],
  ]);
});

test('a run without bids says so, and survives undo, sharing and the lesson view', async () => {
  const { story, decisions } = await readChangedRun();
  const { session, notice } = await open(story);
  assert.match(notice, /without bids/, `the run has changed (${notice}): ${REMEDY}`);
  const lastMove = session.script.at(-1)?.text ?? '';
  session.undo();
  session.execute(lastMove); // replays all earlier moves
  assert.deepEqual(listDecisions(session), decisions);
  assert.equal(formatScript(session.executedItems()), story);
  const lesson = await openFragment(`lie=${await compressText(story)}`);
  assert.deepEqual(listDecisions(lesson.session), decisions);
  assert.deepEqual(listDecisions(openFreePlay(lesson).session), decisions);
});

for (const [feature, edit] of Object.entries({
  'a broken rule': 'break forgotten-promise',
  'a move that never fitted': 'drop A->B nack',
})) {
  test(`a run with ${feature} is played without bids too`, async () => {
    const { story, decisions } = await readChangedRun();
    const { session } = await open(editText('the run', story, ['start A B C', `${edit}\n\n$&`]));
    assert.deepEqual(listDecisions(session), decisions, `the run has changed: ${REMEDY}`);
  });
}

test('a shared run names its first move that fits no servers', async () => {
  const start = 'cluster A B C\nstart A B\nsubmit C x\n';
  assert.equal((await open(start)).notice, '', 'a value for a server that is down fits');
  const { notice } = await open(`${start}deliver A->B nack\ndrop A->B nack`);
  assert.match(notice, /^Step 4, "deliver A->B nack", matches no message/);
  await assert.rejects(open(`${start}start D`), /Step 4 fails: /);
  await assert.rejects(open(`${start}drop A->B nack\nstart D`), /Step 4, .* Step 5 fails: /);
});
