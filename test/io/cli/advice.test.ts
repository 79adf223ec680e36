/** Errors and advice fit a terminal, and their commands can still be copied. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wrapAdvice } from '../../../src/io/cli/advice.ts';
import { wrapProse } from '../../../src/io/cli/print-prose.ts';
import { NEEDS_TERMINAL, startInTerminal } from '../../support/pseudo-terminal.ts';

test('wrapAdvice breaks a paragraph between words, and indents its later rows', () => {
  assert.deepEqual(wrapAdvice('npm kept --master for itself, so it is missing', 20), [
    'npm kept --master',
    '  for itself, so it',
    '  is missing',
  ]);
});

test('advice and prose keep an indented command, or one in backticks, on one row', () => {
  const command = 'chmod 600 "my keys/paxos.key"';
  for (const layOut of [wrapAdvice, (line: string) => wrapProse([line], 20)]) {
    assert.deepEqual(layOut(`    ${command}`, 20), [`    ${command}`]);
    const rows = layOut(`make it private with \`${command}\` first`, 20).map((row) => row.trim());
    assert.deepEqual(rows, ['make it private with', `\`${command}\``, 'first']);
  }
});

test('a fatal error fits the terminal, except for its command', NEEDS_TERMINAL, async (t) => {
  const program = startInTerminal(t, 'src/programs/exercises/exercises.ts', ['18', '--answers']);
  await program.waitForOutput(/ended with 1/);
  assert.match(program.stdout, /^ {4}npm run exercises -- \S+\.adoc --answers\r$/m);
});
