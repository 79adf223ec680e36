/** Tests `npm run invent` end to end, as a reader edits the file from a plain vote to Paxos. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { TEMPLATE } from '../../src/programs/invent/template.ts';
import { editedTemplate, PAXOS } from '../support/own-protocol.ts';
import { Program, run, temporaryDirectory } from '../support/processes.ts';

const INVENT = 'src/programs/invent/invent.ts';

test('npm run invent creates its file once, and checks it on every save', async (t) => {
  const file = join(temporaryDirectory(t), 'my-paxos.ts');
  const program = new Program(INVENT, [file]);
  const waitForOutput = (text: string) =>
    new Promise<void>((resolve) => {
      const check = () => program.stdout.includes(text) && resolve();
      program.onText(check);
      check();
    });
  await waitForOutput('★ "pear" is CHOSEN: A accepted it');
  assert.equal(readFileSync(file, 'utf8'), TEMPLATE);
  writeFileSync(file, editedTemplate({ 'return own;': 'for (;;);' }));
  await waitForOutput('propose does not terminate');
  rmSync(file);
  await waitForOutput('\nmy-paxos.ts is gone: I wait until it is back\n');
  writeFileSync(file, PAXOS);
  await waitForOutput('This is Paxos');
  program.signal('SIGINT');
  const { code, stdout, stderr } = await program.end();
  assert.deepEqual([code, stderr], [0, '']);
  assert.match(stdout, /✗ two rounds: "plum" is chosen, and then "pear"\n\n 1\. A · {3}prepare/);
  assert.match(stdout, /✓ four rounds: 31,400 states, and nothing goes wrong/);
  assert.match(stdout, /✓ two rounds with every message, loss and crash: 59,572 states/);

  const secondRun = await run(INVENT, '--once', file);
  assert.match(secondRun.stdout, /my-paxos\.ts is there already/);
  assert.equal(secondRun.code, 0);
  assert.equal(readFileSync(file, 'utf8'), PAXOS);
});
