/** Tests that the simulator detects each deliberately broken rule, and shrinks the failing run. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ALL_BUGS } from '../../../src/simulator/bugs/all.ts';
import { MAX_SEEDS_PER_BUG } from '../../../src/simulator/bugs/bug.ts';
import { COMPACTION_BUGS } from '../../../src/simulator/bugs/compaction.ts';
import { run } from '../../../src/simulator/run.ts';
import { generateScheduleFor } from '../../../src/simulator/schedules/generate-schedule.ts';
import { minimise } from '../../../src/simulator/shrinking/minimise.ts';
import { sample } from '../../support/seeds.ts';

const SECONDS = 60;
/** Enough runs to omit some actions. Shrinking a schedule fully takes minutes. */
const MAX_SHRINK_RUNS = 100;
const BUGS_TO_SHRINK = sample(ALL_BUGS, 25);

for (const bug of ALL_BUGS.filter((rule) => !COMPACTION_BUGS.includes(rule))) {
  const { name, description, invariants, servers, faults, leaderless, firstSeed = 1 } = bug;
  test(`the simulator detects the injected bug "${name}": ${description}`, (t) => {
    for (let seed = firstSeed; seed <= MAX_SEEDS_PER_BUG; seed += 1) {
      const schedule = generateScheduleFor(bug, seed, servers, SECONDS, faults);
      const { violation } = run(schedule, bug);
      if (violation === null) continue;
      t.diagnostic(`seed ${seed}: ${violation.why}`);
      assert.ok(invariants.includes(violation.invariant), `${violation.invariant}`);
      // Shrinking these takes too long: hardly any of the many clients can be omitted.
      if (leaderless === true || faults?.includes('crowds')) return;
      // Runs with heartbeats are long, and their traps cannot be omitted.
      if (bug.heartbeats === true || !BUGS_TO_SHRINK.includes(bug)) return;
      const minimised = minimise(schedule, bug, violation.invariant, () => {}, MAX_SHRINK_RUNS);
      assert.ok(minimised.actions.length < schedule.actions.length);
      assert.equal(run(minimised, bug).violation?.invariant, violation.invariant);
      return;
    }
    assert.fail(`not found in ${MAX_SEEDS_PER_BUG} seeds`);
  });
}
