/**
 * Broken on purpose: leaderless servers with bugs in compaction.
 *
 * A *break* is a deliberate bug. In each definition, `breaks` describes it, and `invariants` lists
 * those that it may violate first. *Compaction* replaces executed EPaxos instances by a snapshot; a
 * compacted instance is *forgotten*.
 */

import type { ExecutedSet } from '../../../beyond/leaderless/order.ts';
import { Thrifty } from '../../../beyond/leaderless/thrifty.ts';
import { SmallLeaderlessReplica } from '../replicas.ts';
import { defineBugs } from './layers.ts';

/** An owner that recreates a compacted instance when it falls back to the slow path (`fallBackToSlowPath`). */
class HurriesAnywhere extends SmallLeaderlessReplica {
  #isEnteringSlowPath = false;

  protected override isCompacted(instanceNumber: number): boolean {
    return !this.#isEnteringSlowPath && super.isCompacted(instanceNumber);
  }

  /** Falls back to the slow path, and recreates the instance on the way. */
  protected override fallBackToSlowPath(instanceNumber: number): void {
    this.#isEnteringSlowPath = true;
    this.getOrCreateInstance(instanceNumber);
    this.#isEnteringSlowPath = false;
    super.fallBackToSlowPath(instanceNumber);
  }

  /** Calls `discardInstance` of this class, bypassing the layers above it. */
  protected dropBelow(instanceNumber: number): void {
    super.discardInstance(instanceNumber);
  }
}

/** The compaction breaks. Invariant 0 means that a server stops although its disk works. */
export const COMPACTION_BUGS = defineBugs(['leaderless'], {
  'forgets-what-others-lack': {
    breaks: 'a snapshot replaces instances that other servers may not know',
    invariants: [1, 2, 4, 5, 10, 11, 13],
    replicaClass: class ForgetsWhatOthersLack extends SmallLeaderlessReplica {
      /** The instances that a snapshot replaces. Here: all that this server alone has executed. */
      protected override get executedUpToBarrier(): ExecutedSet['serialized'] {
        return this.executedInstances.serialized;
      }
    },
  },
  'votes-where-it-forgot': {
    breaks: 'a server treats a compacted instance as a new one',
    invariants: [1, 2, 4, 5, 9, 10, 13],
    replicaClass: class VotesWhereItForgot extends SmallLeaderlessReplica {
      protected override isCompacted(): boolean {
        return false;
      }
    },
  },
  'begins-again': {
    breaks: 'after a snapshot, an owner reuses the number of an old instance',
    invariants: [0, 4, 5],
    replicaClass: class BeginsAgain extends SmallLeaderlessReplica {
      /** Marks a snapshot's instances as executed, but does not reserve their numbers. */
      protected override markExecuted(done: ExecutedSet['serialized']): void {
        this.executedInstances.merge(done);
      }
    },
  },
  'hurries-where-it-forgot': {
    breaks: 'with --thrifty, a late answer recreates an instance that a snapshot has replaced',
    invariants: [1, 2, 5, 9, 13],
    replicaClass: class HurriesWhereItForgot extends Thrifty(HurriesAnywhere) {
      /** Bypasses `Thrifty`, which therefore keeps waiting for replies in this instance. */
      protected override discardInstance(instanceNumber: number): void {
        this.dropBelow(instanceNumber);
      }
    },
  },
});
