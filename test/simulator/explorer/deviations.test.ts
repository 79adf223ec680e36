/**
 * Tests that the schedule search finds broken rules with at most one deviation, that is, one
 * departure from the default schedule.
 */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { buildDeviationScenario } from '../../../src/programs/explore/deviations.ts';
import { searchWithDeviations } from '../../../src/simulator/explorer/deviations.ts';

suite('The schedule search', () => {
  for (const [breakName, maxDeviations] of [
    ['save-after-sending', 0],
    ['forgetful-queue', 0],
    ['forgotten-promise', 1],
  ] as const) {
    test(`finds the bug "${breakName}" in ${maxDeviations} changes to the default schedule`, () => {
      const options = {
        leases: false,
        isStore: false,
        breakName,
        deviations: maxDeviations,
        maxRuns: 100_000,
      };
      const result = searchWithDeviations(
        buildDeviationScenario(options),
        maxDeviations,
        options.maxRuns,
      );
      assert.ok(result.violation);
      assert.equal(result.deviations.length, maxDeviations);
    });
  }
});
