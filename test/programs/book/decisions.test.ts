/** `runStories` on the unchanged checkout. `decisions.long.ts` covers all stories, and edits. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, suite, test } from 'node:test';
import { readBreakData } from '../../../src/programs/book/pane-data.ts';
import { ProjectFiles } from '../../../src/programs/book/project-files.ts';
import type { StoryRun } from '../../../src/programs/book/stories/results.ts';
import { runStories } from '../../../src/programs/book/stories/run-stories.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { PROJECT } from '../../support/project.ts';
import { describeFrame, outputLine, runsOf } from './decisions-support.ts';

const DUEL = 'test/stories/02-duel.txt';
const MASTER = 'test/stories/08-reserved-number.txt';

suite('runStories', () => {
  let duel: StoryRun;
  let master: StoryRun;
  before(async () => {
    [duel, master] = (await runsOf([DUEL, MASTER])) as [StoryRun, StoryRun];
  });

  test('returns each line that the story prints, with its kind', () => {
    const { text } = executeStory(readFileSync(join(PROJECT, DUEL), 'utf8'));
    assert.equal(duel.lines.map(({ text }) => `${text}\n`).join(''), text);
    const index = duel.lines.findIndex(({ kind }) => kind === 'output');
    assert.deepEqual(
      duel.lines.slice(index - 2, index).map(({ kind }) => kind),
      ['command', 'separator'],
    );
  });

  test("gives a refusal a stack trace from the acceptor's check through each mixin", () => {
    const { frames } = outputLine(duel, 'refuse');
    assert.match(describeFrame(frames[0]), /^Acceptor\.receiveAccept: if \(/);
    assert.equal(frames[0]?.file, 'src/composable-paxos.ts');
    assert.match(describeFrame(frames.at(-1)), /super\.receive\(/);
  });

  test('attributes a skipped phase 1 to the `if` in Leadership, not to a helper', () => {
    const leads = master.lines.filter(({ topic }) => topic === 'lead');
    const causes = leads.map(({ frames }) => describeFrame(frames[0]));
    assert.match(causes.join('\n'), /^Leadership\.\S+ if \(/m);
  });

  test("attaches no stack frames to a story's crash, comment or command lines", () => {
    assert.deepEqual(outputLine(master, 'crash').frames, []);
    assert.ok(duel.lines.every(({ kind, frames }) => kind === 'output' || frames.length === 0));
  });

  test('returns an error that names a missing story', async () => {
    const results = await runStories(['test/stories/missing.txt']);
    assert.ok('error' in results);
    assert.match(results.error, /^The story test\/stories\/missing\.txt cannot be read: /);
  });
});

test('a broken run drops the comments, explains the commands, and finds its harm', async () => {
  const title = 'Break it: in `receiveAccepted`, change `>= this.quorum` to `>= 1`';
  const broken = { id: '', file: 'src/composable-paxos.ts', story: DUEL, title };
  const { run } = await readBreakData(new ProjectFiles(PROJECT), broken);
  assert.ok('lines' in run);
  assert.equal(run.lines.find(({ isHarm }) => isHarm)?.topic, 'chosen');
  const comments = run.lines
    .filter(({ kind }) => kind === 'comment')
    .map(({ text }) => text.trim());
  assert.ok(comments.some((text) => text.startsWith('(show: ')));
  assert.deepEqual(
    comments.filter((text) => text.startsWith('#')),
    [],
  );
});
