/** Broken on purpose: servers that each have one bug in membership changes. */

import { quorumOf, type Uid } from '../../composable-paxos.ts';
import type { ClientAddress } from '../../environment.ts';
import { combineDigests, type SnapshotSource } from '../../store/log/snapshot.ts';
import { digestOf } from '../../store/messages/links.ts';
import type { VotersAndNonVoters } from '../../store/messages/members-link.ts';
import type { ChangeMessage } from '../../store/messages/messages.ts';
import { MembersMasterReplica, MembersReplica } from '../../store/replicas.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { SmallMembersStoreReplica } from '../world/replicas.ts';
import { defineBugs } from './bug.ts';

export const MEMBERSHIP_BUGS = defineBugs(['members'], {
  'quorum-of-founders': {
    description: 'the quorum size is computed from the initial members, not the current ones',
    invariants: [INVARIANT.liveness, INVARIANT.adoptsAcceptedValue],
    replicaClass: class UsesInitialQuorumSize extends MembersReplica {
      override get quorum(): number {
        return quorumOf(this.configuredServers.length);
      }
    },
  },
  'members-of-yesterday': {
    description: 'a server caches the voters, instead of reading them for each instance',
    invariants: [
      INVARIANT.promisesOnlyGrow,
      INVARIANT.correctReplies,
      INVARIANT.liveness,
      INVARIANT.adoptsAcceptedValue,
    ],
    replicaClass: class CachesVoters extends MembersReplica {
      #cachedMembers: VotersAndNonVoters | null = null;

      protected override get votersAndNonVoters(): VotersAndNonVoters {
        this.#cachedMembers ??= super.votersAndNonVoters;
        return this.#cachedMembers;
      }
    },
  },
  'everybody-votes': {
    description: 'non-voting members vote, and their votes are counted',
    invariants: [INVARIANT.promisesOnlyGrow],
    replicaClass: class EverybodyVotes extends MembersReplica {
      protected override isVotingMember(): boolean {
        return true;
      }
    },
  },
  'snapshot-without-members': {
    description: 'a snapshot does not contain the members',
    invariants: [INVARIANT.sameState],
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
    description: 'when a master is removed, the others do not wait for the end of its lease',
    firstSeed: 7,
    invariants: [INVARIANT.oneMaster, INVARIANT.correctReplies],
    replicaClass: class LeaseEndsWithMember extends MembersMasterReplica {
      /** Honours a lease only while its holder is a member. */
      protected override get activeLeaseHolder(): Uid | null {
        const holder = super.activeLeaseHolder;
        return holder !== null && this.uids.includes(holder) ? holder : null;
      }
    },
    leases: true,
  },
  'name-given-twice': {
    description: 'the name of a removed server is given to a new one, with an empty disk',
    invariants: [INVARIANT.promisesOnlyGrow, INVARIANT.liveness],
    replicaClass: class NameGivenTwice extends MembersReplica {
      /** The bug: `used` should list every name ever used, but lists only the current members. */
      protected override get currentMembership() {
        const { members, of } = super.currentMembership;
        return { members, of, used: Object.keys(members) };
      }
    },
  },
  'answers-too-early': {
    description: 'a change is reported as done before a quorum of the new members has it on disk',
    invariants: [INVARIANT.correctReplies],
    replicaClass: class AnswersTooEarly extends MembersReplica {
      /** Assumes that every server has already saved the change. */
      protected override hasAdvancedPast(): boolean {
        return true;
      }
    },
  },
  'change-without-asking': {
    description: 'a change is made without asking whether the new members are running',
    invariants: [INVARIANT.liveness],
    replicaClass: class SkipsSafetyCheck extends MembersReplica {
      /** Considers every change safe. */
      protected override reasonChangeIsUnsafe(): null {
        return null;
      }
    },
  },
  'confirms-by-itself': {
    description: 'a server whose state may be stale confirms a change that it believes is made',
    firstSeed: 66,
    invariants: [INVARIANT.correctReplies],
    replicaClass: class ConfirmsWhileStale extends MembersReplica {
      /** Confirms a change, without first checking that this server is up to date. */
      protected override confirmAfterRead(client: ClientAddress, message: ChangeMessage): void {
        this.confirmWhenDurable(client, message);
      }
    },
  },
  'refuses-by-itself': {
    description: 'a server whose state may be stale refuses a change permanently',
    invariants: [INVARIANT.correctReplies],
    replicaClass: class RefusesWhileStale extends MembersReplica {
      /** Refuses a change without first checking that this server is up to date. */
      protected override refuseAfterRead(
        client: ClientAddress,
        { requestId }: ChangeMessage,
        why: string,
      ): void {
        this.refuseClient(client, requestId, { why, master: null, isFinal: true });
      }
    },
  },
});
