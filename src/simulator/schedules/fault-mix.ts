/**
 * Every seed gets its own mix of faults ("swarm testing", Groce et al., 2012), because a run with
 * all kinds of fault hides the failures that need one kind to be absent.
 */

import type { Random } from '../world/random.ts';
import { FAULT, type Fault } from './fault-names.ts';
import { FAULTS } from './faults.ts';
import { isSlow } from './phases.ts';

/** Picks the kinds of fault for one run. */
export function pickFaultMix(random: Random): readonly Fault[] {
  return withoutIncompatibleFaults(FAULTS.filter((fault) => random.chance(probabilityOf(fault))));
}

/** Returns the probability that a seed has this kind of fault in its mix. */
function probabilityOf(fault: Fault): number {
  // For these two, see `generate-schedule.ts`.
  if (fault === FAULT.fadingConnections || fault === FAULT.storms) return 0;
  if (fault === FAULT.manyClients) return 0.05; // these runs are the most expensive
  const isExpensive = fault === FAULT.loadBursts || isSlow([fault]);
  if (isExpensive) return 0.1;
  if (fault === FAULT.temporarilyEmptyDisks) return 0.2;
  if (fault === FAULT.earlyRestarts) return 0.1;
  if (fault === FAULT.mismatchedLeaseFlags) return 0.1; // little happens in these runs
  return fault === FAULT.extremeClockDrift || fault === FAULT.leaseToggling ? 0.15 : 0.45;
}

/**
 * Removes the faults that cannot be combined:
 *
 *   - In a slow cluster, many clients and load bursts would wait far too long.
 *   - To rejoin the cluster after a disk loss, a server needs a quorum of the other servers. With a
 *     faulty minority, too few of them may be working.
 *   - Servers notice that a peer runs with an empty disk or an old copy because they remember its
 *     latest state. A server that loses its own disk loses those records too.
 */
function withoutIncompatibleFaults(faults: readonly Fault[]): readonly Fault[] {
  const isExcluded = (fault: Fault) =>
    (isSlow(faults) && (fault === FAULT.manyClients || fault === FAULT.loadBursts)) ||
    (faults.includes(FAULT.faultyMinority) && fault === FAULT.lostDisks) ||
    (faults.includes(FAULT.lostDisks) && fault === FAULT.temporarilyEmptyDisks);
  return faults.filter((fault) => !isExcluded(fault));
}
