/**
 * The slowest mutation check: runs the simulator with many seeds for each kind of cluster, and then
 * searches the schedules with one deviation. Prints the first violation as a failed TAP test.
 *
 * Usage: `seeds.ts <number of seeds>`
 */

import { buildDeviationScenario } from '../../../src/programs/explore/deviations.ts';
import { searchWithDeviations } from '../../../src/simulator/explorer/deviations.ts';
import { run } from '../../../src/simulator/run.ts';
import { generateSchedule } from '../../../src/simulator/schedules/schedule.ts';

const SECONDS = 60;
const CLUSTER_SIZES = [3, 5, 1, 2, 4];
const MAX_RUNS = 3_000;

function findFirstViolation(seeds: number): string | null {
  for (let seed = 1; seed <= seeds; seed += 1) {
    for (const servers of CLUSTER_SIZES.slice(0, seed % 10 === 0 ? CLUSTER_SIZES.length : 2)) {
      for (const leases of [false, true]) {
        const { violation } = run(generateSchedule(seed, servers, SECONDS, null), { leases });
        const runName = `seed ${seed} of ${servers} servers${leases ? ' with leases' : ''}`;
        if (violation !== null) return `invariant ${violation.invariant} is violated in ${runName}`;
      }
    }
  }
  for (const leases of [false, true]) {
    const options = { leases, isStore: false, breakName: null, deviations: 1, maxRuns: MAX_RUNS };
    const { violation } = searchWithDeviations(
      buildDeviationScenario(options),
      options.deviations,
      options.maxRuns,
    );
    if (violation !== null)
      return `invariant ${violation.invariant} is violated with one deviation`;
  }
  return null;
}

const violationText = findFirstViolation(Number(process.argv[2]));
if (violationText !== null) {
  console.log(`not ok - ${violationText}`);
  process.exitCode = 1;
}
