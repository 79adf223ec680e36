/** The rules for membership changes, as pure functions. */

import type { Uid } from '../../composable-paxos.ts';
import { newNameFor } from '../../layers/lost-disk/new-name.ts';
import type { Member, MembersLink, Roster } from '../messages/members-link.ts';
import {
  type ChangeMessage,
  MAX_NON_VOTERS,
  MAX_USED_NAMES,
  MAX_VOTERS,
  type MembersChange,
} from '../messages/messages.ts';
import { STORE_REASON } from '../messages/reasons.ts';

type MemberState = Pick<MembersLink, 'members' | 'used'>;

/** Returns the members after a change, or an error message if the change is not allowed. */
export function applyMembershipChange(
  before: MemberState,
  change: ChangeMessage,
): MemberState | string {
  const members = new Map<Uid, Member>(Object.entries(before.members));
  for (const uid of change.remove) {
    if (!members.delete(uid)) return `there is no member ${uid}`;
  }
  for (const [uid, newAddress] of Object.entries(change.vote)) {
    const member = makeVoter(uid, newAddress, before, change);
    if (typeof member === 'string') return member;
    members.set(uid, member);
  }
  for (const [role, addresses] of [
    ['joining', change.join] as const,
    ['passive', change.follow] as const,
  ]) {
    for (const [uid, address] of Object.entries(addresses)) {
      const existing = members.get(uid);
      // A joining server that crashed before its first save repeats its request. The request is
      // allowed, and goes through consensus again, because only the current membership can prove
      // that the server has never voted.
      const isRepeatedRequest = existing?.role === role && existing.address === address;
      const why = isRepeatedRequest ? null : validateNewMember(uid, address, before.used);
      if (why !== null) return why;
      members.set(uid, { address: address ?? '', role });
    }
  }
  const used = [...new Set([...before.used, ...members.keys()])];
  const why = validateMembers(members, used, before.members);
  return why ?? { members: Object.fromEntries(members), used };
}

/**
 * Returns whether the membership already reflects a change. Other changes may have been applied
 * since. Always false for a change with `join` or `follow`: such a change must go through consensus
 * even if its server is already a member.
 */
export function isChangeInEffect(
  { members, used }: MemberState,
  { remove, vote, join, follow }: Omit<MembersChange, 'isForced'>,
): boolean {
  if (Object.keys({ ...join, ...follow }).length > 0) return false;
  const isRemoved = (uid: Uid) => used.includes(uid) && !(uid in members);
  return (
    remove.every(isRemoved) &&
    Object.entries(vote).every(([uid, newAddress]) => {
      const member = members[uid];
      return member?.role === 'voting' && (newAddress === null || newAddress === member.address);
    })
  );
}

/**
 * Returns the member entry for a server that is to vote, or an error message. A joining server is
 * promoted, a voter may change its address, and an unknown server is refused.
 */
function makeVoter(
  uid: Uid,
  address: string | null,
  { members, used }: MemberState,
  { isForced }: ChangeMessage,
): Member | string {
  const existing = members[uid];
  if (existing === undefined) {
    if (used.includes(uid)) return STORE_REASON.nameUsed(uid, newNameFor(uid, used));
    // Only the simulator and stories ask for this. A real server must join to learn the members.
    if (isForced && address !== null) return { address, role: 'voting' };
    return `${uid} has not joined: start it with --join first`;
  }
  const hasMoved = address !== null && address !== existing.address;
  if (existing.role === 'voting')
    return hasMoved ? { ...existing, address } : `${uid} votes already`;
  if (existing.role === 'passive') {
    return `${uid} is passive and can never vote: let it join as ${newNameFor(uid, used)}`;
  }
  if (hasMoved)
    return `${uid} joined with the address ${existing.address}: use that one, or omit the address`;
  return { ...existing, role: 'voting' };
}

/** Checks that a new member has an unused name and an address. Returns an error message or null. */
function validateNewMember(uid: Uid, address: string | null, used: readonly Uid[]): string | null {
  if (used.includes(uid)) return STORE_REASON.nameUsed(uid, newNameFor(uid, used));
  return address === null ? `the address of ${uid} is unknown: use ${uid}=host:port` : null;
}

/** Checks the size limits, and that addresses are distinct. Returns an error message or null. */
function validateMembers(
  members: ReadonlyMap<Uid, Member>,
  used: readonly Uid[],
  before: Roster,
): string | null {
  const voters = [...members.values()].filter(({ role }) => role === 'voting').length;
  if (voters === 0) return 'the last server that votes cannot be removed';
  if (voters > MAX_VOTERS)
    return `the change would make ${voters} servers voters, but the limit is ${MAX_VOTERS}`;
  const nonVoters = members.size - voters;
  if (nonVoters > MAX_NON_VOTERS)
    return `the change would leave ${nonVoters} non-voters, but the limit is ${MAX_NON_VOTERS}`;
  if (used.length > MAX_USED_NAMES)
    return `the change would exceed the cluster's lifetime limit of ${MAX_USED_NAMES} server names`;
  const owners = new Map<string, Uid>();
  for (const [uid, { address }] of members) {
    const owner = owners.get(address);
    if (owner !== undefined) {
      const existing = owner in before ? owner : uid;
      const other = owner in before ? uid : owner;
      const why = `${address} is the address of ${existing} already, so ${other} cannot use it`;
      return `${why}: if ${existing} is gone, remove it first`;
    }
    owners.set(address, uid);
  }
  return null;
}
