/** Simulates fresh random seeds for a fixed time per kind of cluster, looking for violations. */
import assert from 'node:assert/strict';
import { performance } from 'node:perf_hooks';
import { test } from 'node:test';
import { describeKind } from '../../src/beyond/kinds.ts';
import { flagsForKind } from '../../src/beyond/shell/kind-flags.ts';
import { generateScheduleFor } from '../../src/learn/simulation/generate-schedule.ts';
import { run } from '../../src/learn/simulation/run.ts';

const SECONDS = 60;
const MAX_MS = 30_000;

for (const leases of [false, true]) {
  for (const [kind, sizes, sliceMs] of [
    [{}, [3], MAX_MS],
    [{}, [5], MAX_MS],
    [{ members: true }, [1, 2, 3, 4, 5], MAX_MS / 2],
    [{ members: true, store: true }, [1, 2, 3, 4, 5], MAX_MS / 2],
  ] as const) {
    const variant = { leases, ...kind };
    test(`random seeds find no violation: ${describeKind(variant)} (${sizes} servers)`, (t) => {
      const firstSeed = Math.floor(Math.random() * 1e9);
      const startedMs = performance.now();
      let seed = firstSeed;
      do {
        const servers = sizes[seed % sizes.length] ?? 3;
        const { violation } = run(generateScheduleFor(variant, seed, servers, SECONDS), variant);
        const flags = [`--seed ${seed} --servers ${servers}`, ...flagsForKind(variant)];
        assert.equal(violation, null, `npm run simulate -- ${flags.join(' ')}`);
        seed += 1;
      } while (performance.now() - startedMs < sliceMs);
      t.diagnostic(`${seed - firstSeed} seeds from ${firstSeed} on`);
    });
  }
}
