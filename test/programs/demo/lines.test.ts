/** Tests `TimestampOrderedWriter`, which merges the output of several processes by timestamp. */
import assert from 'node:assert/strict';
import { PassThrough } from 'node:stream';
import { test } from 'node:test';
import { TimestampOrderedWriter } from '../../../src/programs/demo/lines.ts';

/** Returns the timestamp that a server would print `ms` milliseconds from now. */
function timestampAfter(ms: number): string {
  return new Date(Date.now() + ms).toISOString().slice(14, 23);
}

test('TimestampOrderedWriter sorts lines by timestamp, whichever arrives first', async (t) => {
  t.mock.timers.enable({ apis: ['Date', 'setTimeout'] });
  let output = '';
  const lines = new TimestampOrderedWriter((text) => {
    output += text;
  });
  const a = new PassThrough();
  const b = new PassThrough();
  const following = [lines.pipeFrom(a), lines.pipeFrom(b)];
  const first = timestampAfter(50);
  const second = timestampAfter(60);
  const third = timestampAfter(70);
  const last = timestampAfter(120);
  a.write(`${second} A second\n  and more of it\n${last} A last\n`);
  b.write(`\u001b[1m${first}\u001b[22m B first\n${third} B third\n`);
  for (const stream of [a, b]) stream.end();
  await Promise.all(following);
  assert.equal(output, '');
  lines.flush();
  assert.deepEqual(output.match(/first|second|and more|third|last/g), [
    'first',
    'second',
    'and more',
    'third',
    'last',
  ]);
});

test('TimestampOrderedWriter prints a buffered line even if no other line follows', async () => {
  const output = await new Promise((resolve) => new TimestampOrderedWriter(resolve).print('hello'));
  assert.equal(output, 'hello\n');
});
