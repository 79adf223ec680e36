/** Tests how `npm run simulate` describes a run. `simulate.long.ts` runs the program. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  describeViolation,
  formatSchedule,
} from '../../../src/programs/simulate/violation-report.ts';
import { violationOf } from '../../../src/simulator/checks/checks.ts';
import { isPermanentFault } from '../../../src/simulator/schedules/actions.ts';
import { generateSchedule } from '../../../src/simulator/schedules/schedule.ts';

test('formatSchedule names a faulty clock', () => {
  const schedule = { ...generateSchedule(1, 3, 10, []), clockRates: { A: 1, B: 2.5 } };
  assert.match(formatSchedule(schedule).join('\n'), /setting +the clock of B runs at 2.50 times/);
});

test('describeViolation names the permanent fault beside a stall, and only there', () => {
  const schedules = Array.from({ length: 50 }, (_, seed) => generateSchedule(seed, 3, 10, null));
  const schedule = schedules.find(({ actions }) => actions.some(isPermanentFault)) ?? assert.fail();
  const describe = (invariant: number) =>
    describeViolation({ schedule, violation: violationOf(invariant, 'it is so', null) }).join('\n');
  assert.match(describe(10), /It is so\.\n.*\n.* permanently/);
  assert.doesNotMatch(describe(5), /permanent/);
});
