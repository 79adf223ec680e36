/** End-to-end tests of `npm run play` and `npm run story`. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { text as textOf } from 'node:stream/consumers';
import { suite, type TestContext, test } from 'node:test';
import { promptForCommands } from '../../src/programs/story/prompt.ts';
import { runQuiz } from '../../src/programs/story/quiz.ts';
import { executeStory } from '../../src/simulator/stories/story.ts';
import { run, temporaryDirectory } from '../support/processes.ts';

const STORY = 'src/programs/story/story.ts';
const PLAY = 'src/programs/play/play.ts';
const DUEL = 'test/stories/02-duel.txt';

/** Types these lines at the story prompt, and returns its output. */
async function runPrompt(...lines: readonly string[]): Promise<string> {
  const output = new PassThrough();
  const printed = textOf(output);
  await promptForCommands(Readable.from(`${lines.join('\n')}\n`), output);
  output.end();
  return printed;
}

suite('npm run story', { concurrency: true }, () => {
  test('replays a story, and draws its diagram', async (t: TestContext) => {
    const picture = join(temporaryDirectory(t), 'duel.svg');
    const { code, stdout } = await run(STORY, DUEL, '--diagram', picture);
    assert.deepEqual([code, stdout], [0, executeStory(readFileSync(DUEL, 'utf8')).text]);
    assert.match(readFileSync(picture, 'utf8'), /^<svg /);
  });

  test('reads commands at a prompt, with undo, redo and save', async (t: TestContext) => {
    const file = join(temporaryDirectory(t), 'mine.txt');
    const lines = ['cluster A B', 'start A B', 'dance', 'submit A x', 'undo', 'redo', 'help'];
    const more = [`save ${file}/below`, 'save', 'save takes 5 at A', 'undo'];
    const printed = await runPrompt(...lines, `save ${file}`, `save ${file}`, 'redo', ...more);
    assert.match(printed, /"dance" is not a story command/);
    assert.match(printed, /A ←cl propose[\s\S]*undone: submit A x[\s\S]*A ←cl propose/);
    assert.ok(printed.includes(`the story is in ${file}`));
    assert.ok(printed.includes(`${file} exists: choose another name`));
    assert.ok(printed.includes(`the story cannot be written to ${file}/below: `));
    assert.match(printed, /the file name is missing: "save FILE"/);
    assert.match(printed, /there is nothing to redo/);
    const saved = readFileSync(file, 'utf8');
    assert.match(saved, /^submit A x$/m);
    assert.equal(executeStory(saved).text, saved);
  });
});

suite('a lesson in a terminal', () => {
  const orphan = readFileSync('test/stories/lessons/04-orphan.txt', 'utf8');
  const runLesson = async (typed: string) => {
    const output = new PassThrough();
    const printed = textOf(output);
    await runQuiz(orphan, Readable.from(typed === '' ? [] : [typed]), output);
    output.end();
    return printed;
  };

  test('asks a question, plays the step, and says if the answer was right', async () => {
    const printed = await runLesson('2\n');
    const order = ['What will C propose?', '1 to 3? ', 'bound to "orphan"', 'You were right.'];
    const positions = order.map((text) => printed.indexOf(text));
    assert.ok(
      positions.every((position, index) => position > (positions[index - 1] ?? 0)),
      `${positions}`,
    );
  });

  test('asks again after an invalid answer, and plays to the end if stdin closes', async () => {
    assert.match(await runLesson('7\n1\n'), /Type the number of an answer[\s\S]*Not quite\. Then/);
    assert.match(
      await runLesson(''),
      /1 to 3\? [\s\S]*The answer is: "orphan"[\s\S]*Both values are chosen/,
    );
  });
});

suite('npm run play', { concurrency: true }, () => {
  test('writes the playground as a single HTML file', async (t: TestContext) => {
    const file = join(temporaryDirectory(t), 'playground.html');
    const { code, stdout } = await run(PLAY, '--output', file);
    assert.equal(code, 0);
    assert.match(stdout, /^the playground is in .*playground\.html: [0-9]+ kB$/m);
    assert.match(readFileSync(file, 'utf8'), /^<!doctype html>\n/);
    assert.doesNotMatch(readFileSync(file, 'utf8'), /og:image/);
    const urlFlags = [
      '--picture',
      'https://example.org/a.png?b=1&c="',
      '--book',
      'https://b.org/m',
    ];
    const args = ['--output', file, ...urlFlags];
    const secondRun = await run(PLAY, ...args);
    assert.equal(secondRun.code, 0);
    assert.match(secondRun.stdout, / kB \(replaced the earlier file\)$/m);
    const image = '<meta property="og:image" content="https://example.org/a.png?b=1&amp;c=&quot;">';
    assert.ok(readFileSync(file, 'utf8').includes(image));
    assert.match(readFileSync(file, 'utf8'), /^<body data-book="https:\/\/b.org\/m">$/m);
    assert.equal((await run(PLAY, '--picture', 'a.png')).code, 2);
    const unwritablePath = join(file, 'below');
    const failed = await run(PLAY, '--output', unwritablePath);
    assert.deepEqual([failed.code, existsSync(unwritablePath)], [1, false]);
    assert.match(failed.stderr, /^error: the playground .* cannot be written: /);
  });

  test('refuses to overwrite a file that is not a generated playground', async (t: TestContext) => {
    const file = join(temporaryDirectory(t), 'index.html');
    writeFileSync(file, '<!doctype html>\n<title>My own page</title>\n');
    const { code, stderr } = await run(PLAY, '--output', file);
    assert.equal(code, 1);
    assert.match(stderr, /index\.html exists, and is not the playground of an earlier run/);
    assert.match(readFileSync(file, 'utf8'), /My own page/);
  });
});
