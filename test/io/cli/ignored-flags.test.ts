/** Tests that programs warn about flags that have no effect in the selected mode. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readClientOptions, STDIN } from '../../../src/programs/client/options.ts';
import { quickSample } from '../../support/extent.ts';
import { run } from '../../support/processes.ts';

const EXPLORE = 'src/programs/explore/explore.ts';
const SIMULATE = 'src/programs/simulate/simulate.ts';

/** A program, its arguments, and the flags that it must warn about. */
const CASES = [
  [EXPLORE, '--master --store --crashes 0', ['--master', '--store']],
  [EXPLORE, '--deviations 0 --servers 5 --master', ['--servers']],
  [SIMULATE, '--members --seed 3 --seeds 1-9 --seconds 20 --faults none', ['--seeds', '--faults']],
] as const;

for (const [program, args, ignoredFlags] of quickSample(CASES, 2)) {
  test(`${program} ${args} warns about ${ignoredFlags.join(' and ')}, and still runs`, async () => {
    const { code, stderr } = await run(program, ...args.split(' '));
    assert.equal(code, 0);
    assert.deepEqual(stderr.match(/(?<=^warning: )\S+(?= has no effect )/gm), ignoredFlags);
  });
}

test('simulate warns about each fault that cannot happen in the cluster', async () => {
  const faults = 'loss, transfers, lost disks';
  const args = ['--seed', '1', '--seconds', '20', '--servers', '2', '--faults', faults];
  const { code, stderr } = await run(SIMULATE, ...args);
  assert.equal(code, 0);
  assert.equal(
    stderr,
    'warning: the fault "transfers" has no effect without --master\n' +
      'warning: the fault "lost disks" has no effect with fewer than 3 servers\n',
  );
});

test('the client warns that --force has no effect with --remove alone', (t) => {
  const { mock } = t.mock.method(console, 'error', () => {});
  readClientOptions(['A', '--remove', 'B', '--add', 'D', '--force'], STDIN.terminal);
  assert.equal(mock.callCount(), 0);
  readClientOptions(['A', '--remove', 'B', '--force'], STDIN.terminal);
  assert.match(mock.calls[0]?.arguments[0], /^warning: --force has no effect with --remove/);
});
