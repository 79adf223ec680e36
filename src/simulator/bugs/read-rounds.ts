/** Broken on purpose: a master whose reads share their rounds too freely. */
import type { ReadRound } from '../../store/quorum-reads.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { FAULT } from '../schedules/fault-names.ts';
import { SmallHeartbeatStoreReplica } from '../world/replicas.ts';
import { defineBugs } from './bug.ts';

export const READ_ROUND_BUGS = defineBugs(['leases', 'heartbeats', 'store'], {
  'joins-running-round': {
    description: 'a read uses a round that began before the read arrived',
    invariants: [INVARIANT.correctReplies],
    // It takes a successor that writes, while the old master waits for a report.
    faults: [FAULT.extremeClockDrift, FAULT.partitions],
    firstSeed: 145, // earlier seeds do not expose the bug
    replicaClass: class JoinsRunningRound extends SmallHeartbeatStoreReplica {
      #latestRound: ReadRound | null = null;

      protected override roundForNewRead(): ReadRound {
        if (!this.#latestRound?.poll) this.#latestRound = super.roundForNewRead();
        return this.#latestRound;
      }
    },
  },
});
