/** Tests that what the programs print fits a terminal of 80 columns and 24 rows. */
import assert from 'node:assert/strict';
import { PassThrough, Readable } from 'node:stream';
import { text as textOf } from 'node:stream/consumers';
import { test } from 'node:test';
import { wrapProse } from '../../src/io/cli/print-prose.ts';
import { wrapAnswer } from '../../src/programs/client/format.ts';
import { promptForCommands } from '../../src/programs/story/prompt.ts';
import { assertFitsTerminal, runAsIfInTerminal } from '../support/terminal-width.ts';
import { id, TraceBuilder, update } from '../support/trace-builder.ts';
import { splitByServer, writeFiles } from '../support/trace-files.ts';

test('wrapProse hangs the further rows from a mark, and keeps an indented command whole', () => {
  const rows = wrapProse(['-- one two', '  - one two', '    npm run demo'], 8);
  assert.deepEqual(rows, ['-- one', '   two', '  - one', '    two', '    npm run demo']);
});

test('wrapAnswer keeps a value whole, however long it is', () => {
  const value = `"${'a word '.repeat(15)}\\" and more"`;
  assert.deepEqual(wrapAnswer(`${value} is the value`, 80), [value, '  is the value']);
});

test('the story prompt wraps its help, its errors and the reports of the checker', async () => {
  const output = Object.assign(new PassThrough(), { isTTY: true, columns: 80 });
  const printed = textOf(output);
  const story = ['cluster A B C', 'break quorum-of-one', 'start A B C', 'submit A x'];
  await promptForCommands(Readable.from(`help\n${story.join('\n')}\ncrash A at no\n`), output);
  output.end();
  assert.match(await printed, /lists the commands.*✗ violates 12.*unknown crash point/s);
  assertFitsTerminal(await printed);
});

test('npm run check wraps its notes and its verdict', async (t) => {
  const [x, y] = [update('x'), update('y'.repeat(30))];
  const { events } = new TraceBuilder()
    .startAll()
    .request('A', x)
    .round(id(2, 'A'), x)
    .request('B', y)
    .recordUpdate('B', 'chosen', y, -1);
  const paths = writeFiles(t, ...splitByServer(events));
  const { stdout } = await runAsIfInTerminal('src/programs/check/check.ts', ...paths);
  assert.match(stdout, /^invariant 14 is violated/m);
  assertFitsTerminal(stdout, (line) => paths.some((path) => line.includes(path)));
});

test('npm run explore keeps a suggested command whole, and escapes no newline', async () => {
  const explore = (...args: string[]) =>
    runAsIfInTerminal('src/programs/explore/explore.ts', '--break', ...args);
  const { stderr } = await explore('number-one-for-all');
  assert.match(stderr, /try:\n {4}npm run simulate -- --break number-one-for-all$/m);
  const { stdout } = await explore('first-value', '--deviations', '1', '--max-runs', '1');
  assert.match(stdout, /bounds\nnote: .*try:\n {4}npm run simulate -- --break first-value$/ms);
});
