/**
 * Checks compaction in a leaderless (EPaxos) cluster. Traces do not show which instances a snapshot
 * replaces, so this class inspects the replicas.
 *
 * Snapshots are taken at a *barrier*, a command that conflicts with all others. All snapshots taken
 * at one barrier must replace the same instances. And a server must never vote again in an instance
 * that its snapshot replaces. Such a vote is reported at once, although it causes two chosen values
 * only together with other faults.
 */
import { ExecutedSet } from '../../beyond/leaderless/order.ts';
import type { TraceEvent } from '../../beyond/trace/events.ts';
import type { Uid } from '../../composable-paxos.ts';
import { INVARIANT } from '../checker/invariants/numbers.ts';
import type { Machine } from './machine.ts';
import { SmallLeaderlessReplica } from './replicas.ts';

/** The trace event with which a server records its reply to a pre-accept. */
const PRE_ACCEPT_EVENT = 'seen';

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
        const { includes: currentSnapshot } = replica;
        const { moment: barrier, replaced } = currentSnapshot;
        const isDownloadInProgress = event.what === 'reading';
        // On a slow disk, the server may already have a later snapshot.
        if (isDownloadInProgress || barrier !== event.instanceNumber) return null;
        const compacted = new ExecutedSet(members.length);
        compacted.merge(replaced);
        this.#replacedByServer.set(event.server, compacted);
        return event.what === 'taken'
          ? this.#compareWithFirstSnapshot(barrier, JSON.stringify(replaced))
          : null;
      }
      // The three kinds of vote: a pre-accept reply, a promise, and an acceptance.
      case PRE_ACCEPT_EVENT:
      case 'promise':
      case 'accept': {
        const isCompacted =
          this.#replacedByServer.get(event.server)?.has(event.instanceNumber) === true;
        if (!isCompacted) return null;
        return [INVARIANT.promisesOnlyGrow, `its snapshot has replaced #${event.instanceNumber}`];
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
    return [INVARIANT.sameState, `its snapshot at barrier #${barrier} replaces ${difference}`];
  }
}
