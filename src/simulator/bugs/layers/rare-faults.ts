/** Broken on purpose: replicas that mishandle disk faults, mixed flags or forged messages. */
import type { Link } from '../../../chain.ts';
import { RESERVED_NUMBER } from '../../../composable-paxos.ts';
import { safeInstance } from '../../../layers/lost-disk/rejoin-strategy.ts';
import { clusterName, isInstanceMessage, type PeerMessage } from '../../../messages.ts';
import { INVARIANT } from '../../../trace/checker/invariants/numbers.ts';
import { highestNumberIn, MAX_NUMBER_LEAP } from '../../../validation/plausibility.ts';
import { FAULT } from '../../schedules/fault-names.ts';
import { MasterReplica, PlainReplica } from '../../world/replicas.ts';
import { BASIC_CLUSTER, defineBugs } from '../bug.ts';

/**
 * Returns a replica class that resumes voting too soon after a disk loss. `instancesEarly` is the
 * number of instances by which it is early.
 */
function votesTooSoon(instancesEarly: number) {
  return class VotesTooSoon extends PlainReplica {
    protected override safeInstance(openInstances: readonly number[]): number | null {
      const safe = super.safeInstance(openInstances);
      return safe === null ? null : safe - instancesEarly;
    }
  };
}

export const RARE_FAULT_BUGS = defineBugs(BASIC_CLUSTER, {
  amnesia: {
    description: 'a server that has lost its disk keeps voting',
    invariants: [INVARIANT.promisesOnlyGrow],
    faults: [FAULT.lostDisks],
    replicaClass: class Amnesia extends PlainReplica {
      override get isAllowedToVote(): boolean {
        return true;
      }
    },
  },
  'asks-too-few': {
    description: 'a server that has lost its disk polls too few peers before it votes again',
    firstSeed: 33,
    invariants: [INVARIANT.promisesOnlyGrow],
    faults: [FAULT.lostDisks, FAULT.partitions, FAULT.messageLoss],
    replicaClass: class AsksTooFew extends PlainReplica {
      protected override safeInstance(openInstances: readonly number[]): number | null {
        return safeInstance(openInstances, this.quorum - 1);
      }
    },
  },
  'asks-itself': {
    description: 'a server that has lost its disk counts itself among the peers that it polls',
    firstSeed: 33,
    invariants: [INVARIANT.promisesOnlyGrow],
    faults: [FAULT.lostDisks, FAULT.partitions, FAULT.messageLoss],
    replicaClass: class AsksItself extends PlainReplica {
      protected override safeInstance(openInstances: readonly number[]): number | null {
        return super.safeInstance([...openInstances, this.instanceNumber]);
      }
    },
  },
  'votes-in-that-too': {
    description:
      "after losing its disk, a server votes from its peers' highest undecided instance on",
    invariants: [INVARIANT.promisesOnlyGrow],
    faults: [FAULT.lostDisks, FAULT.messageLoss],
    replicaClass: votesTooSoon(2),
  },
  'votes-in-the-next': {
    description:
      "after losing its disk, a server votes from one past its peers' highest undecided instance",
    invariants: [INVARIANT.promisesOnlyGrow],
    firstSeed: 153, // earlier seeds do not expose the bug
    faults: [FAULT.lostDisks, FAULT.highLatency, FAULT.messageLoss],
    replicaClass: votesTooSoon(1),
  },
  'no-directory-sync': {
    description: 'the directory is not synced after the rename, so a power cut can undo it',
    invariants: [INVARIANT.saveBeforeSend],
    skippedSaveSteps: ['sync directory'],
  },
  'no-file-sync': {
    description: 'the new state file is not synced before it replaces the old one',
    invariants: [INVARIANT.saveBeforeSend],
    skippedSaveSteps: ['sync'],
  },
  'no-checksum': {
    description: 'a damaged state file is trusted',
    invariants: [INVARIANT.promisesOnlyGrow, INVARIANT.sameState],
    faults: [FAULT.bitFlips],
    skippedSaveSteps: ['checksum'],
  },
  'mode-unsaid': {
    description: 'servers with leases and servers without them accept messages from each other',
    invariants: [INVARIANT.oneMaster, INVARIANT.correctReplies],
    leases: true,
    faults: [FAULT.mismatchedLeaseFlags, FAULT.partitions],
    replicaClass: class ModeUnsaid extends MasterReplica {
      override get cluster(): string {
        return clusterName(this.uids, /* hasLeases */ false);
      }
    },
  },
  'every-number': {
    description: 'a proposal number is trusted, however far it is above every number seen',
    invariants: [INVARIANT.liveness],
    faults: [FAULT.forgedMessages],
    replicaClass: class BelievesEveryNumber extends PlainReplica {
      protected override isImplausible(message: PeerMessage): boolean {
        return message.type === 'catchup' && super.isImplausible(message);
      }
    },
  },
  'doubts-for-ever': {
    description: 'a proposal number that was rejected once as too high is rejected forever',
    firstSeed: 38,
    invariants: [INVARIANT.liveness],
    faults: [FAULT.forgedMessages, FAULT.faultyMinority],
    replicaClass: class DoubtsForEver extends PlainReplica {
      #highestTrusted = RESERVED_NUMBER;

      protected override isImplausible(message: PeerMessage): boolean {
        if (!isInstanceMessage(message) || message.instanceNumber !== this.instanceNumber) {
          return super.isImplausible(message);
        }
        const number = highestNumberIn(message);
        const highest = Math.max(this.#highestTrusted, this.acceptorState.promisedId?.number ?? 0);
        if (number > highest + MAX_NUMBER_LEAP) return true;
        this.#highestTrusted = Math.max(highest, number);
        return false;
      }

      protected override advanced(link: Link | null): void {
        this.#highestTrusted = RESERVED_NUMBER;
        super.advanced(link);
      }
    },
  },
  'every-instance': {
    description: 'a replica jumps to any instance, however far ahead',
    invariants: [INVARIANT.stability],
    faults: [FAULT.forgedMessages],
    replicaClass: class BelievesEveryInstance extends PlainReplica {
      protected override isImplausible(message: PeerMessage): boolean {
        return message.type !== 'catchup' && super.isImplausible(message);
      }
    },
  },
});
