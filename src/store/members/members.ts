/**
 * `Members`: dynamic membership. The chain itself records which servers vote.
 *
 * A cluster outlives its machines: they are replaced, added and moved. But two quorums are only
 * sure to share a server if both are counted among the same members: if A takes two of {A, B, C} as
 * a quorum and D takes two of {C, D, E}, the two quorums may have no server in common.
 *
 * So the chain *before* instance `i` names the members that vote in `i`. A change of members is a
 * link. The old members choose it, and the new ones vote from the next instance on. A server works
 * on only one instance at a time, its open instance, and has applied all links before it. So all
 * servers in an instance agree on its members, and *any* change is allowed: one more, one less, or
 * all of them replaced at once. Why nothing chosen is lost, in five steps:
 *
 *   1. A server that promises, accepts or counts votes in instance `i` has applied all links before
 *      `i`. These are the same at every server, and so are the members that they name.
 *   2. So all quorums in `i` are quorums of these members, and any two of them share a server.
 *      Everything that `composable-paxos.ts` proves about one instance holds.
 *   3. A server that was removed keeps what it has accepted while it was a member. It has no vote
 *      in later instances, and no server asks for its vote in them.
 *   4. A server that was added has no vote in earlier instances. It reaches its first instance by
 *      catching up: a peer sends it the links, a `catchup` message or a snapshot. Each of these
 *      tells it who the members are.
 *   5. So each instance chooses at most one value, whichever members chose the ones before.
 *
 * With several open instances this would fail: a server that acts in `i + 1` while `i` is open does
 * not know yet whether `i` changes the members.
 *
 * **Names are never reused.** A server's promises are on its disk, under its name. A server with an
 * old name and an empty disk would lack those promises, and could vote a second time in old
 * instances. So the chain remembers every name, and a server that has lost its disk comes back
 * under a new name, such as D or B2. (`rejoin-strategy.ts` solves this differently, by asking a
 * quorum of the members. Here, a server that has lost everything does not know who the members
 * are.) A server first *joins* without a vote, then *votes*, and finally is removed. A server never
 * returns to an earlier one of these states, so a duplicate of a membership request has no effect.
 *
 * **When may a removed server shut down?** Chosen links are on the disks of a quorum of the *old*
 * members. So the removed server helps the new members to catch up, and waits until a quorum of
 * them has the change on disk. If anything was chosen after the change, the removed server need not
 * wait: a quorum of the new members has voted in that later instance, so it has already applied the
 * change.
 *
 * `member-changes.ts` handles the requests to change the members.
 */

import type { Link } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Refusal } from '../../contracts.ts';
import type { Timer } from '../../environment.ts';
import { REASON } from '../../events/reasons.ts';
import { newNameFor } from '../../layers/lost-disk/new-name.ts';
import type { Accepted, Promised } from '../../messages.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import { FatalStateError } from '../../validation/cluster-check.ts';
import { ANY_UID, type KnownServers } from '../../validation/shapes.ts';
import type {} from '../messages/events.ts'; // declares the events that it traces
import {
  type Membership,
  type Roster,
  splitByVotingRight,
  type VotersAndNonVoters,
} from '../messages/members-link.ts';
import type { PeerProgress } from './peer-progress.ts';

/** The interval at which peers are polled for their progress. */
export const PROGRESS_POLL_INTERVAL_MS = 300;

/** Restricts voting and quorum counting to the voters that the chain names. */
export function Members<TBase extends Constructor<PeerProgress>>(Base: TBase) {
  return class Members extends Base implements ReplicatedValue {
    /** A cache of `votersAndNonVoters`, which every message needs. */
    #cachedMembers: VotersAndNonVoters | null = null;
    /** The membership when the chain last advanced, for detecting a change. */
    #previousMembership: Membership | undefined = undefined;
    #pollTimer: Timer | null = null;
    #hasLeft = false;

    /** The voters of the open instance. */
    override get uids(): readonly Uid[] {
      return this.votersAndNonVoters.voters;
    }

    /**
     * The servers that receive broadcasts: all members. If this server is not a member, the list
     * also includes this server and the servers named in its startup options.
     */
    override get listeners(): readonly Uid[] {
      const { voters, others } = this.votersAndNonVoters;
      const all = [...voters, ...others];
      if (all.includes(this.uid)) return all;
      const { places = {} } = this.environment;
      return [...new Set([...all, ...Object.keys(places), this.uid])];
    }

    /** The server names that a message may contain: any name, since members may be added. */
    override get knownServers(): KnownServers {
      return ANY_UID;
    }

    /** The members' addresses and roles; null until the first change of members. */
    get members(): Roster | null {
      return this.chain.membership?.members ?? null;
    }

    /** The cluster's name, which peers compare. The suffix marks dynamic membership. */
    override get cluster(): string {
      return `${super.cluster} with members`;
    }

    override get isAllowedToVote(): boolean {
      return super.isAllowedToVote && this.isVotingMember(this.uid);
    }

    /** Returns whether the promises and acceptances of `uid` count in the open instance. */
    protected isVotingMember(uid: Uid): boolean {
      return this.uids.includes(uid);
    }

    /** The members of the open instance. */
    protected get votersAndNonVoters(): VotersAndNonVoters {
      const { membership } = this.chain;
      if (this.#cachedMembers === null || this.#cachedMembers.membership !== membership) {
        this.#cachedMembers = splitByVotingRight(membership, this.configuredServers);
      }
      return this.#cachedMembers;
    }

    /** Whether this server was a member and has been removed. */
    get isRemoved(): boolean {
      const { membership } = this.chain;
      if (membership === undefined) return false;
      const { used, members } = membership;
      return used.includes(this.uid) && !(this.uid in members);
    }

    // Non-voters take no part in rounds.

    override start(): void {
      super.start();
      this.#previousMembership = this.chain.membership;
      if (this.votesFrom === null) {
        const problem = `server ${this.uid} cannot vote, because its saved state was lost`;
        throw new FatalStateError(`${problem}: ${this.#replacementAdvice()}`);
      }
      if (this.isRemoved) this.#endMembership();
    }

    #replacementAdvice(): string {
      const name = newNameFor(this.uid, this.chain.membership?.used ?? this.configuredServers);
      const other = this.listeners.find((uid) => uid !== this.uid) ?? this.uid;
      const change = `client.ts ${other} --replace ${this.uid}=${name}`;
      return `start a server under a new name, like ${name}, with --join; then run ${change}`;
    }

    override stop(): void {
      this.#pollTimer?.cancel();
      super.stop();
    }

    protected override receivePromise(from: Uid, message: Promised): void {
      if (!this.isVotingMember(from)) return this.ignore(REASON.senderHasNoVote(from));
      super.receivePromise(from, message);
    }

    protected override receiveAccepted(from: Uid, message: Accepted): void {
      if (!this.isVotingMember(from)) return this.ignore(REASON.senderHasNoVote(from));
      super.receiveAccepted(from, message);
    }

    /** A non-voter ignores other servers' rounds, because only a voter can take one over. */
    protected override heard(from: Uid): void {
      if (this.isAllowedToVote) super.heard(from);
    }

    override get isMaster(): boolean {
      return this.isAllowedToVote && super.isMaster;
    }

    override get leaseLeftMs(): number {
      return this.isAllowedToVote ? super.leaseLeftMs : 0;
    }

    protected override reasonToRefuse(): Refusal | null {
      if (this.isAllowedToVote) return super.reasonToRefuse();
      const why = this.isRemoved ? 'this server is no longer a member' : 'this server has no vote';
      return { why, master: this.master ?? this.uids[0] ?? null };
    }

    // Reacting to a change of members.

    protected override advanced(link: Link | null): void {
      super.advanced(link);
      const { membership } = this.chain;
      if (membership === this.#previousMembership) return;
      this.#previousMembership = membership;
      this.save(); // peers rely on the change being durable once we report a later instance
      this.traceMembers('changed');
      if (membership !== undefined) this.onMembersChanged(membership);
      if (this.isRemoved) this.#endMembership();
    }

    /**
     * Hook: called with the new membership. A catch-up may have skipped earlier ones, or may bring
     * a copy of the current one.
     */
    protected onMembersChanged(_membership: Membership): void {}

    #endMembership(): void {
      this.dropQueuedLinks('this server is no longer a member');
      this.traceMembers('removed');
      this.pollUntilChangeIsDurable();
    }

    /** Checks for a quorum again. */
    protected override onProgressReport(): void {
      super.onProgressReport();
      if (this.#pollTimer !== null) this.pollUntilChangeIsDurable();
    }

    /**
     * Polls the new members until a quorum of them has saved the latest change. No poll is needed
     * if a later instance was chosen, because a quorum of them voted in that instance. This
     * shortcut matters if this server was down during its own removal: the current members may not
     * know it.
     */
    protected pollUntilChangeIsDurable(): void {
      const { since = 0 } = this.chain.membership ?? {};
      const caughtUp = this.uids.filter((uid) => this.hasAdvancedPast(uid, since));
      const isLaterInstanceChosen = this.instanceNumber > since + 1;
      if (caughtUp.length < this.quorum && !isLaterInstanceChosen) return this.#pollVoters();
      this.#pollTimer?.cancel();
      this.#pollTimer = null;
      this.onChangeDurable(since);
      if (!this.isRemoved || this.#hasLeft) return;
      this.#hasLeft = true;
      this.traceMembers('left');
      this.onLeft();
    }

    /** Hook: called once this server is removed, and the members no longer need it. */
    protected onLeft(): void {}

    /** Hook: called once a quorum of the new members has saved the change of members. */
    protected onChangeDurable(_changeInstance: number): void {}

    #pollVoters(): void {
      if (this.#pollTimer !== null) return;
      this.pollProgress(this.uids);
      this.#pollTimer = this.environment.clock.after(PROGRESS_POLL_INTERVAL_MS, () => {
        this.#pollTimer = null;
        this.pollUntilChangeIsDurable();
      });
    }

    /** Traces a `members` event: see `events.ts`. */
    protected traceMembers(what: 'changed' | 'overtaken' | 'past' | 'removed' | 'left'): void {
      const { instanceNumber } = this;
      const { voters, others } = this.votersAndNonVoters;
      this.environment.trace({ event: 'members', what, instanceNumber, voters, others });
    }
  };
}

export type Members = InstanceType<ReturnType<typeof Members<Constructor<PeerProgress>>>>;
