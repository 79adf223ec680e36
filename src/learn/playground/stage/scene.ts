/**
 * A scene is the view model for the picture of the cluster: everything that the picture shows, as
 * plain data. `drawStage` in `stage-view.ts` draws it. A page that runs a simulation builds
 * its scenes with `buildScene` in `../scene-of-run.ts`. A page without a simulation builds its own:
 *
 *     const chain = [{ number: 1, isChosen: false, value: 'plum', id: '2.A' }];
 *     const servers = [{ ...IDLE_SERVER, uid: 'A', headline: 'wants “plum”', chain }];
 *     const chosen = [{ number: 1, values: ['plum'] }];
 *     drawStage(element, { ...EMPTY_SCENE, servers, chosen, owners: new Map([['plum', 'A']]) });
 */
import type { Uid } from '../../../composable-paxos.ts';
import { majorityOf } from '../../../trace/checker/specification.ts';

/**
 * The state of a server's process: `absent` if it was never started, `paused` if a signal has
 * stopped it, and `asleep` if its machine is suspended.
 */
export type Condition = 'absent' | 'down' | 'paused' | 'asleep' | 'running';

/**
 * A server's role in the cluster, as far as the server itself knows. A `passive` server follows the
 * chain but has no vote, or none yet. An `unknown` server is not one of the initial members, and
 * has not learned that it was added.
 */
export type Membership = 'voting' | 'passive' | 'removed' | 'unknown';

/** An instance of the chain, as one server knows it. */
export interface Instance {
  readonly number: number;
  readonly isChosen: boolean;
  /** The chosen value, or else the value that the server has accepted. Empty if there is none. */
  readonly value: string;
  /** The proposal id of the accepted value, such as `2.A`. Empty if it is not to be shown. */
  readonly id: string;
}

/** The promises or acceptances that a proposer has collected in its current round. */
export interface Votes {
  /** A caption, such as `promised by`. */
  readonly label: string;
  /** The servers that have voted. */
  readonly by: readonly Uid[];
  /** The number of servers that have a vote. */
  readonly servers: number;
  /** The number of votes still needed for a quorum. */
  readonly missing: number;
}

/** The content of the box that shows one server. */
export interface SceneServer {
  readonly uid: Uid;
  readonly condition: Condition;
  /** What the server is doing, in a few words. */
  readonly headline: string;
  /** A server is `busy` while it proposes in a round of its own, and `calm` while it is idle. */
  readonly role: 'calm' | 'busy' | 'master';
  /** The server's status in the cluster, such as `voting` or `removed`. */
  readonly membership: Membership;
  /** The instances to show, in order. Undecided instances come last. */
  readonly chain: readonly Instance[];
  /** Null if the server is not collecting votes. */
  readonly votes: Votes | null;
  /** Short notes, most important first. */
  readonly notes: readonly string[];
  /** The remaining fraction of the server's own lease, from 0 to 1. */
  readonly leaseLeft: number;
  /** CSS classes with which a page marks the card. */
  readonly marks?: readonly string[];
}

/** A message in flight. */
export interface SceneMessage {
  /** A unique identifier of the message. */
  readonly name: string;
  /** Null if a client sent the message. */
  readonly from: Uid | null;
  readonly to: Uid;
  /** The display name of the message type, such as `accept`. */
  readonly type: string;
  /** The proposal id, such as `2.A`, or empty. */
  readonly id: string;
  /** The instance, such as `#1`, or empty. */
  readonly instance: string;
  /** The message as a sentence that its sender would say, such as `please accept “plum”`. */
  readonly says: string;
  /** The shortest form of the payload, such as `"plum"`, or empty. */
  readonly carries: string;
  /** The server whose proposal the message is about, or null. */
  readonly owner: Uid | null;
}

/** Formats a message as one line. `isBrief` omits the instance and the payload. */
export function formatSceneMessage(message: SceneMessage, isBrief = false): string {
  const { type, id, instance, carries } = message;
  const fields = [formatMessageRoute(message), type, id, ...(isBrief ? [] : [instance, carries])];
  return fields.filter((field) => field !== '').join(' ');
}

/** Formats sender and receiver as `A → B`, or as `→ B` for a client's message. */
export function formatMessageRoute({ from, to }: SceneMessage): string {
  return `${from ?? ''} → ${to}`.trim();
}

/** The servers that have promised or accepted the same proposal. */
export interface VoteGroup {
  readonly kind: 'promised' | 'accepted';
  readonly uids: readonly Uid[];
  /** The group is drawn in this server's colour. */
  readonly owner: Uid;
  /** A caption, such as `accepted “plum”`. */
  readonly label: string;
  readonly isQuorum: boolean;
  /** Whether the servers have accepted the value under different ids, which do not add up. */
  readonly hasSeveralIds?: boolean;
}

/** An instance as an observer of all servers sees it. It is drawn in the row of chosen values. */
export interface ChosenSlot {
  readonly number: number;
  /**
   * The different values that were chosen in this instance, oldest first. Empty while the instance
   * is undecided. Two or more violate agreement, and are drawn as a collision.
   */
  readonly values: readonly string[];
  /** The earlier instance in which the same update has taken effect. That is a violation too. */
  readonly repeatOf?: number;
}

export interface Scene {
  /** The row of chosen values, in order. If not all of them fit, the oldest are left out. */
  readonly chosen: readonly ChosenSlot[];
  /** The servers, which are drawn clockwise from the top. The first four get a colour each. */
  readonly servers: readonly SceneServer[];
  /** Oldest first. */
  readonly messages: readonly SceneMessage[];
  /** The name of the message that arrives next, or null if the next step is not a delivery. */
  readonly next: string | null;
  /** The groups of voters to highlight. At most two, since more would be hard to tell apart. */
  readonly groups: readonly VoteGroup[];
  /**
   * The label of a group that has enough votes, such as `a quorum`. It is empty in the first lesson
   * until the lesson's text has introduced the word "quorum".
   */
  readonly quorumLabel: string;
  /** The cut connections, as pairs of sender and receiver. */
  readonly cuts: readonly (readonly [Uid, Uid])[];
  /** A prominent sentence that reports a violation, or null. */
  readonly alarm: string | null;
  /** Maps each value to the server it was submitted to. The value gets that server's colour. */
  readonly owners: ReadonlyMap<string, Uid>;
}

/** The defaults for an idle server. Add `uid` and `headline`. */
export const IDLE_SERVER: Omit<SceneServer, 'uid' | 'headline'> = {
  condition: 'running',
  role: 'calm',
  membership: 'voting',
  chain: [],
  votes: null,
  notes: [],
  leaseLeft: 0,
};

export const EMPTY_SCENE: Scene = {
  chosen: [{ number: 1, values: [] }],
  servers: [],
  messages: [],
  next: null,
  groups: [],
  quorumLabel: 'a quorum',
  cuts: [],
  alarm: null,
  owners: new Map(),
};

/**
 * Returns the servers that are in every group. Returns none if there are fewer than two groups, or
 * if all servers are in every group.
 */
export function serversInBothGroups({ groups, servers }: Pick<Scene, 'groups' | 'servers'>): Uid[] {
  const [first, ...others] = groups;
  if (first === undefined || others.length === 0) return [];
  const inEveryGroup = first.uids.filter((uid) => others.every(({ uids }) => uids.includes(uid)));
  return inEveryGroup.length === servers.length ? [] : inEveryGroup;
}

/** A quorum that a proposer could ask. */
export interface PossibleQuorum {
  readonly uids: readonly Uid[];
  /** The members that know the chosen value, because they have accepted it. */
  readonly knowingUids: readonly Uid[];
  /** Whether this is the quorum that has promised in the current round. */
  readonly isNow: boolean;
}

/** Returns every minimal quorum, or none if no value is chosen. */
export function possibleQuorums({
  groups,
  servers,
}: Pick<Scene, 'groups' | 'servers'>): PossibleQuorum[] {
  const accepted = groups.find(({ kind, isQuorum }) => kind === 'accepted' && isQuorum);
  if (accepted === undefined) return [];
  const promised = groups.find(({ kind }) => kind === 'promised')?.uids ?? [];
  const allUids = servers.map(({ uid }) => uid);
  return subsets(allUids, majorityOf(allUids.length)).map((uids) => ({
    uids,
    knowingUids: uids.filter((uid) => accepted.uids.includes(uid)),
    isNow: uids.length === promised.length && uids.every((uid) => promised.includes(uid)),
  }));
}

/** Returns all subsets of `allUids` that have `count` elements. */
function subsets(allUids: readonly Uid[], count: number): readonly (readonly Uid[])[] {
  if (count === 0) return [[]];
  return allUids.flatMap((first, index) =>
    subsets(allUids.slice(index + 1), count - 1).map((others) => [first, ...others]),
  );
}
