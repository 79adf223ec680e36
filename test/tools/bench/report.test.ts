/** Tests the spread that the benchmark prints with each ratio. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatRatio, summarizeRatios } from './report.ts';

/** Returns the chance that fewer than `count` of `rounds` fair coins show heads. */
function chanceOfFewer(count: number, rounds: number): number {
  let [sum, chance] = [0, 0.5 ** rounds];
  for (let heads = 0; heads < count; heads += 1) {
    sum += chance;
    chance *= (rounds - heads) / (heads + 1);
  }
  return sum;
}

test('the spread misses the true median in at most 5 % of runs', () => {
  for (let rounds = 6; rounds <= 1_000; rounds += 1) {
    const ranks = Array.from({ length: rounds }, (_, index) => rounds - index);
    const [low, high] = summarizeRatios(ranks).spread ?? assert.fail();
    assert.equal(low + high, rounds + 1);
    assert.ok(2 * chanceOfFewer(low, rounds) <= 0.05, `${rounds} rounds: too narrow`);
    assert.ok(2 * chanceOfFewer(low + 2, rounds) > 0.05, `${rounds} rounds: too wide`);
  }
});

test('a ratio is printed with its spread, which needs six rounds', () => {
  const ratios = [0.9, 0.7, 0.8, 1.4, 0.75, 0.85];
  assert.equal(formatRatio(summarizeRatios(ratios)), '0.82 (0.70 to 1.40)');
  assert.equal(formatRatio(summarizeRatios(ratios.slice(1))), '0.80 (too few rounds)');
});
