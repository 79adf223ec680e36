/** Tests what a client says about a refusal. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatRefusal } from '../../../src/io/client/refusal-text.ts';

const WRITE = { type: 'request', value: 'x' } as const;
const READ = { type: 'read', isLocal: false } as const;
const RESENT = { isProvisional: true, wasResent: true };

for (const [condition, request, marks, expected] of [
  ['a permanent refusal', WRITE, {}, /^refused permanently: no$/],
  ['a provisional refusal of the only copy', WRITE, { isProvisional: true }, /^refused: no$/],
  [
    'a write that was resent',
    WRITE,
    RESENT,
    /^refused: no; .* may still do so: check with --read$/,
  ],
  ['a read that was resent', READ, RESENT, /^refused: no$/],
] as const) {
  test(`formatRefusal claims only what is known of ${condition}`, () => {
    assert.match(
      formatRefusal(request, { outcome: 'refused', lastWord: 'no', ...marks }),
      expected,
    );
  });
}
