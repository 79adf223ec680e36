/** Tests that a command which the client suggests has the value that the user typed. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { describeError } from '../../../src/io/cli/failure.ts';
import { readClientOptions } from '../../../src/programs/client/options.ts';
import { printable } from '../../../src/trace/printable.ts';
import { NEEDS_SH } from '../../support/platform.ts';
import { Program } from '../../support/processes.ts';

/** Returns the arguments of the suggested command as they are printed, if there is one. */
function suggestionFor(args: readonly string[]): string | undefined {
  try {
    readClientOptions(args, 'lines');
  } catch (error) {
    return /(?:try|first): .*? (A .*)/.exec(printable(describeError(error)))?.[1];
  }
  return assert.fail(`${args} is valid`);
}

test('a suggested command, pasted into a shell, sends exactly the value', NEEDS_SH, () => {
  const words = [...'$`"\'\\!*~#€\t\n\x1b\u200d', '\\\\', 'for', '-5', 'x'.repeat(300)];
  const cases = words.flatMap((word) => [
    { value: `one ${word} two`, args: ['A', 'one', word, 'two'] },
    { value: `one${word}`, args: ['A', `one${word}`, '--wiat'] },
    { value: `one${word}`, args: [`one${word}`] },
    { value: `${word} two`, args: [word, 'two'] },
  ]);
  const offered = cases.flatMap(({ value, args }) => {
    const suggestion = suggestionFor(args);
    return suggestion === undefined ? [] : [{ value, suggestion }];
  });
  assert.ok(offered.length > cases.length / 2, `${offered.length}`);
  const input = offered.map(({ suggestion }) => `printf '%s\\t' ${suggestion}; echo\n`).join('');
  const lines = execFileSync('sh', { input, encoding: 'utf8' }).split('\n');
  for (const [index, { value, suggestion }] of offered.entries()) {
    const { task } = readClientOptions(lines[index]?.split('\t').slice(0, -1) ?? [], 'lines');
    assert.equal('value' in task && task.value, value, suggestion);
  }
});

test('the client suggests nothing if the shell has removed quotes inside a command', () => {
  assert.equal(suggestionFor(['A', 'set', 'my key', '1']), undefined);
  assert.equal(suggestionFor(['set', 'my key']), undefined);
});

test('the client corrects a flag even if the value is too long to show', () => {
  const args = ['A', 'x'.repeat(300), '--wiat'];
  assert.throws(() => readClientOptions(args, 'lines'), /'--wiat'; use --wait$/);
});

test('the client corrects a flag with other dashes, instead of taking it for the value', () => {
  for (const word of [
    '—read',
    '–read',
    '––read',
    '−-read',
    '－－read',
    '—Read',
    '\u200b—read',
    ' --read',
    '—read\r',
  ])
    assert.equal(suggestionFor(['A', word]), 'A --read', word);
  assert.equal(suggestionFor(['A', '—read\u00a0—local']), 'A --read --local');
  assert.equal(suggestionFor(['A', '--read', '—local']), 'A --read --local');
  assert.equal(suggestionFor(['A', '—on‑change=k']), 'A --on-change k');
});

test('client.ts sends nothing for a mistyped flag that is its only other argument', async () => {
  const preload =
    "import { Socket } from 'node:dgram'; Socket.prototype.send = () => process.exit(9)";
  const node = [process.execPath, `--import=data:text/javascript,${encodeURIComponent(preload)}`];
  for (const word of ['—read', '\u200b—read']) {
    const { code, stderr } = await new Program('client.ts', ['A', word], { node }).end();
    assert.equal(code, 2);
    assert.match(stderr, /^error: unknown option '(?:\\u200b)?—read'; try: .* A --read$/m);
  }
});

test('the client sends any other value, with a note if it may be meant as a flag', (t) => {
  const printed = t.mock.method(console, 'error', () => {}).mock;
  const assertSent = (...args: string[]) => {
    const { task } = readClientOptions(['A', ...args], 'lines');
    assert.deepEqual(task, { kind: 'set', value: args.at(-1) });
  };
  for (const value of ['read', '-5', '— a quotation', '—hello', '—wait for me']) assertSent(value);
  assertSent('--', '--ready');
  readClientOptions(['A', '--hold', 'job', '--', '--read', '—read'], 'lines');
  assert.equal(printed.callCount(), 0);
  for (const args of [['--', '--read'], ['--', '—read'], ['—raed '], ['—read.']]) {
    const value = args.at(-1);
    assertSent(...args);
    assert.ok(`${printed.calls.at(-1)?.arguments}`.startsWith(`note: "${value}" is sent as the`));
  }
});
