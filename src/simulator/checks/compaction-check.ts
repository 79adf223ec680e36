/**
 * Checks compaction in a leaderless cluster. A snapshot *replaces* the executed instances that it
 * covers: the server discards them. Traces do not show which instances those are, so this class
 * inspects the replicas.
 *
 * All snapshots taken at one barrier must replace the same instances. And a server must never vote
 * again in an instance that its snapshot replaces. Such a vote is reported as a violation at once,
 * although it would lead to two chosen values only after further faults.
 */

import type { Uid } from '../../composable-paxos.ts';
import { ExecutedSet } from '../../epaxos/order.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import type { TraceEvent } from '../../trace/events.ts';
import type { Machine } from '../world/machine.ts';
import { SmallLeaderlessReplica } from '../world/replicas.ts';

export class CompactionCheck {
  /**
   * Maps a barrier's instance number to the instances that its first snapshot replaces, as JSON.
   */
  readonly #replacedByBarrier = new Map<number, string>();
  /** Maps each server to the instances that its snapshot replaces. A restart clears the entry. */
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
        const { moment, replaced } = replica.includes;
        // On a slow disk, the server may already have a later snapshot.
        if (event.what === 'reading' || moment !== event.instanceNumber) return null;
        const compacted = new ExecutedSet(members.length);
        compacted.merge(replaced);
        this.#replacedByServer.set(event.server, compacted);
        return event.what === 'taken'
          ? this.#compareWithFirstSnapshot(event.server, moment, JSON.stringify(replaced))
          : null;
      }
      // The three kinds of vote: a pre-accept reply, a promise, and an acceptance.
      case 'seen':
      case 'promise':
      case 'accept': {
        const isCompacted =
          this.#replacedByServer.get(event.server)?.has(event.instanceNumber) === true;
        if (!isCompacted) return null;
        const vote = `${event.server} votes in instance ${event.instanceNumber}`;
        return [INVARIANT.promisesOnlyGrow, `${vote}, which its snapshot has already replaced`];
      }
      default:
        return null;
    }
  }

  #compareWithFirstSnapshot(
    server: Uid,
    barrier: number,
    replaced: string,
  ): readonly [number, string] | null {
    const expected = this.#replacedByBarrier.get(barrier) ?? replaced;
    this.#replacedByBarrier.set(barrier, expected);
    if (expected === replaced) return null;
    const why =
      `the snapshot of ${server} at instance ${barrier} replaces the instances ${replaced}, ` +
      `but the first snapshot taken at that instance replaces ${expected}`;
    return [INVARIANT.sameState, why];
  }
}
