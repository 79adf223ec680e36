/**
 * Broken on purpose: servers that each break one rule of membership changes (reconfiguration).
 *
 * A *break* is a deliberate bug, and the field `breaks` describes it. The *founders* are the
 * initial members.
 */

import { digestOf } from '../../../beyond/store/links.ts';
import type { VotersAndNonVoters } from '../../../beyond/store/members-link.ts';
import type { ChangeMessage } from '../../../beyond/store/messages.ts';
import { MembersMasterReplica, MembersReplica } from '../../../beyond/store/replicas.ts';
import { combineDigests, type SnapshotSource } from '../../../beyond/store/snapshot.ts';
import { quorumOf, type Uid } from '../../../composable-paxos.ts';
import type { ClientAddress } from '../../../environment.ts';
import { SmallMembersStoreReplica } from '../replicas.ts';
import { defineBugs } from './layers.ts';

/** The membership breaks. Each lists the invariants that it may violate first. */
export const MEMBERSHIP_BUGS = defineBugs(['members'], {
  'quorum-of-founders': {
    breaks: 'a quorum is counted as before the members changed',
    invariants: [10, 12],
    replicaClass: class QuorumOfFounders extends MembersReplica {
      override get quorum(): number {
        return quorumOf(this.configuredServers.length);
      }
    },
  },
  'members-of-yesterday': {
    breaks: 'a server reads once who may vote, and not again for each instance',
    invariants: [5, 9, 10, 12],
    replicaClass: class MembersOfYesterday extends MembersReplica {
      #cachedMembers: VotersAndNonVoters | null = null;

      /** The members of the open instance. Here they are cached forever. */
      protected override get votersAndNonVoters(): VotersAndNonVoters {
        this.#cachedMembers ??= super.votersAndNonVoters;
        return this.#cachedMembers;
      }
    },
  },
  'everybody-votes': {
    breaks: 'servers that should only listen vote, and are counted',
    invariants: [5],
    replicaClass: class EverybodyVotes extends MembersReplica {
      /** Returns whether a server's promises and acceptances count. */
      protected override isVoter(): boolean {
        return true;
      }
    },
  },
  'snapshot-without-members': {
    breaks: 'a snapshot does not contain the members',
    invariants: [11],
    replicaClass: class SnapshotWithoutMembers extends SmallMembersStoreReplica {
      protected override takeSnapshot(): SnapshotSource {
        const { head } = super.takeSnapshot();
        const { membership: _, ...chain } = head.chain;
        const pieces = [...this.captureStatePieces()];
        const state = this.createStateBuilder();
        for (const piece of pieces) state.add(piece);
        const digest = combineDigests(digestOf(chain), state.digest);
        return { head: { ...head, chain, digest }, pieces };
      }
    },
    store: true,
  },
  'lease-ends-with-member': {
    breaks: 'when a master is removed, the others do not wait for the end of its lease',
    invariants: [8, 9],
    replicaClass: class LeaseEndsWithMember extends MembersMasterReplica {
      /** The holder of the lease that this server must honour, or null. */
      protected override get activeLeaseHolder(): Uid | null {
        const holder = super.activeLeaseHolder;
        return holder !== null && this.uids.includes(holder) ? holder : null;
      }
    },
    leases: true,
  },
  'name-given-twice': {
    breaks: 'the name of a removed server is given to a new one, with an empty disk',
    invariants: [5, 10],
    replicaClass: class NameGivenTwice extends MembersReplica {
      /** The current membership. `used` should list every name that was ever a member. */
      protected override get currentMembership() {
        const { members, of } = super.currentMembership;
        return { members, of, used: Object.keys(members) };
      }
    },
  },
  'answers-too-early': {
    breaks: 'a change is reported as done before a quorum of the new members has it on disk',
    invariants: [9],
    replicaClass: class AnswersTooEarly extends MembersReplica {
      /** Returns whether a server has saved the change. */
      protected override hasAdvancedPast(): boolean {
        return true;
      }
    },
  },
  'change-without-asking': {
    breaks: 'a change is made without asking whether the new members are running',
    invariants: [10],
    replicaClass: class ChangesWithoutAsking extends MembersReplica {
      /** Returns why the change could stall the cluster. Null means that it is safe. */
      protected override reasonChangeIsUnsafe(): null {
        return null;
      }
    },
  },
  'refuses-by-itself': {
    breaks: 'a server refuses a change permanently without reading the chain',
    invariants: [9],
    replicaClass: class RefusesByItself extends MembersReplica {
      /** Refuses a change permanently, without first checking that this server is up to date. */
      protected override refusePermanently(
        client: ClientAddress,
        { requestId }: ChangeMessage,
        why: string,
      ): void {
        this.refuseClient(client, requestId, { why, master: null, isFinal: true });
      }
    },
  },
});
