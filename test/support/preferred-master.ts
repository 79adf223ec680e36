/** Simulator runs with all faults enabled, in which every server prefers B as master. */
import assert from 'node:assert/strict';
import { run } from '../../src/simulator/run.ts';
import { generateSchedule } from '../../src/simulator/schedules/schedule.ts';
import {
  fixedMembersReplicaClass,
  type MasterReplica,
} from '../../src/simulator/world/replicas.ts';
import { withPreferredMaster } from '../../src/store/leader-preference.ts';

export const PREFERRED = 'B';

/** Asserts that the seeds from 1 to `seeds` violate no invariant. */
export function assertPreferenceIsSafe(isStore: boolean, seeds: number): void {
  for (let seed = 1; seed <= seeds; seed += 1) {
    const variant = {
      leases: true,
      store: isStore,
      broken: () =>
        withPreferredMaster(
          fixedMembersReplicaClass(isStore, true) as typeof MasterReplica,
          PREFERRED,
        ),
    };
    const { violation } = run(generateSchedule(seed, 3, 60, null), variant);
    assert.equal(violation, null, `seed ${seed}`);
  }
}
