/** Tests how code recognises the reasons in events, including those of earlier releases. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isImplausibleReason, isLeaseOrVoteReason, isReason } from '../../src/events/reasons.ts';

test('isReason matches a whole reason with any details, and nothing else', () => {
  const reason = (uid: string, count: number) => `${uid} lags (by ${count}).`;
  assert.equal(isReason('B2 lags (by 17).', 'other', reason), true);
  for (const why of ['B lags (by 17)!', 'B lags (by 17). Wait', 'another']) {
    assert.equal(isReason(why, 'other', reason), false, why);
  }
});

test('the reasons in traces of earlier releases keep their meaning', () => {
  for (const why of ['I have lost my votes', 'I have no vote here', 'B holds the lease']) {
    assert.equal(isLeaseOrVoteReason(why), true, why);
  }
  for (const why of ['not believed: too high a number', 'implausible: number too high']) {
    assert.equal(isImplausibleReason(why), true, why);
  }
  assert.equal(isLeaseOrVoteReason('this instance is closed'), false);
  assert.equal(isImplausibleReason('this instance is closed'), false);
});
