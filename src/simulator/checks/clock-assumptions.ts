/**
 * The clock assumptions of master leases: which guarantees hold, and for which servers, when clocks
 * are faulty.
 *
 * A server *outlasts* its lease if it still considers the lease valid after the others have waited
 * for it to expire. To elect a successor, a quorum of the *others* must have waited for the full
 * lease duration, each by its own clock. So a fast clock does no harm if every such quorum includes
 * a clock that is not fast. With heartbeats, one fast clock is enough: its server may be the only
 * one of that quorum that has granted the latest heartbeat. A slow clock can make only its own
 * server outlast a lease.
 *
 * A server may also outlast its own lease if its wall clock is set back right before its machine
 * sleeps. Then neither the wall clock nor the monotonic clock shows how long the machine slept.
 *
 * Two servers that cannot outlast their leases are never both master. The cluster recovers in time
 * only if a quorum has roughly accurate clocks. Whatever the clocks do, two values are never chosen
 * in one instance.
 */

import type { Uid } from '../../composable-paxos.ts';
import { Invariants } from '../../trace/checker/invariants/checker.ts';
import {
  hasLeaseLayer,
  MIN_RELATIVE_CLOCK_RATE,
  majorityOf,
} from '../../trace/checker/specification.ts';
import type { TraceEvent } from '../../trace/events.ts';
import { mayPreventVoting, type Schedule } from '../schedules/actions.ts';
import { isUnnoticedClockChange, MAX_DRIFT } from '../schedules/schedule.ts';
import type { MachineClock } from '../world/clock.ts';

/** Returns the servers that may consider their lease valid for longer than the others wait. */
export function serversThatMayOutlastLease(
  {
    uids,
    clockRates,
    actions,
    faults,
  }: Pick<Schedule, 'uids' | 'clockRates' | 'actions' | 'faults'>,
  hasHeartbeats = false,
): ReadonlySet<Uid> {
  const rateOf = (uid: Uid) => clockRates[uid] ?? 1;
  const isTooSlow = (uid: Uid) => {
    const others = uids.filter((other) => other !== uid).map(rateOf);
    // The quorum that would finish waiting first.
    const fastest = others.sort((a, b) => b - a).slice(0, majorityOf(uids.length));
    if (fastest.length < majorityOf(uids.length)) return false;
    // The holder gives up its lease early. Its clock is too slow if it uses up that margin.
    const waitingRate = hasHeartbeats ? Math.max(...fastest) : Math.min(...fastest);
    return rateOf(uid) < MIN_RELATIVE_CLOCK_RATE * waitingRate;
  };
  // Whether the server's wall clock is set back during, or close to, a sleep or pause.
  const missesClockChange = (uid: Uid) =>
    actions.some((action) => isUnnoticedClockChange(action, actions, faults) && action.uid === uid);
  return new Set(uids.filter((uid) => isTooSlow(uid) || missesClockChange(uid)));
}

/**
 * Creates an invariant checker for a trace that covers all servers from their first start. The
 * checker allows the servers in `mayOutlastLease` to remain master after a successor was elected.
 */
export function createInvariants(
  uids: readonly Uid[],
  clockRates: Readonly<Record<Uid, number>>,
  mayOutlastLease: ReadonlySet<Uid>,
): Invariants {
  const tracedUids = uids;
  const resumedStates = [] as const; // none, because no trace begins in the middle of a run
  // The checker calls the servers that may outlast their leases `overstayers`.
  const clocks = { rates: clockRates, overstayers: mayOutlastLease };
  return new Invariants(uids, tracedUids, resumedStates, clocks);
}

/**
 * Tells from a run so far whether lease reads must be current: all clocks keep their bounds, and
 * no server turns leases off while another one runs with them.
 */
export class LeaseAssumptions {
  readonly #everWithLeases = new Set<Uid>();
  readonly #runningWithLeases = new Set<Uid>();
  #isBroken: boolean;

  constructor(clockRates: Schedule['clockRates']) {
    this.#isBroken = hasWildClock(clockRates);
  }

  get areKept(): boolean {
    return !this.#isBroken || this.#everWithLeases.size === 0;
  }

  /** Processes the next event. `clock` is that of its server. */
  observe(event: TraceEvent, clock: MachineClock): void {
    const { server } = event;
    this.#isBroken ||= clock.mayHideSleep;
    if (event.event === 'crash' || event.event === 'fail' || event.event === 'stop') {
      this.#runningWithLeases.delete(server);
    }
    if (event.event !== 'start') return;
    if (hasLeaseLayer(event.layers)) {
      this.#everWithLeases.add(server);
      this.#runningWithLeases.add(server);
    } else this.#isBroken ||= this.#everWithLeases.has(server) && this.#runningWithLeases.size > 0;
  }
}

/** Tests whether a clock runs faster or slower than leases assume. */
export function hasWildClock(clockRates: Schedule['clockRates']): boolean {
  return Object.values(clockRates).some((rate) => Math.abs(rate - 1) > MAX_DRIFT);
}

/**
 * Tests whether a quorum of voters has roughly accurate clocks. Only then does the simulator expect
 * the cluster to recover from faults in time.
 */
export function hasQuorumOfAccurateClocks({ uids, clockRates, actions }: Schedule): boolean {
  const isVoter = (uid: Uid) => !actions.some((action) => mayPreventVoting(action, uid));
  const isAccurate = (uid: Uid) => Math.abs((clockRates[uid] ?? 1) - 1) <= MAX_DRIFT;
  return (
    !hasWildClock(clockRates) ||
    uids.filter((uid) => isAccurate(uid) && isVoter(uid)).length >= majorityOf(uids.length)
  );
}
