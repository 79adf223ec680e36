/**
 * Runs the deviation-bounded schedule search on complete replicas. A deviation is one departure
 * from the default schedule, such as a lost message or a crash. The search covers every schedule
 * with one deviation, and some with two.
 */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { buildDeviationScenario } from '../../../src/programs/explore/deviations.ts';
import { MEMBERSHIP_BUGS } from '../../../src/simulator/bugs/members.ts';
import { type Scenario, searchWithDeviations } from '../../../src/simulator/explorer/deviations.ts';
import { placeholderAddresses } from '../../../src/simulator/world/machine.ts';
import { MembersReplica } from '../../../src/store/replicas.ts';

/** A reconfiguration: C becomes a voting member while A and B are proposing values. */
const FROM_TWO_TO_THREE: Scenario = {
  uids: ['A', 'B', 'C'],
  founders: ['A', 'B'],
  change: { remove: [], vote: placeholderAddresses(['C']), join: {}, follow: {}, isForced: true },
  replicaClass: MembersReplica,
  calmMs: 1,
  askedFirst: [
    ['A', 'one'],
    ['B', 'two'],
  ],
  steps: 60,
};

suite('The schedule search', () => {
  test('finds no violation with one schedule deviation while a third member is added', () => {
    const result = searchWithDeviations(FROM_TWO_TO_THREE, 1, 10_000);
    assert.equal(result.violation, null);
    assert.deepEqual(result.runs, [1, 548]);
    assert.ok(result.chosen > 3 * 530);
    assert.equal(result.completeUpTo, 1);
  });

  test('finds the injected bug that ignores membership changes when counting a quorum', () => {
    const broken = MEMBERSHIP_BUGS.find(({ name }) => name === 'quorum-of-founders');
    assert.ok(broken);
    const { replicaClass } = broken;
    const grown = { ...FROM_TWO_TO_THREE, founders: ['A'], replicaClass };
    assert.ok(searchWithDeviations(grown, 1, 10_000).violation);
  });

  for (const leases of [false, true]) {
    test(`finds no violation with up to two schedule deviations (leases: ${leases})`, () => {
      const options = { leases, isStore: false, breakName: null, deviations: 2, maxRuns: 3_000 };
      const result = searchWithDeviations(
        buildDeviationScenario(options),
        options.deviations,
        options.maxRuns,
      );
      assert.equal(result.violation, null);
      assert.equal(result.completeUpTo, 1);
      assert.ok(result.chosen > result.runs.reduce((sum, runs) => sum + runs, 0));
    });
  }

  for (const leases of [false, true]) {
    test(`finds no violation in stores with one schedule deviation (leases: ${leases})`, () => {
      const options = { leases, isStore: true, breakName: null, deviations: 1, maxRuns: 3_000 };
      const result = searchWithDeviations(
        buildDeviationScenario(options),
        options.deviations,
        options.maxRuns,
      );
      assert.equal(result.violation, null);
      assert.equal(result.completeUpTo, 1);
      const [, schedules = 0] = result.runs;
      assert.ok(schedules > 300, `${schedules}`);
      assert.ok(result.chosen > 3 * schedules);
    });
  }
});
