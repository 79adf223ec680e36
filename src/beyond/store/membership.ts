/** The rules for membership changes, as pure functions. */

import type { Uid } from '../../composable-paxos.ts';
import type { Member, MembersLink, Roster } from './members-link.ts';
import {
  type ChangeMessage,
  MAX_OTHERS,
  MAX_USED,
  MAX_VOTERS,
  type MembersChange,
} from './messages.ts';
import { newNameFor } from './new-name.ts';

type After = Pick<MembersLink, 'members' | 'used'>;

/** Returns the members after a change, or an error message if the change is not allowed. */
export function changed(before: After, change: ChangeMessage): After | string {
  const members = new Map<Uid, Member>(Object.entries(before.members));
  for (const uid of change.remove) {
    if (!members.delete(uid)) return `there is no member ${uid}`;
  }
  for (const [uid, place] of Object.entries(change.vote)) {
    const member = voterOf(uid, place, before, change);
    if (typeof member === 'string') return member;
    members.set(uid, member);
  }
  for (const [role, places] of [
    ['joining', change.join] as const,
    ['passive', change.follow] as const,
  ]) {
    for (const [uid, address] of Object.entries(places)) {
      const known = members.get(uid);
      // A server without state may ask to join again if it was interrupted. Only the chain knows
      // that it has never voted, so the repeated request is allowed, and must be chosen again.
      const isSame = known?.role === role && known.address === address;
      const why = isSame ? null : whyNotNew(uid, address, before.used);
      if (why !== null) return why;
      members.set(uid, { address: address ?? '', role });
    }
  }
  const used = [...new Set([...before.used, ...members.keys()])];
  const why = whyNot(members, used, before.members);
  return why ?? { members: Object.fromEntries(members), used };
}

/**
 * Returns whether a change is already in effect, perhaps followed by later ones. Always false for a
 * join or follow, which must be chosen even if the server is already a member.
 */
export function isAlreadySo(
  { members, used }: After,
  { remove, vote, join, follow }: Omit<MembersChange, 'isForced'>,
): boolean {
  if (Object.keys({ ...join, ...follow }).length > 0) return false;
  const isGone = (uid: Uid) => used.includes(uid) && !(uid in members);
  return (
    remove.every(isGone) &&
    Object.entries(vote).every(([uid, place]) => {
      const member = members[uid];
      return member?.role === 'voting' && (place === null || place === member.address);
    })
  );
}

/**
 * Returns the member entry for a server that is to vote, or an error message. A joining server is
 * promoted, a voter may change its address, and an unknown server is added only if forced.
 */
function voterOf(
  uid: Uid,
  address: string | null,
  { members, used }: After,
  { isForced }: ChangeMessage,
): Member | string {
  const known = members[uid];
  if (known === undefined) {
    // An address is required only if forced. Otherwise the server supplies it when it joins.
    const place = isForced ? address : '';
    const why = whyNotNew(uid, place, used);
    if (why !== null) return why;
    if (isForced) return { address: address ?? '', role: 'voting' };
    return `${uid} has not joined: start it with --join first`;
  }
  const hasMoved = address !== null && address !== known.address;
  if (known.role === 'voting') return hasMoved ? { ...known, address } : `${uid} votes already`;
  if (known.role === 'passive') {
    return `${uid} is passive and can never vote: let it join as ${newNameFor(uid, used)}`;
  }
  if (hasMoved) return `${uid} is at ${known.address}`;
  return { ...known, role: 'voting' };
}

/** Checks that a new member has an unused name and an address. Returns an error message or null. */
function whyNotNew(uid: Uid, address: string | null, used: readonly Uid[]): string | null {
  if (used.includes(uid))
    return `the name ${uid} was given before: take a new one, like ${newNameFor(uid, used)}`;
  return address === null ? `the address of ${uid} is unknown: use ${uid}=host:port` : null;
}

function whyNot(
  members: ReadonlyMap<Uid, Member>,
  used: readonly Uid[],
  before: Roster,
): string | null {
  const voters = [...members.values()].filter(({ role }) => role === 'voting').length;
  if (voters === 0) return 'the last server that votes cannot be removed';
  if (voters > MAX_VOTERS) return `no more than ${MAX_VOTERS} servers may vote`;
  if (members.size - voters > MAX_OTHERS) return `at most ${MAX_OTHERS} members may be non-voting`;
  if (used.length > MAX_USED) return `no more than ${MAX_USED} server names can ever be used`;
  const owners = new Map<string, Uid>();
  for (const [uid, { address }] of members) {
    const owner = owners.get(address);
    if (owner !== undefined) {
      const [known, other] = owner in before ? [owner, uid] : [uid, owner];
      const why = `${address} is the address of ${known} already, and cannot be that of ${other}`;
      return `${why}: if ${known} is gone, remove it first`;
    }
    owners.set(address, uid);
  }
  return null;
}
