import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Histogram } from '../../../src/io/http/histogram.ts';

test('Histogram counts a duration in every bucket that holds it, in seconds', () => {
  const histogram = new Histogram();
  for (const durationMs of [1, 30, 60_000]) histogram.observe(durationMs);
  const samples = new Map(histogram.samples());
  const buckets = ['0.0005', '0.001', '0.025', '0.05', '10', '+Inf'];
  assert.deepEqual(
    buckets.map((bound) => samples.get(`_bucket{le="${bound}"}`)),
    [0, 1, 1, 2, 2, 3],
  );
  assert.deepEqual([samples.get('_sum'), samples.get('_count')], [60.031, 3]);
});
