/** Tests `npm run invent` end to end, as a reader edits the file from a plain vote to Paxos. */
import assert from 'node:assert/strict';
import { readFileSync, unlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { TEMPLATE } from '../../../src/programs/invent/template.ts';
import { paxosWith } from '../../support/learner-protocols.ts';
import { editedTemplate, PAXOS } from '../../support/own-protocol.ts';
import { Program, run, temporaryDirectory } from '../../support/processes.ts';

const INVENT = 'src/programs/invent/invent.ts';

function waitForOutput(program: Program, text: string): Promise<void> {
  return new Promise((resolve) => {
    const check = () => program.stdout.includes(text) && resolve();
    program.onText(check);
    check();
  });
}

test('npm run invent creates its file once, and checks it on every save', async (t) => {
  const file = join(temporaryDirectory(t), 'my-paxos.ts');
  const program = new Program(INVENT, [file]);
  await waitForOutput(program, '✓ "pear" is CHOSEN: A accepted it');
  assert.equal(readFileSync(file, 'utf8'), TEMPLATE);
  writeFileSync(file, editedTemplate({ 'return own;': 'for (;;);' }));
  await waitForOutput(program, 'propose does not terminate');
  unlinkSync(file);
  await waitForOutput(program, '\nmy-paxos.ts was deleted: waiting for it to be created again\n');
  writeFileSync(file, PAXOS);
  await waitForOutput(program, 'This is Paxos');
  program.signal('SIGINT');
  const { code, stdout, stderr } = await program.end();
  assert.deepEqual([code, stderr], [0, '']);
  assert.match(stdout, /✗ two rounds: "plum" is chosen, and then "pear"\n\n 1\. A · {3}prepare/);
  assert.match(stdout, /✓ four rounds: 31,400 states, and nothing goes wrong/);
  assert.match(stdout, /✓ two rounds with every message order, loss and crash: 59,572 states/);

  const secondRun = await run(INVENT, '--once', file);
  assert.match(secondRun.stdout, /my-paxos\.ts already exists/);
  assert.equal(secondRun.code, 0);
  assert.equal(readFileSync(file, 'utf8'), PAXOS);
});

test('npm run invent prints a separator and checks again when an import changes', async (t) => {
  const directory = temporaryDirectory(t);
  const file = join(directory, 'mine.ts');
  const sizes = join(directory, 'sizes.ts');
  writeFileSync(file, paxosWith({ top: 'import { size } from "./a.ts";', quorum: 'return size;' }));
  writeFileSync(join(directory, 'a.ts'), 'export { size } from "./sizes.ts";');
  const program = new Program(INVENT, [file]);
  await waitForOutput(program, 'Cannot find module');
  writeFileSync(sizes, 'export const size = 1;');
  await waitForOutput(program, '✗ two rounds');
  writeFileSync(sizes, 'export const size = ;');
  await waitForOutput(program, 'mine.ts: sizes.ts:1: Unexpected');
  writeFileSync(sizes, 'export const size = 3;');
  await waitForOutput(program, '✗ a server is down');
  program.signal('SIGINT');
  const { code, stdout } = await program.end();
  assert.equal(code, 0);
  assert.match(stdout, /\n\n── check \d+: sizes\.ts has changed ─+\n✗ two rounds/);
});

for (const type of ['module', 'commonjs']) {
  test(`npm run invent reports hidden state in an import (package type: ${type})`, async (t) => {
    const directory = temporaryDirectory(t);
    const file = join(directory, 'mine.ts');
    const helper = 'let first; export const isFirst = (value) => value === (first ??= value);';
    const text = paxosWith({
      top: 'import { isFirst } from "./helper.ts";',
      accept: 'return isFirst(value) ? { ...memory, accepted: { id, value } } : null;',
    });
    writeFileSync(join(directory, 'package.json'), JSON.stringify({ type }));
    writeFileSync(join(directory, 'helper.ts'), helper);
    writeFileSync(file, text);
    const { code, stdout } = await run(INVENT, '--once', file);
    assert.match(stdout, /^mine\.ts:3: accept keeps hidden state/m);
    assert.equal(code, 1);
  });
}
