import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RecentOutcomes } from '../../../src/library/layers/recent-outcomes.ts';

test('RecentOutcomes drops the oldest outcomes at its limit, except awaited ones', () => {
  const outcomes = new RecentOutcomes((request) => request === 'awaited');
  const requests = ['awaited', 'old', 'newer', 'newest'];
  for (const request of requests) outcomes.add(request, { result: request, length: 1_500_000 });
  assert.deepEqual(
    requests.filter((request) => outcomes.get(request) !== undefined),
    ['awaited', 'newer', 'newest'],
  );
});
