/**
 * Tests that the schedule search finds broken rules with at most one deviation, that is, one
 * departure from the default schedule.
 */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { search } from '../../src/learn/simulation/explorer/deviations.ts';
import { scenarioOf } from '../../src/programs/explore/deviations.ts';

suite('The schedule search', () => {
  for (const [breakName, most] of [
    ['save-after-sending', 0],
    ['forgetful-queue', 0],
    ['forgotten-promise', 1],
  ] as const) {
    test(`finds the broken rule ${breakName} with ${most} deviations`, () => {
      const options = {
        leases: false,
        isStore: false,
        breakName,
        deviations: most,
        maxRuns: 100_000,
      };
      const found = search(scenarioOf(options), most, options.maxRuns);
      assert.ok(found.violation);
      assert.equal(found.deviations.length, most);
    });
  }
});
