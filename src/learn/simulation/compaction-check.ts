/**
 * Checks compaction in a leaderless cluster. Traces do not show which instances a snapshot
 * replaces, so this class inspects the replicas. Snapshots are taken at a *barrier*, a command that
 * conflicts with all others. All snapshots taken at one barrier must replace the same instances,
 * and a server must never vote again in an instance that its snapshot replaces. The vote itself is
 * reported, because it leads to two chosen values only together with other faults.
 */
import { ExecutedSet } from '../../beyond/leaderless/order.ts';
import type { TraceEvent } from '../../beyond/trace/events.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Machine } from './machine.ts';
import { SmallLeaderlessReplica } from './replicas.ts';

export class CompactionCheck {
  /** By barrier: the instances that the first snapshot taken there replaces. */
  readonly #replacedByBarrier = new Map<number, string>();
  /** By server: the instances that its snapshot replaces, if it has had one since it started. */
  readonly #replacedByServer = new Map<Uid, ExecutedSet>();

  /** Returns the invariant that this event violates and an explanation, or null. */
  findViolation(
    event: TraceEvent,
    { replica, members }: Machine,
  ): readonly [invariant: number, why: string] | null {
    if (!(replica instanceof SmallLeaderlessReplica)) return null;
    switch (event.event) {
      case 'start':
        this.#replacedByServer.delete(event.server);
        return null;
      case 'snapshot': {
        // `includes` describes the replica's current snapshot.
        const { moment: barrier, replaced } = replica.includes;
        // On a slow disk, the server may already have a later snapshot.
        if (event.what === 'reading' || barrier !== event.instanceNumber) return null;
        const compacted = new ExecutedSet(members.length);
        compacted.merge(replaced);
        this.#replacedByServer.set(event.server, compacted);
        return event.what === 'taken'
          ? this.#compareWithFirstSnapshot(barrier, JSON.stringify(replaced))
          : null;
      }
      // These events are votes. `seen` is a reply to a pre-accept.
      case 'seen':
      case 'promise':
      case 'accept': {
        const isCompacted =
          this.#replacedByServer.get(event.server)?.has(event.instanceNumber) === true;
        return isCompacted ? [5, `its snapshot has replaced #${event.instanceNumber}`] : null;
      }
      default:
        return null;
    }
  }

  #compareWithFirstSnapshot(barrier: number, replaced: string): readonly [number, string] | null {
    const expected = this.#replacedByBarrier.get(barrier) ?? replaced;
    this.#replacedByBarrier.set(barrier, expected);
    if (expected === replaced) return null;
    const difference = `${replaced}, and another one ${expected}`;
    return [11, `its snapshot at barrier #${barrier} replaces ${difference}`];
  }
}
