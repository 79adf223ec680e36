/** The phases of a run: first faults happen, then the cluster recovers, then it is probed. */

import { ANSWER_WITHIN_MS, GRACE_PERIOD_MS } from '../clients/clients.ts';
import { FAULT, type Fault } from './fault-names.ts';

export interface Phases {
  /** The time at which all faults end (the cluster heals), except the permanent ones. */
  readonly healMs: number;
  /**
   * The end of the grace period after `healMs`. Every later operation must be answered, unless its
   * own timeout is too short.
   */
  readonly peaceMs: number;
  /** The time limit for answering an operation that begins after `peaceMs`. */
  readonly patienceMs: number;
  /** The time by which every client must have its answer. The probes are submitted then. */
  readonly probeMs: number;
  /** The time by which all servers must have caught up. If it is `probeMs`, they need not. */
  readonly endMs: number;
}

/** Faults end after this fraction of the run; the rest is for recovery. */
const FAULTY_SHARE = 0.5;
/** The least time for recovery. Leases and timeouts do not shrink with the run. */
const MIN_RECOVERY_MS = 30_000;
/** The probes are submitted after this fraction of the recovery time. */
const PROBE_SHARE = 0.75;
/**
 * Extra recovery time for a faulty minority. If the master fails while the renewal of its lease is
 * accepted but not yet chosen, the others may have to wait for both the old lease and the renewed
 * one to expire.
 */
const MINORITY_RECOVERY_MS = 40_000;
/** Extra recovery time for slow clusters, where a round takes seconds and a backlog minutes. */
const SLOW_RECOVERY_MS = 150_000;
/** In a slow cluster a client waits for several rounds of other servers. */
const SLOW_ANSWER_WITHIN_MS = 60_000;
/**
 * Extra recovery time after lost disks. A server that has lost its disk may not vote until it has
 * rejoined the cluster. If it was master, its lease must also expire.
 */
const LOST_DISK_RECOVERY_MS = 30_000;
/** A run is extended by this multiple of the extra recovery time, which leaves time for probes. */
const RUN_EXTENSION_FACTOR = 1.5;

/** Computes the phases of a run of `lengthMs`, extended if recovery needs more time. */
export function computePhases(faults: readonly Fault[], lengthMs: number): Phases {
  const healMs = lengthMs * FAULTY_SHARE;
  const slowMs = isSlow(faults) ? SLOW_RECOVERY_MS : 0;
  const minorityMs = faults.includes(FAULT.faultyMinority) ? MINORITY_RECOVERY_MS : 0;
  const extraMs =
    slowMs + minorityMs + (faults.includes(FAULT.lostDisks) ? LOST_DISK_RECOVERY_MS : 0);
  const recoveryMs = Math.max(lengthMs - healMs, MIN_RECOVERY_MS);
  const probeMs = healMs + PROBE_SHARE * recoveryMs + extraMs;
  return {
    healMs,
    peaceMs: healMs + GRACE_PERIOD_MS + extraMs,
    patienceMs: isSlow(faults) ? SLOW_ANSWER_WITHIN_MS : ANSWER_WITHIN_MS,
    probeMs,
    endMs: healMs + recoveryMs + RUN_EXTENSION_FACTOR * extraMs,
  };
}

/** Tests whether these faults make a *slow cluster*: one with slow disks or a slow network. */
export function isSlow(faults: readonly Fault[]): boolean {
  return faults.includes(FAULT.slowDisks) || faults.includes(FAULT.slowNetwork);
}
