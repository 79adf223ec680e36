/** Tests how a history records the requests that got no answer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HistoryRecorder } from '../../../src/trace/checker/history.ts';

for (const [name, result, expected] of [
  ['a permanent refusal', { outcome: 'refused' }, 'refused'],
  ['a write that was never sent', { outcome: 'not asked' }, 'refused'],
  ['a provisional refusal', { outcome: 'refused', isProvisional: true }, 'unknown'],
  ['a timeout', { outcome: 'unknown' }, 'unknown'],
] as const) {
  test(`HistoryRecorder records ${name} as ${expected}`, () => {
    for (const isStore of [false, true]) {
      const end = new HistoryRecorder(isStore).recordCall(
        'c',
        { type: 'request', value: 'set a 1' },
        0,
      );
      assert.equal(end(1, { ...result, lastWord: '' })?.outcome, expected);
    }
  });
}
