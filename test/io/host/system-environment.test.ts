/** Tests the clocks and the memory budget of a real server. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { suite, test } from 'node:test';
import { oldSpaceBytes } from '../../../src/io/heap-limit.ts';
import { SystemEnvironment } from '../../../src/io/host/system-environment.ts';
import { Turns } from '../../../src/io/turns.ts';
import { longTest } from '../../support/extent.ts';
import { projectUrl } from '../../support/project.ts';

const HOUR_MS = 3_600_000;

suite('The clocks of a real server', () => {
  test('keep monotonic time unchanged when the wall clock is set forward or back', (t) => {
    const turns = new Turns('A', [], (error) => assert.fail(String(error)));
    const messenger = { send: () => {}, reply: () => {}, canCarry: () => true };
    const { clock } = new SystemEnvironment(turns, messenger, { load: () => null, save: () => {} });
    const realNow = Date.now;
    const startedMs = clock.now();
    const wallStartedMs = clock.wallNow();
    for (const byMs of [HOUR_MS, -HOUR_MS]) {
      t.mock.method(Date, 'now', () => realNow() + byMs);
      const passedMs = clock.now() - startedMs;
      assert.ok(passedMs >= 0 && passedMs < HOUR_MS / 2, `${passedMs}`);
      const wallPassedMs = clock.wallNow() - wallStartedMs;
      assert.ok(Math.abs(wallPassedMs - byMs) < HOUR_MS / 2, `${wallPassedMs}`);
    }
  });
});

longTest('SystemEnvironment.memoryBytes is slightly below the heap limit of Node', () => {
  const module = projectUrl('src/io/host/system-environment.ts').href;
  const code = `const { SystemEnvironment } = await import('${module}');
    console.log(new SystemEnvironment({}, {}, {}).memoryBytes);`;
  const flags = ['--max-old-space-size=100', '--import', 'tsx', '--input-type=module', '-e', code];
  const bytes = Number(execFileSync(process.execPath, flags, { encoding: 'utf8' }));
  assert.ok(bytes > 80_000_000 && bytes < 100_000_000, `${bytes}`);
});

test('oldSpaceBytes derives the V8 old-space size from Node flags and container memory', () => {
  const MIB = 2 ** 20;
  const cases: [flags: string, heap: number, system: number, old: number][] = [
    ['--max-old-space-size=64', 112, 16_000, 64], // Node 20 and 22
    ['--max-old-space-size=64', 256, 16_000, 64], // Node 24
    ['--max-old-space-size=64', 160, 16_000, 64], // Node 26
    ['--max-old-space-size=64', 67, 512, 64],
    ['--max-old-space-size=900 --max_old_space_size=64', 112, 16_000, 64],
    ['--max-old-space-size-percentage=25 --max-old-space-size=64', 1_096, 4_000, 1_000],
    ['--max-semi-space-size=128', 640, 1_000, 256],
    ['', 1_000, 2_000, 900],
    ['', 259, 128, 64], // V8 does not go below 256 MiB, even in a smaller container
    ['--max-old-space-size=4000', 4_003, 512, 448],
  ];
  for (const [flags, heap, system, old] of cases) {
    const limits = { flags, heapBytes: heap * MIB, systemBytes: system * MIB };
    assert.equal(oldSpaceBytes(limits) / MIB, old, `${flags} in ${system} MiB`);
  }
});
