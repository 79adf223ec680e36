/**
 * Tests journals in the simulator: every kind of disk fault occurs, and no invariant is violated.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { run } from '../../../src/simulator/run.ts';
import type { Action, Schedule } from '../../../src/simulator/schedules/actions.ts';
import type { Fault } from '../../../src/simulator/schedules/fault-names.ts';
import { generateSchedule } from '../../../src/simulator/schedules/schedule.ts';
import { JOURNAL_SITUATIONS, JournalDisk } from '../../../src/simulator/world/journal-disk.ts';
import type { World } from '../../../src/simulator/world/world.ts';

const SECONDS = 60;
const SEEDS = 12;
/** The disk-related faults. Other tests cover the rest. */
const DISK_FAULTS: readonly Fault[] = ['crashes', 'power', 'saves', 'bit flips', 'lost disks'];
const VARIANTS = [
  { leases: false, journal: true },
  { leases: true, journal: true },
  { leases: false, store: true },
  { leases: true, store: true },
];

/** Adds a power cut every two seconds, on each server in turn, just before an fsync. */
function withPowerCuts(schedule: Schedule): Schedule {
  const { uids, actions, healMs } = schedule;
  const cuts = Array.from({ length: healMs / 2_000 }, (_, n): Action => {
    const uid = uids[n % uids.length] ?? '';
    const point = n % 2 === 0 ? 'sync' : 'sync directory';
    return { atMs: 2_000 * n, do: 'crash', uid, point, power: true, skip: n % 3, downMs: 300 };
  });
  return { ...schedule, actions: [...actions, ...cuts].toSorted((a, b) => a.atMs - b.atMs) };
}

test('simulated clusters with journals keep all invariants under every disk fault', () => {
  const total = new Map<string, number>();
  for (const variant of VARIANTS) {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      let world: World | null = null;
      const schedule = withPowerCuts(generateSchedule(seed, 3, SECONDS, DISK_FAULTS));
      const { violation } = run(schedule, variant, (_, currentWorld) => {
        world = currentWorld;
      });
      assert.equal(violation, null, `seed ${seed} of ${JSON.stringify(variant)}`);
      for (const { disk } of (world as World | null)?.machines.values() ?? []) {
        assert.ok(disk instanceof JournalDisk);
        assert.ok((disk.counts.get('a journal begun anew') ?? 0) > 0, `seed ${seed}`);
        for (const [situation, count] of disk.counts)
          total.set(situation, (total.get(situation) ?? 0) + count);
      }
    }
  }
  const unreached = JOURNAL_SITUATIONS.filter((situation) => !total.has(situation));
  assert.deepEqual(unreached, [], JSON.stringify([...total]));
  const runs = SEEDS * VARIANTS.length;
  assert.ok((total.get('a journal begun anew') ?? 0) > 10 * runs, JSON.stringify([...total]));
});
