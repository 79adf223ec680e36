/**
 * Broken on purpose: leaderless (EPaxos) servers with bugs in compaction, which replaces executed
 * instances by a snapshot. The *owner* of an instance is the server that proposed its command. Each
 * bug's key is its name on the command line, and its `description` says what it does.
 *
 * Each bug extends `SmallLeaderlessReplica`, the correct replica with small limits for simulation.
 * The `Thrifty` mixin (`--thrifty`) sends a message to only as many servers as a quorum needs.
 */

import type { ExecutedSet } from '../../../beyond/leaderless/order.ts';
import { Thrifty } from '../../../beyond/leaderless/thrifty.ts';
import { INVARIANT } from '../../checker/invariants/numbers.ts';
import { SmallLeaderlessReplica } from '../replicas.ts';
import { defineBugs } from './layers.ts';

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

  /** Lets a subclass call the base class's `discardInstance`, and so skip the `Thrifty` mixin. */
  protected discardBypassingThrifty(instanceNumber: number): void {
    super.discardInstance(instanceNumber);
  }
}

/**
 * The bugs, which need a cluster with the feature `leaderless`. In the simulator, each bug must
 * cause a violation of one of its `invariants`.
 */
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
      /**
       * The instances that a snapshot replaces. A correct server includes only the instances up to
       * the latest *barrier*: a command before which all servers execute exactly the same commands.
       * The broken server includes every instance that it has executed.
       */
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
