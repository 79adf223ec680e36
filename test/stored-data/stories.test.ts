/** Tests that a story of an earlier release runs and gets its verdict, whatever its words. */
import assert from 'node:assert/strict';
import { copyFileSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { test } from 'node:test';
import { listFiles } from '../../src/io/cli/list-files.ts';
import { parseScript } from '../../src/learn/playground/script.ts';
import { hasChanged } from '../../src/simulator/stories/difference.ts';
import { executeStory } from '../../src/simulator/stories/story.ts';
import { judgeStory } from '../../src/simulator/stories/verdict.ts';
import { encodeStoryFragment, openFragment } from '../support/playground-state.ts';
import { run, temporaryDirectory } from '../support/processes.ts';
import { releasesWith, storedData } from '../support/stored-data.ts';

const STORY = 'src/programs/story/story.ts';
const PATHS = [
  storedData('1.0', 'story.txt'),
  ...releasesWith('stories').flatMap((release) =>
    listFiles(storedData(release, 'stories'), '.txt').map((name) =>
      storedData(release, 'stories', name),
    ),
  ),
];

for (const path of PATHS) {
  test(`${relative(storedData(), path)} ends as recorded, also in the playground`, async () => {
    const story = readFileSync(path, 'utf8');
    const result = executeStory(story);
    const recorded = [...story.matchAll(/^✗ violates (\d+)/gm)].map((match) => Number(match[1]));
    assert.deepEqual(
      result.violations.map(({ invariant }) => invariant),
      recorded,
    );
    assert.equal(judgeStory(result).consequence !== null, recorded.length > 0);
    assert.ok(!result.outputs?.flat().some(({ hasNoTarget }) => hasNoTarget));

    const { session, notice } = await openFragment(await encodeStoryFragment(story));
    assert.deepEqual([session.events.length, notice], [result.events.length, '']);
  });
}

test('story shows how an old recording differs, and how to record it anew', async (t) => {
  const path = join(temporaryDirectory(t), 'my story.txt');
  copyFileSync(storedData('1.4', 'stories', 'laggard.txt'), path);
  const old = readFileSync(path, 'utf8');

  const { code, stderr } = await run(STORY, path);
  assert.equal(code, 0);
  assert.match(stderr, /^recorded: .*\n(?: .*\n)* +now: /m);
  assert.ok(stderr.endsWith(`    npm run story -- "${path}" --record\n`), stderr);
  assert.equal(readFileSync(path, 'utf8'), old);

  assert.equal((await run(STORY, path, '--record')).code, 0);
  const recorded = readFileSync(path, 'utf8');
  assert.deepEqual(parseScript(recorded), parseScript(old));
  assert.ok(!executeStory(recorded).steps.some(hasChanged));
});

test('an old lesson plays, and --record names the question that quotes old words', async (t) => {
  const path = join(temporaryDirectory(t), 'lesson.txt');
  copyFileSync(storedData('1.4', 'stories', 'a-server-that-was-away.txt'), path);
  assert.equal((await run(STORY, path)).code, 0);
  const { stderr } = await run(STORY, path, '--record');
  assert.match(stderr, /line \d+: the step after the question does not print "it is behind/);
});
