/** Broken on purpose: leaderless servers with bugs in compaction. */

import type { ExecutedSet } from '../../epaxos/order.ts';
import { Thrifty } from '../../epaxos/thrifty.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { SmallLeaderlessReplica } from '../world/replicas.ts';
import { defineBugs } from './bug.ts';

/** An owner that recreates a compacted instance when it falls back to the slow path. */
class RecreatesOnSlowPath extends SmallLeaderlessReplica {
  #isEnteringSlowPath = false;

  protected override isCompacted(instanceNumber: number): boolean {
    return !this.#isEnteringSlowPath && super.isCompacted(instanceNumber);
  }

  /** Recreates the instance if it was compacted, and then falls back to the slow path. */
  protected override fallBackToSlowPath(instanceNumber: number): void {
    this.#isEnteringSlowPath = true;
    this.getOrCreateInstance(instanceNumber);
    this.#isEnteringSlowPath = false;
    super.fallBackToSlowPath(instanceNumber);
  }

  /** Lets a subclass call the base class's `discardInstance`, and so skip the `Thrifty` layer. */
  protected discardBypassingThrifty(instanceNumber: number): void {
    super.discardInstance(instanceNumber);
  }
}

export const COMPACTION_BUGS = defineBugs(['leaderless'], {
  'forgets-what-others-lack': {
    description: 'a snapshot replaces instances that other servers may not know',
    invariants: [
      INVARIANT.agreement,
      INVARIANT.stability,
      INVARIANT.oneValuePerId,
      INVARIANT.promisesOnlyGrow,
      INVARIANT.liveness,
      INVARIANT.sameState,
      INVARIANT.sameExecutionOrder,
    ],
    replicaClass: class ForgetsWhatOthersLack extends SmallLeaderlessReplica {
      /** Snapshots every executed instance, not only those up to the latest barrier. */
      protected override get executedUpToBarrier(): ExecutedSet['serialized'] {
        return this.executedInstances.serialized;
      }
    },
  },
  'votes-where-it-forgot': {
    description: 'a server treats a compacted instance as a new one',
    invariants: [
      INVARIANT.agreement,
      INVARIANT.stability,
      INVARIANT.oneValuePerId,
      INVARIANT.promisesOnlyGrow,
      INVARIANT.correctReplies,
      INVARIANT.liveness,
      INVARIANT.sameExecutionOrder,
    ],
    replicaClass: class VotesWhereItForgot extends SmallLeaderlessReplica {
      /** Denies that any instance was compacted, so the server may vote in it a second time. */
      protected override isCompacted(): boolean {
        return false;
      }
    },
  },
  'begins-again': {
    description: 'after a snapshot, an owner reuses the number of an old instance',
    invariants: [INVARIANT.noServerFails, INVARIANT.oneValuePerId, INVARIANT.promisesOnlyGrow],
    replicaClass: class BeginsAgain extends SmallLeaderlessReplica {
      /** Marks a snapshot's instances as executed, but does not prevent reuse of their numbers. */
      protected override markExecuted(instances: ExecutedSet['serialized']): void {
        this.executedInstances.merge(instances);
      }
    },
  },
  // To "hurry" is to fall back to the slow path, here in an instance that was compacted.
  'hurries-where-it-forgot': {
    description: 'with --thrifty, a late reply recreates an instance that a snapshot has replaced',
    invariants: [
      INVARIANT.agreement,
      INVARIANT.stability,
      INVARIANT.promisesOnlyGrow,
      INVARIANT.correctReplies,
      INVARIANT.sameExecutionOrder,
    ],
    replicaClass: class HurriesWhereItForgot extends Thrifty(RecreatesOnSlowPath) {
      /** Bypasses `Thrifty`, which therefore keeps waiting for replies in this instance. */
      protected override discardInstance(instanceNumber: number): void {
        this.discardBypassingThrifty(instanceNumber);
      }
    },
  },
});
