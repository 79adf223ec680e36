/** Checks that simulated EPaxos runs exercise compaction and detect broken compaction rules. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { COMPACTION_BUGS } from '../../src/simulator/bugs/compaction.ts';
import {
  LEADERLESS_SITUATIONS,
  LeaderlessSituations,
} from '../../src/simulator/coverage/leaderless-situations.ts';
import { run } from '../../src/simulator/run.ts';
import { generateLeaderlessSchedule } from '../../src/simulator/schedules/leaderless-schedule.ts';
import { longTest, quickSample } from '../support/extent.ts';

const SECONDS = 20;
/** The first seed is one whose run reaches every situation. */
const FIRST_SEED = 3;
const LAST_SEED = 40;

for (const brokenRule of quickSample(COMPACTION_BUGS, 4)) {
  test(`EPaxos simulation detects an injected compaction bug: ${brokenRule.description}`, () => {
    for (let seed = FIRST_SEED; seed <= LAST_SEED; seed += 1) {
      const { violation } = run(generateLeaderlessSchedule(seed, 3, SECONDS), brokenRule);
      if (violation === null) continue;
      assert.ok(brokenRule.invariants.includes(violation.invariant), violation.why);
      return;
    }
    assert.fail('no run detected the broken rule');
  });
}

longTest('a few simulated EPaxos runs exercise every log compaction case that is tracked', () => {
  const reached = new Set<string>();
  for (let seed = FIRST_SEED; reached.size < LEADERLESS_SITUATIONS.length; seed += 1) {
    assert.ok(seed <= LAST_SEED, `the runs reached only: ${[...reached]}`);
    const schedule = generateLeaderlessSchedule(seed, 3, SECONDS);
    const situations = new LeaderlessSituations(schedule.uids);
    const { violation } = run(schedule, { leases: false, leaderless: true }, (event) =>
      situations.observe(event),
    );
    assert.equal(violation, null, `seed ${seed}`);
    for (const name of situations.counts.keys()) reached.add(name);
  }
});
