/** Tests `LinesInOrder`, which merges the output of several processes by timestamp. */
import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { LinesInOrder } from '../../src/programs/demo/lines.ts';

/** Returns the timestamp that a server would print `ms` milliseconds from now. */
function after(ms: number): string {
  return new Date(Date.now() + ms).toISOString().slice(14, 23);
}

test('LinesInOrder sorts lines by timestamp, whichever process wrote first', async () => {
  let shown = '';
  const lines = new LinesInOrder((text) => {
    shown += text;
  });
  const [a, b] = [new PassThrough(), new PassThrough()];
  const read = [lines.follow(a), lines.follow(b)];
  const [first, second, third, last] = [after(50), after(60), after(70), after(120)];
  a.write(`${second} A second\n  and more of it\n${last} A last\n`);
  b.write(`\u001b[1m${first}\u001b[22m B first\n${third} B third\n`);
  for (const stream of [a, b]) stream.end();
  await Promise.all(read);
  assert.equal(shown, '');
  lines.end();
  assert.deepEqual(shown.match(/first|second|and more|third|last/g), [
    'first',
    'second',
    'and more',
    'third',
    'last',
  ]);
});

test('LinesInOrder prints a buffered line even if no other line follows', async () => {
  const shown = await new Promise((done) => new LinesInOrder(done).say('hello'));
  assert.equal(shown, 'hello\n');
});
