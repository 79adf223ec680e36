/** Errors and advice fit a terminal, and their commands can still be copied. */
import assert from 'node:assert/strict';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { wrapAdvice } from '../../../src/io/cli/advice.ts';
import { locatePath } from '../../../src/io/cli/argument-values.ts';
import { wrapProse } from '../../../src/io/cli/print-prose.ts';
import { temporaryDirectory } from '../../support/processes.ts';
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

test('advice and prose keep a path with spaces on one row, also behind a link', (t) => {
  const directory = temporaryDirectory(t);
  mkdirSync(join(directory, 'the real disk'));
  symlinkSync(join(directory, 'the real disk'), join(directory, 'link'), 'junction');
  for (const [given, shown] of [
    ['a (missing) $& cluster é.json', 'a (missing) $& cluster é.json'],
    ['./our old states', '/home/ann/our old states/A.json'],
    [join(directory, 'link'), '/mnt/the real disk/A.json'],
  ] as const) {
    locatePath(given);
    for (const layOut of [wrapAdvice, (line: string) => wrapProse([line], 10)]) {
      const rows = layOut(`the file ${shown} is missing`, 10).map((row) => row.trim());
      assert.deepEqual(rows.slice(0, 2), ['the file', shown]);
    }
  }
});

test('a fatal error fits the terminal, except for its command', NEEDS_TERMINAL, async (t) => {
  const program = startInTerminal(t, 'src/programs/exercises/exercises.ts', ['18', '--answers']);
  await program.waitForOutput(/ended with 1/);
  assert.match(program.stdout, /^ {4}npm run exercises -- \S+\.adoc --answers\r$/m);
});
