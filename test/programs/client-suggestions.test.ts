/** Tests that a command which the client suggests has the value that the user typed. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { readClientOptions } from '../../src/programs/client/options.ts';
import { describeError } from '../../src/shell/runtime/failure.ts';
import { printable } from '../../src/trace/printable.ts';
import { NEEDS_SH } from '../support/platform.ts';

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
