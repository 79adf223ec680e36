/**
 * Simulated clients that request membership changes (reconfiguration). Each requests one change
 * that is valid when it is sent, but may no longer be when it arrives.
 */

import { type MembersByVote, membersByVote } from '../../beyond/store/members-link.ts';
import type { MembersChange } from '../../beyond/store/messages.ts';
import { quorumOf, type Uid } from '../../composable-paxos.ts';
import { sessionIn } from './clients.ts';
import { placesOf } from './machine.ts';
import { Random } from './random.ts';
import type { World } from './world.ts';

const TIMEOUT_MS = 8_000;
const NOTHING: MembersChange = { remove: [], vote: {}, join: {}, follow: {}, isForced: false };

/** Returns the current members, according to the running server that is furthest ahead. */
export function newestMembers({
  machines,
  founders,
}: World): MembersByVote & { readonly used: readonly Uid[] } {
  const replicas = [...machines.values()].flatMap(({ replica }) => replica ?? []);
  const farthest = Math.max(...replicas.map(({ instanceNumber }) => instanceNumber));
  const first = replicas.find(({ instanceNumber }) => instanceNumber === farthest);
  const membership = first?.chain.membership;
  return { ...membersByVote(membership, founders), used: membership?.used ?? founders };
}

export class MembersClients {
  readonly #world: World;
  #asked = 0;

  constructor(world: World) {
    this.#world = world;
  }

  /** Starts a client that contacts `server` first. `luck` seeds the choice of the change. */
  ask(server: Uid, luck: number): void {
    this.#asked += 1;
    const change = changeFor(this.#world, new Random('change', luck));
    if (change === null) return;
    const session = sessionIn(this.#world, `a${this.#asked}`);
    const options = { server, timeoutMs: TIMEOUT_MS, mayMove: true };
    session.inquire({ type: 'change', ...change }, options, () => {});
  }
}

/**
 * Tests whether the fault model allows this server to lose its disk: it is a voter, no server has a
 * lost disk, and a quorum of the other voters is past the change that made them voters. If
 * operators proceed before a change is acknowledged, the next lost disk may lose a chosen value.
 */
function mayLoseDisk(world: World, uid: Uid): boolean {
  const { voters, membership } = newestMembers(world);
  const machines = [...world.machines.values()];
  if (!voters.includes(uid) || machines.some(({ disk }) => disk.isLost)) return false;
  const past = voters.filter((one) => {
    const { synced } = world.machine(one).disk;
    return synced !== null && synced.instanceNumber > (membership?.since ?? 0);
  });
  const others = past.filter((one) => one !== uid);
  return others.length < past.length && others.length >= quorumOf(voters.length);
}

/** Destroys the disk of `first` if that is allowed, or else of any server for which it is. */
export function loseDiskOfAny(world: World, first: Uid): void {
  const uid = [first, ...world.uids].find((one) => mayLoseDisk(world, one));
  if (uid !== undefined) world.machine(uid).loseDisk('now');
}

/** Tests whether a quorum of voters still has its disks. Otherwise the cluster cannot recover. */
export function hasQuorumOfDisks(world: World): boolean {
  const { voters } = newestMembers(world);
  const kept = voters.filter((uid) => !world.machine(uid).disk.isLost);
  return kept.length >= quorumOf(voters.length);
}

/** Picks a random change that suits the current members. Returns null if it finds none. */
function changeFor(world: World, random: Random): MembersChange | null {
  const { voters, others, used, membership } = newestMembers(world);
  const isMember = (uid: Uid) => voters.includes(uid) || others.includes(uid);
  // Some clients wrongly reuse the name of a removed server.
  const mayErr = random.chance(0.2);
  const fresh = world.uids.filter((uid) => (mayErr ? !isMember(uid) : !used.includes(uid)));
  const joining = others.filter((uid) => membership?.members[uid]?.role === 'joining');
  const isForced = random.chance(0.2);
  const one = (uids: readonly Uid[]) => (uids.length === 0 ? [] : [random.pick(uids)]);
  const placed = (uids: readonly Uid[]) => placesOf(uids);
  const known = (uids: readonly Uid[]) => Object.fromEntries(uids.map((uid) => [uid, null]));
  // While a voter has a lost disk, every change works towards replacing it.
  const lost = voters.filter((uid) => world.machine(uid).disk.isLost);
  if (lost.length > 0) {
    if (joining.length > 0) return { ...NOTHING, remove: lost, vote: known(one(joining)) };
    if (!isForced) return fresh.length === 0 ? null : { ...NOTHING, join: placed(one(fresh)) };
    return { ...NOTHING, remove: lost, vote: placed(one(fresh)), isForced };
  }
  switch (random.below(6)) {
    case 0:
    case 1:
      if (fresh.length === 0) return null;
      if (random.chance(0.15)) return { ...NOTHING, follow: placed(one(fresh)) };
      return { ...NOTHING, join: placed(one(fresh)) };
    case 2:
      if (isForced) return { ...NOTHING, vote: placed(one(fresh)), isForced };
      return joining.length === 0 ? null : { ...NOTHING, vote: known(one(joining)) };
    case 3:
      return { ...NOTHING, remove: one(random.chance(0.2) ? others : voters) };
    case 4:
      if (isForced) return { ...NOTHING, remove: one(voters), vote: placed(one(fresh)), isForced };
      return { ...NOTHING, remove: one(voters), vote: known(one(joining)) };
    default:
      return joining.length === 0 ? null : { ...NOTHING, remove: voters, vote: known(joining) };
  }
}
