/**
 * Simulated clients that request membership changes. Each client requests one change, based on the
 * membership at the time of sending. The membership may be different by the time the request
 * arrives.
 */

import { quorumOf, type Uid } from '../../composable-paxos.ts';
import type { Outcome } from '../../layers/clients/session.ts';
import { splitByVotingRight, type VotersAndNonVoters } from '../../store/messages/members-link.ts';
import { type MembersChange, NO_CHANGE } from '../../store/messages/messages.ts';
import { placeholderAddresses } from '../world/machine.ts';
import { Random } from '../world/random.ts';
import type { World } from '../world/world.ts';
import { createClientSession } from './clients.ts';

const TIMEOUT_MS = 8_000;
/** The kinds of change to pick from. `add` is listed twice, so that it is twice as likely. */
const CHANGE_KINDS = ['add', 'add', 'promote', 'remove', 'replace one', 'replace all'] as const;

/**
 * Returns the current members, according to the running server that is furthest ahead. `used` lists
 * the names of all past and present members.
 */
export function currentMembers({
  machines,
  founders,
}: World): VotersAndNonVoters & { readonly used: readonly Uid[] } {
  const replicas = [...machines.values()].flatMap(({ replica }) => replica ?? []);
  const highestInstance = Math.max(...replicas.map(({ instanceNumber }) => instanceNumber));
  const mostAdvanced = replicas.find(({ instanceNumber }) => instanceNumber === highestInstance);
  const membership = mostAdvanced?.chain.membership;
  return {
    ...splitByVotingRight(membership, founders),
    used: membership?.used ?? founders,
  };
}

export class MembersClients {
  readonly #world: World;
  #clientCount = 0;

  constructor(world: World) {
    this.#world = world;
  }

  /**
   * Starts a client that contacts `server` first. `seed` determines the change. Once a removal is
   * confirmed, another client asks to undo it. That must fail, even at a server that is behind.
   */
  requestChange(server: Uid, seed: number): void {
    const random = new Random('change', seed);
    const change = pickChange(this.#world, random);
    this.request(server, change, ({ outcome }) => {
      const [removed] = change?.remove ?? [];
      if (outcome !== 'answered' || removed === undefined) return;
      this.request(random.pick(this.#world.founders), { vote: { [removed]: null } });
    });
  }

  /** Starts a client that requests this change. A null change only uses up a client's name. */
  request(
    server: Uid,
    change: Partial<MembersChange> | null,
    done: (outcome: Outcome) => void = () => {},
  ): void {
    this.#clientCount += 1;
    if (change === null) return;
    const clientName = `a${this.#clientCount}`; // "a" for administrator
    const session = createClientSession(this.#world, clientName);
    const options = { server, timeoutMs: TIMEOUT_MS, mayMove: true };
    session.inquire({ type: 'change', ...NO_CHANGE, ...change }, options, done);
  }
}

/**
 * Tests whether the simulator may destroy this server's disk. All of these must hold:
 *
 * - The server is a voter.
 * - No server has lost its disk yet, not even one that has since been removed.
 * - The server and a quorum of the other voters have saved the latest membership change. Losing a
 *   disk any earlier could lose a chosen value.
 */
function mayLoseDisk(world: World, uid: Uid): boolean {
  const { voters, membership } = currentMembers(world);
  const machines = [...world.machines.values()];
  if (!voters.includes(uid) || machines.some(({ disk }) => disk.isLost)) return false;
  const upToDate = voters.filter((voter) => {
    const { synced } = world.machine(voter).disk;
    return synced !== null && synced.instanceNumber > (membership?.since ?? 0);
  });
  const upToDateOthers = upToDate.filter((voter) => voter !== uid);
  return upToDate.includes(uid) && upToDateOthers.length >= quorumOf(voters.length);
}

/** Destroys one disk that `mayLoseDisk` allows, if any. Tries `preferredUid` first. */
export function loseDiskIfAllowed(world: World, preferredUid: Uid): void {
  const uid = [preferredUid, ...world.uids].find((candidate) => mayLoseDisk(world, candidate));
  if (uid !== undefined) world.machine(uid).loseDisk('now');
}

/** Tests whether a quorum of voters still has its disks. Otherwise the cluster cannot recover. */
export function hasQuorumOfDisks(world: World): boolean {
  const { voters } = currentMembers(world);
  const withDisks = voters.filter((uid) => !world.machine(uid).disk.isLost);
  return withDisks.length >= quorumOf(voters.length);
}

/** Picks a random change that suits the current members. Returns null if it finds none. */
function pickChange(world: World, random: Random): MembersChange | null {
  const { voters, others, used, membership } = currentMembers(world);
  const isMember = (uid: Uid) => voters.includes(uid) || others.includes(uid);
  // Some clients wrongly reuse the name of a removed server.
  const mayReuseName = random.chance(0.2);
  const candidates = world.uids.filter((uid) =>
    mayReuseName ? !isMember(uid) : !used.includes(uid),
  );
  const joining = others.filter((uid) => membership?.members[uid]?.role === 'joining');
  const isForced = random.chance(0.2);
  const pickOne = (uids: readonly Uid[]) => (uids.length === 0 ? [] : [random.pick(uids)]);
  // A change must give the address of a new server, but not of a server that is already joining.
  // The simulated network ignores addresses, so placeholders will do.
  const pickNewServer = () => placeholderAddresses(pickOne(candidates));
  const withoutAddresses = (uids: readonly Uid[]) =>
    Object.fromEntries(uids.map((uid) => [uid, null]));
  const pickJoining = () => withoutAddresses(pickOne(joining));
  // If a voter has lost its disk, every change is a step towards replacing that voter.
  const withoutDisks = voters.filter((uid) => world.machine(uid).disk.isLost);
  if (withoutDisks.length > 0) {
    if (joining.length > 0) return { ...NO_CHANGE, remove: withoutDisks, vote: pickJoining() };
    if (isForced) return { ...NO_CHANGE, remove: withoutDisks, vote: pickNewServer(), isForced };
    return candidates.length === 0 ? null : { ...NO_CHANGE, join: pickNewServer() };
  }
  switch (random.pick(CHANGE_KINDS)) {
    case 'add':
      if (candidates.length === 0) return null;
      if (random.chance(0.15)) return { ...NO_CHANGE, follow: pickNewServer() };
      return { ...NO_CHANGE, join: pickNewServer() };
    case 'promote':
      if (isForced) return { ...NO_CHANGE, vote: pickNewServer(), isForced };
      return joining.length === 0 ? null : { ...NO_CHANGE, vote: pickJoining() };
    case 'remove':
      return { ...NO_CHANGE, remove: pickOne(random.chance(0.2) ? others : voters) };
    case 'replace one': {
      const remove = pickOne(voters);
      if (isForced) return { ...NO_CHANGE, remove, vote: pickNewServer(), isForced };
      return { ...NO_CHANGE, remove, vote: pickJoining() };
    }
    case 'replace all':
      if (joining.length === 0) return null;
      return { ...NO_CHANGE, remove: voters, vote: withoutAddresses(joining) };
  }
}
