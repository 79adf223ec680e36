/** Tests stories with other white space than the one that the programs write. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseScript } from '../../../src/learn/playground/script.ts';
import { StorySession } from '../../../src/learn/playground/story-session.ts';
import { executeTextbookStory, isTextbookStory } from '../../../src/learn/textbook/story.ts';
import { GRAMMAR } from '../../../src/simulator/stories/grammar.ts';
import { executeStory } from '../../../src/simulator/stories/story.ts';
import { VERBS } from '../../../src/simulator/stories/tidy.ts';
import { formatVerdict } from '../../../src/simulator/stories/verdict.ts';

const STORY = '# Hello.\ncluster A B\n\nstart A B\n\nrequest A c1 x\n\ndeliver A->B prepare';
const SPACES = ['  ', '\t', '\u00a0'];

test('a recorded story that is indented as a whole still matches', () => {
  const { text } = executeStory(STORY);
  for (const space of SPACES) {
    const indented = text.replaceAll(/^/gm, space);
    const result = executeStory(indented);
    assert.deepEqual([result.text, formatVerdict(result)], [text, []]);
    assert.deepEqual(parseScript(indented), parseScript(text));
  }
});

test('any white space separates the words of a command, but a value keeps its own', () => {
  for (const space of SPACES) {
    const session = StorySession.fromStory(`cluster${space}A`);
    session.next();
    session.execute(`start${space}A`);
    session.execute(`request${space}A${space}c1  a\u00a0 b`);
    assert.match(session.execute('show').lines[0]?.text ?? '', /" a\u00a0 b"$/);

    const textbook = '# Hello.\ntextbook A B\nlead A with B\nsubmit A x with B';
    const spaced = textbook.replaceAll(/^|(?<!#) /gm, space);
    assert.ok(isTextbookStory(spaced));
    assert.deepEqual(executeTextbookStory(spaced).outputs, executeTextbookStory(textbook).outputs);
  }
});

test('a command within recorded output is refused, with its line and the cause', () => {
  const { text } = executeStory(STORY);
  const message = new RegExp(
    `^line ${text.split('\n').length}: .*"[cC]rash".*an empty line before`,
  );
  for (const read of [executeStory, parseScript]) {
    for (const command of ['crash A', 'Crash A', `${'\t'.repeat(9)}crash A`]) {
      assert.throws(() => read(`${text}${command}`), { message });
    }
  }
});

test('a recorded wrong answer that no longer occurs is a difference', () => {
  const story = `${executeStory(STORY).text}✗ violates 9. No answer is a lie: it was\n`;
  assert.match(formatVerdict(executeStory(story)).join('\n'), /differs/);
});

test('VERBS has the first word of every command', () => {
  const verbs = GRAMMAR.map(({ usage }) => usage.split(' ')[0] ?? '');
  assert.deepEqual(
    verbs.filter((verb) => !VERBS.includes(verb)),
    [],
  );
});

test('the error for a command in capitals names the word to correct', () => {
  for (const [command, word] of [
    ['START A B C', 'start'],
    ['Submit A HELLO', 'submit'],
    ['deliver ALL', 'all'],
    ['deliver AB->C Prepare', 'prepare'],
    ['lose DISK A', 'disk'],
    ['change A c1 REMOVE B', 'remove'],
  ]) {
    const hint = new RegExp(`only servers are written in capitals, so write "${word}"$`);
    assert.throws(() => executeStory(`cluster A B C\n${command}`), hint);
  }
  assert.throws(() => executeTextbookStory('textbook A B C\nLEAD A alone'), /so write "lead"$/);
});

test('parseScript refuses an overlong story before it parses the lines', () => {
  const commandInOutput = 'show\n----\nshow\n\n';
  assert.throws(() => parseScript(commandInOutput + 'show\n'.repeat(200_000)), /too long/);
});
