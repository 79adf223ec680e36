/** Errors and advice fit a terminal, and their commands can still be copied. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keepPathsWhole, wrapAdvice } from '../../../src/io/cli/advice.ts';
import { wrapProse } from '../../../src/io/cli/print-prose.ts';
import { wrapHelp } from '../../../src/io/cli/program.ts';
import { NEEDS_TERMINAL, startInTerminal } from '../../support/pseudo-terminal.ts';

test('wrapAdvice breaks a paragraph between words, and indents its later rows', () => {
  assert.deepEqual(wrapAdvice('npm kept --master for itself, so it is missing', 20), [
    'npm kept --master',
    '  for itself, so it',
    '  is missing',
  ]);
});

test('wrapAdvice keeps a command on one row, wherever it stands', () => {
  for (const [before, command] of [
    ['unknown option; try:', 'node --import tsx server.ts A --master'],
    ['unknown command; try:', 'set color "light blue" if none'],
    ['all flags go after --, as in:', 'npm.cmd run server -- A --master'],
    ['flags go after --, see', 'npm run server -- --help'],
    ['name a server first:', 'npx multi-paxos client A hello'],
    ['name a server first:', 'node --import tsx client.ts A hello'],
    ['make it private with:', 'chmod 600 "my keys/paxos.key"'],
    ['clients need', `--cluster "${'my files/'.repeat(5)}cluster.json"`],
    ['server A listens and keeps', '/home/my files/state/A.json'],
    ['pass it to', '`npm run journal -- A.journal`'],
  ]) {
    assert.equal(wrapAdvice(`${before} ${command}`, 20).at(-1), `  ${command}`);
  }
  const line = '    mv state/A.json state/A.json.old';
  assert.deepEqual(wrapAdvice(line, 20), [line]);
});

test('advice, prose and help leave a line whole if a break could split its path or command', () => {
  keepPathsWhole('./homework of week 3/state/');
  for (const line of [
    'the file homework of week 3/state/A.json is damaged',
    'for example node --import tsx client.ts A hello --wait',
    'check with client.ts --members, or repeat this command',
    'To restore it, run: git checkout src/chain.ts',
    'but npm run check does not find this harm',
  ]) {
    for (const rows of [wrapAdvice(line, 20), wrapProse([line], 20), wrapHelp(line, 20)])
      assert.deepEqual(rows, [line]);
  }
  assert.deepEqual(wrapAdvice('it is in state/A.json', 20), ['it is in', '  state/A.json']);
});

test('a fatal error fits the terminal, except for its command', NEEDS_TERMINAL, async (t) => {
  const program = startInTerminal(t, 'src/programs/exercises/exercises.ts', ['18', '--answers']);
  await program.waitForOutput(/ended with 1/);
  assert.match(program.stdout, /^ {2}npm run exercises -- \S+\.adoc --answers\r$/m);
});
