/** Tests that the words of earlier releases hide no change from a recording in today's words. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { upgradeRecording } from '../../../src/learn/simulation/story/recorded-output.ts';
import { executeStory } from '../../../src/learn/simulation/story/story.ts';
import { PROJECT } from '../../support/project.ts';

/** A story, words that it prints, and other words that a server could print in their place. */
const EDITS = [
  ['73-closed-with-nothing', 'I add #2, which interferes', 'unchanged: I have nothing to add'],
  ['73-closed-with-nothing', 'I have answered no pre-accept', 'I pre-accepted it unchanged'],
  ['73-closed-with-nothing', 'I propose a no-op', 'I propose the command'],
  ['73-closed-with-nothing', 'the answers differ', 'no fast quorum answered in time'],
  ['73-closed-with-nothing', 'I must learn #2', 'I must learn #3'],
  ['89-a-read-after-a-change-of-master', ': I LEAD', ': it has accepted nothing here yet'],
] as const;

for (const [name, words, otherWords] of EDITS) {
  test(`upgradeRecording tells "${words}" from "${otherWords}"`, () => {
    const { steps } = executeStory(readFileSync(join(PROJECT, `test/stories/${name}.txt`), 'utf8'));
    const step = steps.find(({ printed }) => printed.some((line) => line.includes(words)));
    assert.ok(step !== undefined);
    const edited = step.printed.map((line) => line.replace(words, otherWords));
    for (const [recorded, printed] of [
      [step.printed, edited],
      [edited, step.printed],
    ] as const) {
      assert.notDeepEqual(upgradeRecording({ ...step, recorded, printed }), printed);
    }
  });
}
