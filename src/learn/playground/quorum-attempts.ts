/**
 * The data for a lesson in which a proposer runs phase 1 with every possible quorum. The lesson
 * shows that in each quorum, some promise reports the chosen value. It draws one box per quorum,
 * and fills in the result once that quorum has been tried.
 */

import type { Uid } from '../../composable-paxos.ts';
import type { TraceEvent } from '../../trace/events.ts';
import { possibleQuorums, type Scene } from './stage/scene.ts';

/** The box of one quorum. */
export interface QuorumAttempt {
  readonly uids: readonly Uid[];
  /** Whether this quorum has promised in the current round. */
  readonly isNow: boolean;
  /** The text of the box, such as `B reports “apple”`. */
  readonly result: string;
}

/**
 * Returns every minimal quorum, with what its promises have reported about the chosen value. The
 * cluster must have three servers, so that a quorum is two: the proposer, and the sender of one
 * promise.
 */
export function quorumAttempts(scene: Scene, events: readonly TraceEvent[]): QuorumAttempt[] {
  const [chosenValue = ''] = scene.chosen[0]?.values ?? [];
  // The sender and the receiver of each promise that reported an accepted value.
  const reportingPairs = events.flatMap((event) => {
    if (event.event !== 'receive' || event.message.type !== 'promise') return [];
    return event.message.lastAcceptedValue === null ? [] : [[event.from, event.server]];
  });
  return possibleQuorums(scene).map((quorum) => {
    const { uids, knowingUids, isNow } = quorum;
    const attempt = (result: string) => ({ uids, isNow, result });
    const isTried = reportingPairs.some((pair) => uids.every((uid) => pair.includes(uid)));
    if (!isTried) return attempt(isNow ? 'being tried' : 'not tried yet');
    const reporters = knowingUids.length > 1 ? 'both report' : `${knowingUids.join('')} reports`;
    return attempt(`${reporters} “${chosenValue}”`);
  });
}
