/** Tests that the words of earlier releases hide no change from a recording in today's words. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { upgradeRecording } from '../../../src/simulator/stories/recorded-output.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { PROJECT } from '../../support/project.ts';

/** A story, words that it prints, and other words that a server could print in their place. */
const EDITS = [
  ['73-closed-with-nothing', 'I add #2, which interferes', 'unchanged: I have nothing to add'],
  ['73-closed-with-nothing', 'I have answered no pre-accept', 'I pre-accepted it unchanged'],
  ['73-closed-with-nothing', 'I propose a no-op', 'I propose the command'],
  ['73-closed-with-nothing', 'too many differ from my own list', 'no fast quorum answered in time'],
  ['73-closed-with-nothing', 'until I learn #2', 'until I learn #3'],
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

/** Lines that version 1.14 has cut at 80 columns, and what a server prints today. */
const CUT_LINES = [
  [
    'a list',
    'B →A  writers       #16  the read must wait for #15 #16 #17 #18 #19…',
    'B →A  writers            the read must see #15 #16 #17 #18 #19 #20',
  ],
  [
    'an answer',
    'A →cl answer        #1   found "a-rather-long-value-that-goes-on-an…"',
    'A →cl answer             found "a-rather-long-value-that-goes-on-and-on"',
  ],
  [
    'a value that is now cut earlier',
    'A →BC accept   1.A  #4   please accept "set color a-rather-long-valu……',
    'A →BC accept   1.A  #4   please accept "set color a-rather-long…"\n after #1 #2',
  ],
  [
    'a batch',
    'A ·   execute       #12  I execute a batch of 2: renewed or taken mea…',
    'A ·   execute       #12  I execute a batch of 2:\n "expire job 1": renewed or taken meanwhile',
  ],
  [
    'the line of a buffered message',
    'F · buffered 2.C #1 this prepare came early: I handle i…\n00:00.000 F ←C prepare 2.C #1',
    'F · buffered 2.C #1 this prepare came early: I handle it\n now\n00:00.000 F ←C prepare 2.C #1',
  ],
] as const;

for (const [what, old, current] of CUT_LINES) {
  test(`upgradeRecording accepts a recording that has cut ${what}`, () => {
    const [step = assert.fail()] = executeStory('cluster A').steps;
    const [recorded = [], printed = []] = [old, current].map((text) =>
      `00:00.000 ${text}`.split('\n'),
    );
    assert.deepEqual(upgradeRecording({ ...step, recorded, printed }), printed);
  });
}
