/**
 * Tests the package's `src/trace/fold.ts` when it is imported alone. This file must not import
 * other sources, because they could register the link kinds in its place.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { writeForwarders } from '../lab/package/forwarders.ts';

const FOLD_PATH = 'multi-paxos-example/src/trace/fold.ts';

test('chainAfter and effectsOf apply a batch when only fold.ts is imported', async () => {
  writeForwarders();
  const { chainAfter, effectsOf, Beginning, ResumeTracker, resumedIn, findResumedStates } =
    await import(FOLD_PATH);
  const before = { currentValue: null, latestUpdateIds: {}, requests: [], forgottenUpTo: 0 };
  const batch = [
    { update: 'x', id: 'A-0123456789abcdef-1' },
    { update: 'y', id: 'A-0123456789abcdef-2' },
  ];
  const link = { batch, id: 'A-0123456789abcdef-3' };
  const advance = { event: 'advance', instanceNumber: 2, link, chain: null };
  assert.equal(chainAfter(before, advance).currentValue, 'y');
  assert.deepEqual(effectsOf(link, 1, before), batch);
  assert.deepEqual([Beginning, resumedIn], [ResumeTracker, findResumedStates]);
});
