import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RejectionStreaks } from '../../../src/io/udp/rejection-streaks.ts';

test('RejectionStreaks reports a sender after three seconds without an accepted message', () => {
  const streaks = new RejectionStreaks();
  const rejectAt = (...times: number[]) => times.map((nowMs) => streaks.add('B', nowMs));
  assert.deepEqual(rejectAt(0, 2_999, 3_000), [false, false, true]);
  assert.equal(streaks.add('C', 3_000), false);
  streaks.end('B');
  assert.deepEqual(rejectAt(9_000, 12_000), [false, true]);
});

test('RejectionStreaks forgets its streaks if there are too many senders', () => {
  const streaks = new RejectionStreaks();
  for (let port = 1; port <= 100; port += 1) streaks.add(`127.0.0.1:${port}`, 0);
  assert.equal(streaks.add('127.0.0.1:1', 9_000), false);
});
