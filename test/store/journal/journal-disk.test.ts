/**
 * Tests the simulator's journal disk step by step. A simulated server never crashes while it loads,
 * so only this test interrupts a load.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Step } from '../../../src/simulator/world/disk.ts';
import { JOURNAL_SITUATIONS, JournalDisk } from '../../../src/simulator/world/journal-disk.ts';
import { Random } from '../../../src/simulator/world/random.ts';
import { type ServerState, stateAfterDiskLoss } from '../../../src/state.ts';
import { quickOrLong } from '../../support/extent.ts';

const STARTS = quickOrLong(2_000, 50_000);
const CRASH_PROBABILITY = 0.15;

test('JournalDisk loads every confirmed save after crashes and power cuts at any step', () => {
  const random = new Random('journal disk');
  const disk = new JournalDisk();
  /** Performs the steps until the process crashes. Returns whether it has survived them all. */
  const survives = (steps: readonly Step[]): boolean => {
    for (const { act, actHalf } of steps) {
      if (random.chance(CRASH_PROBABILITY)) {
        actHalf?.(random.next());
        if (random.chance(0.7)) disk.powerCut(random.next());
        return false;
      }
      act();
    }
    return true;
  };
  const stateAt = (instanceNumber: number): ServerState => {
    const currentValue = `${instanceNumber}`.padEnd(random.below(250));
    return { ...stateAfterDiskLoss('A', ['A']), instanceNumber, currentValue };
  };

  let confirmed = 0;
  for (let start = 0; start < STARTS; start += 1) {
    const file = disk.open([]);
    if (!survives(file.beforeLoad())) continue;
    const loaded = (file.load() as ServerState | null)?.instanceNumber ?? 0;
    assert.ok(loaded === confirmed || loaded === confirmed + 1, `${loaded} after ${confirmed}`);
    confirmed = loaded;
    while (survives(file.save(stateAt(confirmed + 1)))) confirmed += 1;
  }
  const unreached = JOURNAL_SITUATIONS.filter((situation) => !disk.counts.has(situation));
  assert.deepEqual(unreached, []);
});
