/** The boxes of the lesson that tries every quorum. A box shows a result only once it is tried. */
import type { TraceEvent } from '../../beyond/trace/events.ts';
import type { Uid } from '../../composable-paxos.ts';
import { possibleQuorums, type Scene } from './scene.ts';

export interface QuorumAttempt {
  readonly uids: readonly Uid[];
  /** Whether this quorum has promised in the current round. */
  readonly isNow: boolean;
  readonly result: string;
}

/** Returns every minimal quorum, with what its promises have reported about the chosen value. */
export function quorumAttempts(scene: Scene, events: readonly TraceEvent[]): QuorumAttempt[] {
  const [value = ''] = scene.chosen[0]?.values ?? [];
  const reports = events.flatMap((event) => {
    if (event.event !== 'receive' || event.message.type !== 'promise') return [];
    return event.message.lastAcceptedValue === null ? [] : [[event.from, event.server]];
  });
  return possibleQuorums(scene).map(({ uids, know, isNow }) => {
    const isTried = reports.some((ends) => uids.every((uid) => ends.includes(uid)));
    if (!isTried) return { uids, isNow, result: isNow ? 'being tried' : 'not tried yet' };
    const reporters = know.length > 1 ? 'both report' : `${know.join('')} reports`;
    return { uids, isNow, result: `${reporters} “${value}”` };
  });
}
