/** Tests that the client never sends a mistyped flag as a value. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readClientOptions } from '../../../src/programs/client/options.ts';
import { Program } from '../../support/processes.ts';

test('the client refuses a flag with other dashes, instead of taking it for the value', () => {
  const assertRefused = (...args: string[]) =>
    assert.throws(() => readClientOptions(['A', ...args], 'lines'), /unknown option/, `${args}`);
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
    '—raed ',
    '—read.',
    '—read\u00a0—local',
    '—on‑change=k',
  ])
    assertRefused(word);
  assertRefused('--read', '—local');
});

test('client.ts sends nothing for a mistyped flag that is its only other argument', async () => {
  const preload =
    "import { Socket } from 'node:dgram'; Socket.prototype.send = () => process.exit(9)";
  const node = [process.execPath, `--import=data:text/javascript,${encodeURIComponent(preload)}`];
  for (const word of ['—read', '\u200b—read']) {
    const { code, stderr } = await new Program('client.ts', ['A', word], { node }).end();
    assert.equal(code, 2);
    assert.match(stderr, /^error: unknown option '(?:\\u200b)?—read': a flag begins with/m);
  }
});

test('the client sends any other value, with a note if it may be meant as a flag', (t) => {
  const printed = t.mock.method(console, 'error', () => {}).mock;
  const assertSent = (...args: string[]) => {
    const { task } = readClientOptions(['A', ...args], 'lines');
    assert.deepEqual(task, { kind: 'set', value: args.at(-1) });
  };
  for (const value of ['read', '-5', '— a quotation', '—wait for me']) assertSent(value);
  assertSent('--', '--ready');
  assertSent('--', '—hello');
  readClientOptions(['A', '--hold', 'job', '--', '--read', '—read'], 'lines');
  assert.equal(printed.callCount(), 0);
  for (const value of ['--read', '—read']) {
    assertSent('--', value);
    assert.ok(`${printed.calls.at(-1)?.arguments}`.startsWith(`note: "${value}" is sent as the`));
  }
});
