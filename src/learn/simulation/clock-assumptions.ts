/**
 * The clock assumptions of master leases: which guarantees hold, and for which servers, when clocks
 * are faulty.
 *
 * A server *outlasts* its lease if it still considers it valid after the others have waited for it
 * to expire. To elect a successor, a quorum of the *others* must have waited, each a whole window
 * by its own clock. So one fast clock does no harm if every quorum has another clock that is not
 * fast, and a slow clock harms only its own server's lease. The same is true of a machine whose
 * wall clock is set back right before it sleeps: neither of its clocks shows how long it slept.
 *
 * Two servers that cannot outlast their leases are never both master. The cluster recovers in time
 * only if a quorum has roughly accurate clocks. Whatever the clocks do, two values are never
 * chosen.
 */
import { quorumOf, type Uid } from '../../composable-paxos.ts';
import { HOLDER_WINDOW_MS, LEASE_WINDOW_MS } from '../../master-strategy.ts';
import { type Action, isUnnoticedClockChange, MAX_DRIFT, type Schedule } from './schedule.ts';

/** Returns the servers that may consider their lease valid for longer than the others wait. */
export function serversThatMayOutlastLease({
  uids,
  clockRates,
  actions,
  faults,
}: Pick<Schedule, 'uids' | 'clockRates' | 'actions' | 'faults'>): ReadonlySet<Uid> {
  const rateOf = (uid: Uid) => clockRates[uid] ?? 1;
  const isTooSlow = (uid: Uid) => {
    const others = uids.filter((other) => other !== uid).map(rateOf);
    const fastest = others.sort((a, b) => b - a).slice(0, quorumOf(uids.length));
    if (fastest.length < quorumOf(uids.length)) return false;
    // The holder uses a shorter window than the others wait. Its clock is too slow if that margin
    // is used up.
    return rateOf(uid) < (HOLDER_WINDOW_MS / LEASE_WINDOW_MS) * Math.min(...fastest);
  };
  const missesClockChange = (uid: Uid) =>
    actions.some((action) => isUnnoticedClockChange(action, actions, faults) && action.uid === uid);
  return new Set(uids.filter((uid) => isTooSlow(uid) || missesClockChange(uid)));
}

/**
 * Actions that may leave a server unable to vote for a long time. `spoil` injects a permanent
 * fault.
 */
const VOTE_LOSING_ACTIONS: readonly Action['do'][] = ['spoil', 'lose disk', 'flip bit'];

/** Tests whether a quorum of voters has roughly accurate clocks, so the cluster must recover. */
export function hasQuorumOfAccurateClocks({ uids, clockRates, actions }: Schedule): boolean {
  const isVoter = (uid: Uid) =>
    !actions.some(
      (action) => VOTE_LOSING_ACTIONS.includes(action.do) && 'uid' in action && action.uid === uid,
    );
  const isAccurate = (uid: Uid) => Math.abs((clockRates[uid] ?? 1) - 1) <= MAX_DRIFT;
  const hasInaccurateClock = !uids.every(isAccurate);
  return (
    !hasInaccurateClock ||
    uids.filter((uid) => isAccurate(uid) && isVoter(uid)).length >= quorumOf(uids.length)
  );
}
