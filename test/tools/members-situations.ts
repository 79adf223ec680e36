/**
 * Coverage counters for simulated runs with reconfiguration: which situations a run has reached.
 */

import type { Uid } from '../../src/composable-paxos.ts';
import { isReason } from '../../src/events/reasons.ts';
import type { RefusedReply } from '../../src/layers/clients/messages.ts';
import { isMembersLink, type Roster } from '../../src/store/messages/members-link.ts';
import { STORE_REASON } from '../../src/store/messages/reasons.ts';
import type { EventOf, TraceEvent } from '../../src/trace/events.ts';

export const MEMBERS_SITUATIONS = [
  'a server joined',
  'a server became a passive member',
  'a server that joined votes',
  'a server votes that never joined',
  'a server removed',
  'a server with a lost disk replaced',
  'all voters replaced at once',
  'a cluster of one voter',
  'a cluster of five voters',
  'a change known to a quorum',
  'a removed server exited',
  'a crash before a quorum knows of a change',
  'a server name requested twice',
  'a change refused: a server is lagging or unreachable',
  'members learned by skipping instances',
] as const;

/** A master serialises membership changes, so these situations are rare with a master. */
export const MEMBERS_PLAIN_SITUATIONS = ['a change superseded by another'] as const;

/** These happen only with leases. */
export const MEMBERS_LEASE_SITUATIONS = [
  'a lease handed over before its holder is removed',
  'the holder of a lease removed',
] as const;

export type MembersSituation =
  | (typeof MEMBERS_SITUATIONS)[number]
  | (typeof MEMBERS_PLAIN_SITUATIONS)[number]
  | (typeof MEMBERS_LEASE_SITUATIONS)[number];

export class MembershipCoverage {
  readonly counts = new Map<MembersSituation, number>();
  /** The highest instance seen, so that each change is counted only for the first server. */
  #highestInstance = 0;
  #roster: Roster | null = null;
  #leaseHolder: Uid | null = null;
  #isChangeKnownToQuorum = true;
  #serverWithLostDisk: Uid | null = null;

  observe(event: TraceEvent): void {
    switch (event.event) {
      case 'advance':
        return this.#onAdvance(event);
      case 'members':
        if (event.what === 'overtaken') this.#count('a change superseded by another');
        if (event.what === 'past') this.#count('a change known to a quorum');
        if (event.what === 'past') this.#isChangeKnownToQuorum = true;
        if (event.what === 'left') this.#count('a removed server exited');
        return;
      case 'crash':
        if (event.lost === 'disk') this.#serverWithLostDisk = event.server;
        if (!this.#isChangeKnownToQuorum) this.#count('a crash before a quorum knows of a change');
        return;
      case 'reply':
        if (event.message.type === 'refused') this.#onRefusal(event.message);
    }
  }

  #onAdvance({ link, chain, instanceNumber }: EventOf<'advance'>): void {
    if (chain?.membership !== undefined) this.#count('members learned by skipping instances');
    if (instanceNumber <= this.#highestInstance || link === null) return;
    this.#highestInstance = instanceNumber;
    if ('lease' in link) this.#leaseHolder = link.lease;
    if (isMembersLink(link)) this.#onMembershipChange(link.members);
  }

  #onMembershipChange(roster: Roster): void {
    const previousRoster = this.#roster;
    this.#roster = roster;
    this.#isChangeKnownToQuorum = false;
    const voters = votingMembers(roster);
    if (voters.length === 1) this.#count('a cluster of one voter');
    if (voters.length === 5) this.#count('a cluster of five voters');
    if (this.#leaseHolder !== null && !voters.includes(this.#leaseHolder)) {
      this.#count('the holder of a lease removed');
    }
    if (previousRoster === null) return;
    for (const [uid, { role }] of Object.entries(roster)) {
      const previousRole = previousRoster[uid]?.role;
      if (previousRole === role) continue;
      if (role === 'joining') this.#count('a server joined');
      if (role === 'passive') this.#count('a server became a passive member');
      if (role !== 'voting') continue;
      if (previousRole === 'joining') this.#count('a server that joined votes');
      if (previousRole === undefined) this.#count('a server votes that never joined');
    }
    const previousVoters = votingMembers(previousRoster);
    if (previousVoters.some((uid) => roster[uid] === undefined)) this.#count('a server removed');
    const hadVoterWithLostDisk =
      this.#serverWithLostDisk !== null && previousVoters.includes(this.#serverWithLostDisk);
    if (hadVoterWithLostDisk && !voters.includes(this.#serverWithLostDisk ?? '')) {
      this.#count('a server with a lost disk replaced');
    }
    if (!previousVoters.some((uid) => voters.includes(uid)))
      this.#count('all voters replaced at once');
  }

  #onRefusal({ why }: RefusedReply): void {
    const { nameUsed, newVoterBehind, newVoterSilent, noQuorum, handoverFirst } = STORE_REASON;
    if (isReason(why, nameUsed)) this.#count('a server name requested twice');
    if (isReason(why, newVoterBehind, newVoterSilent, noQuorum)) {
      this.#count('a change refused: a server is lagging or unreachable');
    }
    if (why === handoverFirst) {
      this.#count('a lease handed over before its holder is removed');
    }
  }

  #count(situation: MembersSituation): void {
    this.counts.set(situation, (this.counts.get(situation) ?? 0) + 1);
  }
}

function votingMembers(roster: Roster): readonly Uid[] {
  return Object.keys(roster).filter((uid) => roster[uid]?.role === 'voting');
}
