/** Tests that programs warn about flags that have no effect in the selected mode. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from '../support/processes.ts';

const EXPLORE = 'src/programs/explore/explore.ts';
const SIMULATE = 'src/programs/simulate.ts';

/** A program, its arguments, and the flags that it must warn about. */
const CASES = [
  [EXPLORE, '--master --store --crashes 0', ['--master', '--store']],
  [EXPLORE, '--deviations 0 --servers 5 --master', ['--servers']],
  [SIMULATE, '--members --seed 3 --seeds 1-9 --seconds 20 --faults none', ['--seeds', '--faults']],
] as const;

for (const [program, args, ignoredFlags] of CASES) {
  test(`${program} ${args} warns about ${ignoredFlags.join(' and ')}, and still runs`, async () => {
    const { code, stderr } = await run(program, ...args.split(' '));
    assert.equal(code, 0);
    assert.deepEqual(stderr.match(/(?<=^warning: )\S+(?= has no effect )/gm), ignoredFlags);
  });
}
