/** Tests that every line reader rejects a line above its limit, without echoing the line. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { text as textOf } from 'node:stream/consumers';
import { test } from 'node:test';
import { checkLineLength, createLineReader } from '../../src/io/cli/line-input.ts';
import { readStreamLines } from '../../src/io/cli/text-file.ts';
import { parseClusterText } from '../../src/io/cluster-file.ts';
import { parseStateFile } from '../../src/io/disk/json-state-file.ts';
import { readTraces } from '../../src/io/trace-files/read-traces.ts';
import { readHistory } from '../../src/programs/check/read-history.ts';
import { promptForValues } from '../../src/programs/client/prompt.ts';
import { ClusterPrompt } from '../../src/programs/cluster/prompt.ts';
import { promptForCommands } from '../../src/programs/story/prompt.ts';
import { executeStory } from '../../src/simulator/stories/story.ts';
import { Journal } from '../../src/store/journal/journal.ts';
import { JournalLineEncoder } from '../../src/store/journal/journal-lines.ts';
import { longTest } from '../support/extent.ts';
import { NEEDS_SPECIAL_FILES } from '../support/platform.ts';
import { Program, run, temporaryDirectory } from '../support/processes.ts';

const LONG_LINE = 'x'.repeat(2_000_000);

async function collectLines(lines: AsyncIterable<string>): Promise<string[]> {
  const all: string[] = [];
  for await (const line of lines) all.push(line);
  return all;
}

/** Runs a prompt on this input, and returns what it has printed. */
async function runPrompt(
  typed: string,
  prompt: (input: Readable, output: PassThrough) => Promise<void>,
): Promise<string> {
  const output = new PassThrough();
  const printed = textOf(output);
  await prompt(Readable.from([typed]), output);
  output.end();
  return printed;
}

test('readStreamLines stops reading an endless line at the limit', async () => {
  let chunks = 0;
  async function* endless(): AsyncGenerator<Uint8Array> {
    yield Buffer.from('first\n');
    for (; chunks < 1_000; chunks += 1) yield Buffer.from('xxxx');
  }
  await assert.rejects(
    collectLines(readStreamLines(endless(), 10)),
    /^Error: line 2 .* limit of 10 bytes/,
  );
  assert.equal(chunks, 2);
});

test('readStreamLines limits a line by its UTF-8 size, even if the input is UTF-16', async () => {
  for (const encoding of ['utf8', 'utf16le'] as const) {
    const read = (text: string) =>
      collectLines(readStreamLines(Readable.from([Buffer.from(`\ufeff${text}`, encoding)]), 6));
    assert.deepEqual(await read('€€\r\nsix666'), ['€€', 'six666']);
    await assert.rejects(read('€€x\n'), /line 1 is longer/);
  }
});

test('createLineReader truncates a long line and reads on, however input is chunked', async () => {
  const bytes = Buffer.from(`€€\r\nseven77\n${'€'.repeat(99)}\nlast`);
  for (const chunks of [[bytes], [...bytes].map((byte) => Buffer.of(byte))]) {
    const lines = await collectLines(createLineReader({ input: Readable.from(chunks) }, 6));
    const accepted = lines.map((line) => (checkLineLength(line, 6) === null ? line : null));
    assert.deepEqual(accepted, ['€€', null, null, 'last']);
    assert.ok(lines.every((line) => line.length < 50));
  }
});

test('createLineReader erases a long paste on Ctrl-U, and leaves raw mode at the end', async () => {
  const modes: boolean[] = [];
  const input = Object.assign(Readable.from([`${LONG_LINE}\x15short\r`]), {
    setRawMode: (isRaw: boolean) => modes.push(isRaw),
  });
  const lines = createLineReader({ input, output: new PassThrough().resume(), terminal: true }, 6);
  assert.deepEqual(await collectLines(lines), ['short']);
  assert.deepEqual(modes, [true, false]);
});

test('every interactive prompt rejects an over-long line, and accepts the next line', async () => {
  const accepted: string[] = [];
  const accept = async (line: string) => `${accepted.push(line)}`;
  const outputs = [
    await runPrompt(`${LONG_LINE}\nvalue\n`, (input, output) =>
      promptForValues(input, output, accept),
    ),
    await runPrompt(`set A ${LONG_LINE}\nstatus\n`, (input, output) => {
      const prompt = new ClusterPrompt({ input, output, isTerminal: false, complete: () => [] });
      return prompt.run(async (line) => void accept(line), new AbortController().signal);
    }),
    await runPrompt(`cluster A\nsubmit A ${LONG_LINE}\nshow\n`, promptForCommands),
  ];
  assert.deepEqual(accepted, ['value', 'status']);
  assert.match(outputs[2] ?? '', /A is down/);
  for (const output of outputs) {
    assert.match(output, /the line is longer than the limit of [0-9]+ bytes/);
    assert.doesNotMatch(output, /xxx/);
  }
});

test('a long line in a trace, history or story is reported with its line number', async (t) => {
  const path = join(temporaryDirectory(t), 'long');
  for (const end of ['', '\n']) {
    writeFileSync(path, `\n${LONG_LINE}${end}`);
    const pattern = /long:2 is longer than the limit of 1048576 bytes: expected [ a-zA-Z]+$/;
    assert.throws(() => readTraces([path]), pattern);
    assert.throws(() => readHistory([path]), pattern);
  }
  const { code, stderr } = await run('src/programs/story/story.ts', path);
  assert.equal(code, 1);
  assert.match(stderr, /line 2 is longer than the limit of 1048576 bytes; [ a-z]+\n$/);
});

test('each reader of JSON files refuses deep nesting, but not brackets in a string', (t) => {
  const path = join(temporaryDirectory(t), 'deep');
  const text = `{"x":${'['.repeat(100_000)}${']'.repeat(100_000)}}`;
  writeFileSync(path, `${text}\n`);
  const state = JSON.parse(`{"x":${'['.repeat(600)}${']'.repeat(600)}}`);
  for (const read of [
    () => readTraces([path]),
    () => readHistory([path]),
    () => parseClusterText(text),
    () => parseStateFile(Buffer.from(text)),
    () => new Journal().load(new JournalLineEncoder().encode({ state })),
  ]) {
    assert.throws(read, /is nested deeper than the limit of 500 levels$/);
  }
  const brackets = `"${'['.repeat(600)}`;
  assert.throws(() => parseClusterText(JSON.stringify([brackets])), /must be an object/);
});

test('a story’s error message stays short even if the invalid command is very long', () => {
  for (const command of ['', 'deliver !', 'break ', 'crash A at ']) {
    const story = `cluster A\n${command}${'x'.repeat(9_999)}`;
    assert.throws(() => executeStory(story), /^Error: line 2: .{1,300}$/);
  }
});

test('a story that declares more than 100 servers is rejected', () => {
  assert.throws(() => executeStory(`cluster${' A'.repeat(101)}`), /at most 100 servers, not 101$/);
});

longTest('a program reads a pipe, but not an endless one', NEEDS_SPECIAL_FILES, async () => {
  const pipe = async (source: string, file: string, ...args: string[]) => {
    const node = ['sh', '-c', `${source} | "$@"`, 'sh', process.execPath];
    return (await new Program(file, [...args, '/dev/stdin'], { node }).end()).stderr;
  };
  const tooLong = /it is longer than the limit of [0-9]+ bytes\n$/;
  const lines = 'yes 2>/dev/null';
  assert.match(await pipe(lines, 'client.ts', 'A', 'x', '--cluster'), tooLong);
  assert.match(await pipe(lines, 'src/programs/story/story.ts'), tooLong);
  assert.match(await pipe(lines, 'src/programs/exercises/exercises.ts'), tooLong);
  assert.match(await pipe(lines, 'src/programs/journal/journal.ts'), /line 1 is corrupt/);
  assert.match(
    await pipe(`echo '{"A":1,"A":2}'`, 'client.ts', 'A', 'x', '--cluster'),
    /duplicate key/,
  );
});
