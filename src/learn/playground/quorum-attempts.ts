/**
 * The data for a lesson in which a proposer tries every possible quorum, to show that each of them
 * reports the chosen value. The lesson has one box per quorum, which shows a result only once that
 * quorum has been tried.
 */
import type { TraceEvent } from '../../beyond/trace/events.ts';
import type { Uid } from '../../composable-paxos.ts';
import { possibleQuorums, type Scene } from './scene.ts';

export interface QuorumAttempt {
  readonly uids: readonly Uid[];
  /** Whether this quorum has promised in the current round. */
  readonly isNow: boolean;
  /** The text of the box, such as `B reports “apple”`. */
  readonly result: string;
}

/** Returns every minimal quorum, with what its promises have reported about the chosen value. */
export function quorumAttempts(scene: Scene, events: readonly TraceEvent[]): QuorumAttempt[] {
  const [value = ''] = scene.chosen[0]?.values ?? [];
  // The sender and the receiver of each promise that reported an accepted value.
  const reports = events.flatMap((event) => {
    if (event.event !== 'receive' || event.message.type !== 'promise') return [];
    return event.message.lastAcceptedValue === null ? [] : [[event.from, event.server]];
  });
  return possibleQuorums(scene).map(({ uids, know: acceptors, isNow }) => {
    const isTried = reports.some((ends) => uids.every((uid) => ends.includes(uid)));
    if (!isTried) return { uids, isNow, result: isNow ? 'being tried' : 'not tried yet' };
    const reporters = acceptors.length > 1 ? 'both report' : `${acceptors.join('')} reports`;
    return { uids, isNow, result: `${reporters} “${value}”` };
  });
}
