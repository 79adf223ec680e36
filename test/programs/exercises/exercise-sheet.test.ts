/** Tests `npm run exercises`, which extracts the book's exercises as a plain-text sheet. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { listFiles } from '../../../src/io/cli/list-files.ts';
import { parseChapter } from '../../../src/programs/exercises/chapter.ts';
import { asciiDocToText, stripInlineMarkup } from '../../../src/programs/exercises/plain-text.ts';
import { run, temporaryDirectory } from '../../support/processes.ts';
import { PROJECT } from '../../support/project.ts';

const PROGRAM = 'src/programs/exercises/exercises.ts';
const CHAPTERS = [
  'README.adoc',
  ...['src', '.github'].flatMap((directory) =>
    listFiles(join(PROJECT, directory), '.adoc', { recursive: true }).map((name) =>
      join(directory, name),
    ),
  ),
].map((path) => join(PROJECT, path));
const readText = (path: string) => readFileSync(path, 'utf8');
const EXERCISES = CHAPTERS.flatMap((path) => parseChapter(readText(path), path).exercises);

const toPlainLine = (lines: readonly string[]) =>
  collapseWhitespace(asciiDocToText(lines, 1_000).join(' '));
const collapseWhitespace = (text: string) => text.replaceAll(/\s+/g, ' ').trim();

/** A chapter with two exercises, one of each form. */
const CHAPTER = `= A chapter
== One section
*Not an exercise.*

.Question: Why *two* \`clocks\`?
[%collapsible#q-clocks]
====
The first answer has a listing:

[source,ts]
----
const answer = 42;
----
====

== Another section

What stands here is no part of it.

*Exercise: Twice* _(5 minutes, easy)_ Say \`+npm run x+\` in <<here,this place>>.
What happens?

----
a listing of the question
----

.Answer
[%collapsible]
====
The second answer.
====
`;

function writeChapter(t: TestContext, text: string): string {
  const file = join(temporaryDirectory(t), 'chapter.adoc');
  writeFileSync(file, text);
  return file;
}

suite('The exercises of a chapter', () => {
  test('are all found, with their questions and answers', () => {
    const { title, exercises } = parseChapter(CHAPTER, 'x');
    assert.equal(title, 'A chapter');
    assert.deepEqual(
      exercises.map(({ section }) => section),
      ['One section', 'Another section'],
    );
    const [first, second] = exercises;
    assert.deepEqual(first?.question, ['Question: Why *two* `clocks`?']);
    assert.ok(second?.question.includes('a listing of the question'));
    assert.deepEqual(second?.answer, ['The second answer.']);
  });

  test('are rejected with a line number if a question or an answer is malformed', () => {
    const oneExercise = '= X\n\n*Exercise:* One?\n\n.Answer\n[%collapsible]\n====\nYes.\n====\n\n';
    assert.equal(parseChapter(oneExercise, 'x').exercises.length, 1);
    const extraAnswer = `${oneExercise}.Answer\n[%collapsible]\n====\nNo.\n====\n`;
    assert.throws(() => parseChapter(extraAnswer, 'x'), /x:12: this answer has no question/);
    const unclosed = '.Question: Why?\n[%collapsible]\n====\nBecause.\n';
    assert.throws(() => parseChapter(unclosed, 'x'), /x:3: this block has no end/);
    assert.throws(() => parseChapter(`${unclosed}\n----\n`, 'x'), /x:3: this block has no end/);
    const unfenced = '.Question: Why?\n[%collapsible]\nBecause.\n';
    assert.throws(() => parseChapter(unfenced, 'x'), /x:2: expected an answer between/);
  });

  test('match the collapsible answer blocks in number, across the whole book', () => {
    const answerCounts = CHAPTERS.map(
      (path) => readText(path).match(/^\[%collapsible/gm)?.length ?? 0,
    );
    assert.equal(
      EXERCISES.length,
      answerCounts.reduce((sum, count) => sum + count, 0),
    );
  });
});

suite('AsciiDoc converted to plain text', () => {
  test('has no markup, and quotes code that consists of several words', () => {
    const marked = 'A *bold* _word_, `code`, `+#49+`, `I LEAD`, <<x,a link>>, P1^a^, 2 * 3 * 4';
    assert.equal(
      stripInlineMarkup(marked),
      'A bold word, code, #49, "I LEAD", a link, P1a, 2 * 3 * 4',
    );
    assert.equal(stripInlineMarkup('link:src/README.adoc#x[there], `say "x"`'), `there, 'say "x"'`);
    assert.equal(stripInlineMarkup('https://x.org["A page"]'), '"A page" (https://x.org)');
    assert.equal(stripInlineMarkup('`snake_case` and `a_b`'), 'snake_case and a_b');
  });

  test('is wrapped, except for listings', () => {
    const listing = `const long = ${'x'.repeat(50)};`;
    const lines = ['one two', 'three', '', '[source,ts]', '----', listing, '----', '* four', '* 5'];
    assert.deepEqual(asciiDocToText(lines, 8), [
      'one two',
      'three',
      '',
      `    ${listing}`,
      '',
      '- four',
      '',
      '- 5',
    ]);
  });
});

suite('npm run exercises', { concurrency: true }, () => {
  test('prints every exercise of every chapter, and no answer', async () => {
    const { code, stdout, stderr } = await run(PROGRAM);
    assert.deepEqual([code, stderr], [0, '']);
    const numbers = [...stdout.matchAll(/^([0-9]+)\.\s/gm)].map(([, number]) => Number(number));
    assert.deepEqual(
      numbers,
      EXERCISES.map((_, index) => index + 1),
    );
    const sheet = collapseWhitespace(stdout);
    for (const { question, answer } of EXERCISES) {
      const questionText = toPlainLine(question).replace(/^(?:Question|Exercise): /, '');
      assert.ok(sheet.includes(questionText), questionText);
      for (const line of toPlainLine(answer).split(/(?<=[.:?;]) /)) {
        assert.ok(line.length < 12 || !sheet.includes(line), line);
      }
    }
    for (const line of stdout.split('\n')) assert.ok(line.length <= 78 || line.startsWith('    '));
  });

  test('prints the answers with --answers', async () => {
    const { code, stdout } = await run(PROGRAM, '--answers');
    assert.equal(code, 0);
    const sheet = collapseWhitespace(stdout);
    for (const { answer } of EXERCISES) assert.ok(sheet.includes(toPlainLine(answer)));
  });

  test('prints one chapter in readable form', async (t) => {
    const { stdout } = await run(PROGRAM, writeChapter(t, CHAPTER));
    assert.match(
      stdout,
      /^A chapter\n=========\n\nOne section\n-----------\n\n1\. +Why two clocks\?\n/,
    );
    assert.match(
      stdout,
      /^2\. +Twice \(5 minutes, easy\) Say "npm run x" in this place\. What happens\?$/m,
    );
    assert.match(stdout, /^ +a listing of the question$/m);
    assert.doesNotMatch(stdout, /answer|42|no part/i);
    const { stdout: withAnswers } = await run(PROGRAM, '--answers', writeChapter(t, CHAPTER));
    assert.match(withAnswers, /^ +const answer = 42;$/m);
    assert.match(withAnswers, /^ {4}Answer: The second answer\.$/m);
  });

  test('suggests the path of a chapter that is given by its number', async () => {
    const { code, stderr } = await run(PROGRAM, '18', '--answers');
    assert.equal(code, 1);
    assert.match(
      stderr,
      /expected the path of a chapter.*; try:\n {4}.*break-it\.adoc"? --answers\n$/,
    );
  });

  test('rejects an empty or missing chapter or an unknown flag, and supports --help', async (t) => {
    const empty = await run(PROGRAM, writeChapter(t, '= A chapter\n\nNothing is asked.\n'));
    assert.deepEqual([empty.code, empty.stdout], [1, '']);
    assert.match(empty.stderr, /^error: there is no exercise in .+chapter\.adoc\n$/);
    const missing = await run(PROGRAM, 'nowhere.adoc');
    assert.equal(missing.code, 1);
    assert.match(missing.stderr, /^error: nowhere\.adoc cannot be read: no such file/);
    assert.equal((await run(PROGRAM, '--solutions')).code, 2);
    assert.match((await run(PROGRAM, '--help')).stdout, /Examples:\n +npm run --silent exercises/);
  });
});

test('asciiDocToText keeps a long command on one row', () => {
  const command = 'npm run simulate -- --seed 3 --seconds 3 --servers 3';
  assert.deepEqual(asciiDocToText([`Run \`${command}\`.`], 50), ['Run', `"${command}".`]);
});
