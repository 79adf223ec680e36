/** Tests the comparison of the stores' states. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StoreStateChecker } from '../../../src/trace/checker/invariants/store-states.ts';

test('StoreStateChecker needs no long search at the start of a restored store', () => {
  const stamp = { at: 0, server: 'A', turn: 1 };
  const snapshot = { what: 'restored', instanceNumber: 2 ** 44, from: null } as const;
  const event = { ...stamp, ...snapshot, event: 'snapshot', digest: '00000000' } as const;
  assert.equal(new StoreStateChecker().checkSnapshot(event), null);
});
