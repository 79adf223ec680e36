/** Tests the rarer cases of the prompts. `prompts.long.ts` runs them in a pseudo-terminal. */
import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Prompt } from '../../../src/io/cli/prompt.ts';
import { WaitIndicator } from '../../../src/programs/client/wait-indicator.ts';
import { ClusterPrompt } from '../../../src/programs/cluster/prompt.ts';
import { readBufferedText } from '../../support/read-stream.ts';
import { CURSOR, renderScreen } from '../../support/screen.ts';

function createStreams(isTTY: boolean) {
  const create = () => Object.assign(new PassThrough(), { isTTY, columns: 20 });
  return { input: create(), output: create(), maxBytes: 100 };
}

test('Prompt returns exit and quit as lines if the input is piped', async () => {
  const streams = createStreams(false);
  const prompt = new Prompt(streams);
  streams.input.end('exit\nquit\n');
  for (const line of ['exit', 'quit', null]) assert.equal(await prompt.readLine('> '), line);
});

test('Prompt erases no output if the terminal widens and rewraps the input', async () => {
  const streams = createStreams(true);
  const { input, output } = streams;
  void new Prompt(streams).readLine('> ');
  const text = 'x'.repeat(30);
  input.write(text);
  await nextTurn();
  readBufferedText(output);
  output.columns = 40;
  output.emit('resize');
  const rewrapped = `output\n> ${text}`;
  assert.equal(renderScreen(rewrapped + readBufferedText(output), 40), rewrapped + CURSOR);
});

test('WaitIndicator keeps the text that is typed at a prompt', async () => {
  const streams = createStreams(true);
  const indicator = new WaitIndicator(streams.output);
  indicator.attachTo(new Prompt(streams));
  streams.input.write('water');
  await nextTurn();
  indicator.show('A', { type: 'propose', value: 'fig' });
  indicator.printLine('a notice');
  const screen = renderScreen(readBufferedText(streams.output), 20);
  assert.equal(screen, `a notice\nwaiting for A … water${CURSOR}`);
});

test('ClusterPrompt lets a command in flight finish after exit', async () => {
  const streams = createStreams(true);
  const prompt = new ClusterPrompt({ ...streams, isTerminal: true, complete: () => [] });
  const finished: string[] = [];
  const execute = async (line: string) => void finished.push(await nextTurn(line));
  streams.input.write('status\rexit\r');
  await prompt.run(execute, new AbortController().signal);
  assert.deepEqual(finished, ['status']);
});
