import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RejectionStreaks } from '../../../src/io/udp/rejection-streaks.ts';

test('RejectionStreaks reports a sender after three seconds without an accepted message', () => {
  const streaks = new RejectionStreaks();
  const rejectAt = (...times: number[]) => times.map((nowMs) => streaks.add('B', 'why', nowMs));
  assert.deepEqual(rejectAt(0, 2_999, 3_000), [false, false, true]);
  assert.equal(streaks.add('C', 'why', 3_000), false);
  streaks.end('B');
  assert.deepEqual(rejectAt(9_000, 12_000), [false, true]);
});

test('RejectionStreaks forgets its streaks if there are too many senders', () => {
  const streaks = new RejectionStreaks();
  for (let port = 1; port <= 100; port += 1) streaks.add(`127.0.0.1:${port}`, 'why', 0);
  assert.equal(streaks.add('127.0.0.1:1', 'why', 9_000), false);
});

test('RejectionStreaks calls a rejection a repetition until its reason changes, or it ends', () => {
  const streaks = new RejectionStreaks();
  streaks.add('B', 'too old', 0);
  assert.equal(streaks.isRepetition('B', 'too old'), true);
  assert.equal(streaks.isRepetition('B', 'wrong key'), false);
  streaks.end('B');
  assert.equal(streaks.isRepetition('B', 'too old'), false);
});
