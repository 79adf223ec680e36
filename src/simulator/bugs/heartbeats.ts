/** Broken on purpose: replicas with heartbeats, each without one of the safety rules. */

import type { Uid } from '../../composable-paxos.ts';
import { HOLDER_SHARE } from '../../heartbeat-strategy.ts';
import type { PeerMessage, Prepare } from '../../messages.ts';
import { ReplicatedValue } from '../../replicated-value.ts';
import { MembersHeartbeatReplica } from '../../store/replicas.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { FAULT } from '../schedules/fault-names.ts';
import { HeartbeatReplica } from '../world/replicas.ts';
import { type Bug, defineBugs } from './bug.ts';

const TWO_MASTERS = { invariants: [INVARIANT.oneMaster], faults: [FAULT.partitions] };

const FIXED_MEMBERS_BUGS = defineBugs(['leases', 'heartbeats'], {
  'grants-bind-nobody': {
    description: 'a server that has granted a heartbeat still promises to other proposers',
    ...TWO_MASTERS,
    replicaClass: class GrantsBindNobody extends HeartbeatReplica {
      protected override receivePrepare(from: Uid, message: Prepare): void {
        ReplicatedValue.prototype['receivePrepare'].call(this, from, message);
      }
    },
  },
  'grants-after-promise': {
    description: 'a server grants a heartbeat although it has promised to a rival',
    ...TWO_MASTERS,
    replicaClass: class GrantsAfterPromise extends HeartbeatReplica {
      protected override get mayGrant(): boolean {
        return this.isAllowedToVote;
      }
    },
  },
  'one-grant-suffices': {
    description: 'one grant of a heartbeat counts as a quorum',
    ...TWO_MASTERS,
    replicaClass: class OneGrantSuffices extends HeartbeatReplica {
      override receive(from: Uid, message: PeerMessage): void {
        const senders = message.type === 'heartbeat_answer' ? this.uids : [from];
        for (const sender of senders) super.receive(sender, message);
      }
    },
  },
  'lease-from-answer': {
    description: 'a lease counts from the answer to a heartbeat, not from the sending',
    ...TWO_MASTERS,
    replicaClass: class LeaseFromAnswer extends HeartbeatReplica {
      override receive(from: Uid, message: PeerMessage): void {
        if (message.type !== 'heartbeat_answer') return super.receive(from, message);
        const answer = { ...message, sentAtMs: this.environment.clock.now() };
        // The holder's own grant must be as recent as its peer's.
        if (from !== this.uid) super.receive(this.uid, answer);
        super.receive(from, answer);
      }
    },
  },
  'no-margin-for-drift': {
    description: 'a master relies on the whole window of a heartbeat',
    ...TWO_MASTERS,
    faults: [FAULT.partitions, FAULT.clockDrift],
    firstSeed: 61,
    replicaClass: class NoMarginForDrift extends HeartbeatReplica {
      override receive(from: Uid, message: PeerMessage): void {
        if (message.type !== 'heartbeat_answer') return super.receive(from, message);
        const marginMs = (1 - HOLDER_SHARE) * this.windowMs;
        super.receive(from, { ...message, sentAtMs: message.sentAtMs + marginMs });
      }
    },
  },
  'own-window': {
    description: "a server honours a heartbeat for its own --lease, not for the holder's",
    firstSeed: 7,
    ...TWO_MASTERS,
    replicaClass: class OwnWindow extends HeartbeatReplica {
      override receive(from: Uid, message: PeerMessage): void {
        const { windowMs } = this;
        super.receive(from, message.type === 'heartbeat' ? { ...message, windowMs } : message);
      }
    },
  },
  'guesses-the-window': {
    description: 'a server that has heard no heartbeat yet assumes its own window, not the longest',
    ...TWO_MASTERS,
    faults: [FAULT.partitions, FAULT.crashes],
    firstSeed: 16,
    replicaClass: class GuessesTheWindow extends HeartbeatReplica {
      protected override startHonouringLease(windowMs = this.windowMs): void {
        super.startHonouringLease(windowMs);
      }
    },
  },
  'lease-survives-restart': {
    description: 'a restarted holder sends heartbeats for its old lease, and so reuses number 1',
    invariants: [INVARIANT.adoptsAcceptedValue],
    faults: [FAULT.crashes],
    replicaClass: class LeaseSurvivesRestart extends HeartbeatReplica {
      override start(): void {
        super.start();
        if (this.isHolder) this.keepBeating();
      }

      protected override get isHolder(): boolean {
        return this.chain.lease?.holder === this.uid;
      }
    },
  },
});

const CHANGING_MEMBERS_BUGS = defineBugs(['leases', 'heartbeats', 'members'], {
  'grants-after-change': {
    description: 'a server grants a heartbeat although it has accepted a change of the members',
    invariants: [INVARIANT.oneMaster],
    firstSeed: 8,
    replicaClass: class GrantsAfterChange extends MembersHeartbeatReplica {
      protected override get hasAcceptedChange(): boolean {
        return false;
      }
    },
  },
  'no-wait-after-change': {
    description: 'new members elect a master without waiting for the grants of the old ones',
    invariants: [INVARIANT.oneMaster],
    firstSeed: 2,
    replicaClass: class NoWaitAfterChange extends MembersHeartbeatReplica {
      protected override outlastOldGrants(): void {}
    },
  },
  'grants-from-ahead': {
    description: 'a holder counts grants from later instances, where the members may differ',
    invariants: [INVARIANT.oneMaster],
    firstSeed: 65,
    replicaClass: class GrantsFromAhead extends MembersHeartbeatReplica {
      override receive(from: Uid, message: PeerMessage): void {
        if (message.type !== 'heartbeat_answer') return super.receive(from, message);
        const instanceNumber = Math.min(message.instanceNumber, this.instanceNumber);
        super.receive(from, { ...message, instanceNumber });
      }
    },
  },
});

export const HEARTBEAT_BUGS: readonly Bug[] = [...FIXED_MEMBERS_BUGS, ...CHANGING_MEMBERS_BUGS];
