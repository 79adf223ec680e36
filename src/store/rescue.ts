/**
 * Disaster recovery: builds a new cluster from the surviving disks when a quorum is lost forever.
 *
 * With the disks of a quorum, no acknowledged write is lost: the quorum that chose the latest value
 * shares a server with the surviving quorum. With fewer disks, the newest state is used, and
 * anything that the lost servers chose after it is gone.
 *
 * A value that was accepted in the last, undecided instance may have been chosen. So, as in the
 * next round of Paxos, the value accepted under the highest id is kept.
 *
 * **The new servers get new names.** An old server may come back after all, and the new cluster
 * must not count that server's promises from the old cluster.
 */

import type { ChainState, Link } from '../chain.ts';
import { compareProposalIds, quorumOf, type Uid, UNTOUCHED } from '../composable-paxos.ts';
import type { Environment } from '../environment.ts';
import { digestOf } from '../helpers/digest.ts';
import { newNameFor } from '../layers/lost-disk/new-name.ts';
import type { Constructor } from '../replicated-value.ts';
import type { ServerState } from '../state.ts';
import { isRecord } from '../validation/shapes.ts';
import { firstInstanceAfterRestore } from './log/first-instance.ts';
import { combineDigests, SnapshotWriter } from './log/snapshot.ts';
import type { KeyValue } from './machine/key-value.ts';
import { toSetCommand } from './machine/keys.ts';
import type { MemberChanges } from './members/member-changes.ts';
import { MembersReplica, MembersStoreReplica } from './replicas.ts';
import { parseStorePiece } from './store.ts';

/** A layer that exposes the state of a replica that was started offline from an old disk. */
function Offline<TBase extends Constructor<MemberChanges>>(Base: TBase) {
  return class Offline extends Base {
    get voters(): readonly Uid[] {
      return this.uids;
    }

    /** Every server name that the old cluster has used. */
    get usedNames(): readonly Uid[] {
      return this.currentMembership.used;
    }

    /** Treats this link, which was accepted in the open instance, as chosen. */
    applyAcceptedLink(link: Link): void {
      this.applyChosenLinks([link]);
    }

    /** The chain state that the new servers start with. */
    get inheritedChain(): ChainState {
      return withoutServers(this.chain);
    }

    /** No fencing token or version in this state is higher. */
    get highestNumber(): number {
      return this.instanceNumber;
    }

    /** Returns the instance at which the new cluster starts, if it is built at this time. */
    firstInstanceAt(_wallNowMs: number): number {
      return this.instanceNumber;
    }

    /**
     * Returns the snapshot and log of a new server that starts with this chain state, at this
     * instance. Returns undefined if the cluster replicates a single value.
     */
    savedDataFor(_chain: ChainState, _instanceNumber: number): unknown {
      return undefined;
    }

    /**
     * The `set` commands that recreate all keys. Throws if the cluster replicates a single value.
     */
    get commands(): Iterable<string> {
      const value = JSON.stringify(this.chain.currentValue);
      throw new Error(`this cluster is not a store, so it has no keys: its value is ${value}`);
    }
  };
}

const OfflineValueServer = Offline(MembersReplica);
type OfflineServer = InstanceType<typeof OfflineValueServer>;

class OfflineStoreServer extends Offline(MembersStoreReplica) {
  override get commands(): Iterable<string> {
    return toSetCommands(this.captureStatePieces());
  }

  override get highestNumber(): number {
    return (this.stateMachine as KeyValue).numbering.numberOf(this.instanceNumber);
  }

  override firstInstanceAt(wallNowMs: number): number {
    return firstInstanceAfterRestore(wallNowMs, this.instanceNumber);
  }

  override savedDataFor(chain: ChainState, instanceNumber: number): unknown {
    (this.stateMachine as KeyValue).numbering.jump(this.instanceNumber, instanceNumber);
    const digest = combineDigests(digestOf(chain), this.stateDigest);
    const source = { ...this.takeSnapshot(), head: { instanceNumber, chain, digest } };
    const snapshot = new SnapshotWriter(source, this.partLength).write(Number.POSITIVE_INFINITY);
    const emptyLog = { first: instanceNumber, blocks: [], links: [] };
    return { snapshot, ...emptyLog };
  }
}

/**
 * Removes everything that refers to the old servers: the membership, the master's lease, and the id
 * of each server's latest chosen update.
 */
function withoutServers({ membership: _, ...chain }: ChainState): ChainState {
  return { ...chain, lease: null, latestUpdateIds: {} };
}

/** Yields the `set` commands that recreate all keys from the pieces of a store's snapshot. */
export function* toSetCommands(pieces: Iterable<unknown>): Generator<string> {
  for (const piece of pieces) {
    const [component, data] = parseStorePiece(piece);
    const command = component === 'machine' ? toSetCommand(data) : null;
    if (command !== null) yield command;
  }
}

/** The data that can be recovered from the surviving states of a cluster. */
export class RecoveredCluster {
  readonly #servers: readonly OfflineServer[];
  readonly #newest: OfflineServer;
  /** The link that was accepted last and may have been chosen; null if there is none. */
  readonly #lastAccepted: Link | null;
  /** The newest state's open instance, and its voters, before `#lastAccepted` is applied. */
  readonly #open: { readonly instanceNumber: number; readonly voters: readonly Uid[] };
  /** Whether the newest states differ, although they have reached the same instance. */
  readonly #hasConflict: boolean;

  /** Takes the saved states of one or more servers. Throws if they are unusable. */
  constructor(states: readonly unknown[]) {
    const servers = states.map(startOfflineServer).filter((server) => server !== null);
    this.#servers = servers;
    if (servers.length === 0)
      throw new Error(
        'no usable state: every given server had lost its state and not yet rejoined',
      );
    checkOneCluster(states);
    const highestInstance = Math.max(...this.#servers.map(({ instanceNumber }) => instanceNumber));
    const newest = this.#servers.filter(({ instanceNumber }) => instanceNumber === highestInstance);
    this.#hasConflict = new Set(newest.map(({ digest }) => digest)).size > 1;
    const [first] = newest.sort((a, b) => {
      return compareProposalIds(b.acceptorState.acceptedId, a.acceptorState.acceptedId);
    });
    if (first === undefined) throw new Error('no server state was given');
    this.#newest = first;
    this.#open = { instanceNumber: first.instanceNumber, voters: first.voters };
    this.#lastAccepted = first.acceptorState.acceptedValue;
    if (this.#lastAccepted !== null) first.applyAcceptedLink(this.#lastAccepted);
  }

  /** The server whose disk is the newest. */
  get newestServer(): Uid {
    return this.#newest.uid;
  }

  /** The reasons why confirmed writes may be missing, for the operator. */
  get losses(): readonly string[] {
    const intact = this.#servers.filter(
      (server) => (server.votesFrom ?? 0) <= server.instanceNumber,
    );
    const missingOf = (voters: readonly Uid[]) =>
      voters.filter((uid) => !intact.some((server) => server.uid === uid));
    // If the last accepted link was not chosen, the old voters may have chosen another. If it was,
    // and changed the members, the new voters may have gone on. So both quorums are needed.
    const gap = [this.#open, this.#newest].find(
      ({ voters }) => voters.length - missingOf(voters).length < quorumOf(voters.length),
    );
    const losses: string[] = [];
    if (gap !== undefined) {
      const names = missingOf(gap.voters).join(' and ');
      losses.push(
        `${NO_QUORUM}: anything ${names} chose from instance ${gap.instanceNumber} on is ` +
          'missing, even if clients were told that it was done',
      );
    }
    if (this.#hasConflict) losses.push(STATES_DIFFER);
    return losses;
  }

  /** Whether the new state includes an accepted link that may never have been chosen. */
  get keepsLastAccepted(): boolean {
    return this.#lastAccepted !== null;
  }

  /** The `set` commands that recreate all keys. Throws if this cluster is not a store. */
  get commands(): Iterable<string> {
    return this.#newest.commands;
  }

  /** No fencing token or version in these states is higher. */
  get highestNumber(): number {
    return this.#newest.highestNumber;
  }

  /**
   * Builds the initial state of a new server. Pass the same time, in milliseconds since 1970, for
   * all servers. Throws if that time must be wrong, or if `members` reuses an old server's name.
   */
  stateFor(uid: Uid, members: readonly Uid[], wallNowMs: number): ServerState {
    const instanceNumber = this.#newest.firstInstanceAt(wallNowMs);
    const { usedNames, inheritedChain } = this.#newest;
    const reused = members.find((member) => usedNames.includes(member));
    if (reused !== undefined) {
      const why = `the old cluster had a server ${reused}, which may come back`;
      const suggestion = newNameFor(reused, [...usedNames, ...members]);
      throw new Error(`${why}: give the new one a new name, like ${suggestion}`);
    }
    const kept = this.#newest.savedDataFor(inheritedChain, instanceNumber);
    const state = { uid, members, instanceNumber, votesFrom: 1, ...inheritedChain, ...UNTOUCHED };
    return kept === undefined ? state : { ...state, kept };
  }
}

export const NO_QUORUM = 'these states are not a quorum';
const STATES_DIFFER =
  'the saved states of the same instance differ between servers. Only one of these histories is ' +
  'kept, and the confirmed writes of the other are missing: to compare and choose, see ' +
  '"Keep one history" in src/docs/recovery.adoc';

/** Throws unless all saved states belong to a cluster with the same initial members. */
export function checkOneCluster(states: readonly unknown[]): void {
  const clusters = new Set(states.map(identifyCluster));
  if (clusters.size <= 1) return;
  const memberLists = [...clusters].join(' and ');
  throw new Error(
    `expected states of one cluster, got states of different clusters, ${memberLists}`,
  );
}

/** Identifies the cluster of a saved state by its initial members. */
function identifyCluster(state: unknown): string {
  const { uid, members } = isRecord(state) ? state : {};
  return Array.isArray(members) ? [...members].sort().join(' ') : String(uid);
}

/**
 * Starts an offline replica from a saved state. Returns null if the server had lost its disk and
 * had not yet learned the first instance in which it may vote again.
 */
function startOfflineServer(state: unknown): OfflineServer | null {
  const { uid, members, kept, votesFrom } = isRecord(state) ? state : {};
  if (typeof uid !== 'string')
    throw new Error('invalid saved state: the server name (uid) is missing');
  if (votesFrom === null) return null;
  const uids = Array.isArray(members) ? members : [uid];
  const Server = kept === undefined ? OfflineValueServer : OfflineStoreServer;
  const replica = new Server(uid, uids, offlineEnvironment(state));
  replica.start();
  return replica;
}

/** Creates an offline environment that loads `state`, and never sends, saves or fires a timer. */
export function offlineEnvironment(
  state: unknown,
  trace: Environment['trace'] = () => {},
): Environment {
  return {
    clock: { now: () => 0, wallNow: () => 0, after: () => ({ cancel: () => {} }) },
    random: () => 0,
    messenger: { send: () => {}, reply: () => {}, canCarry: () => true },
    storage: { load: () => state, save: () => {} },
    trace,
  };
}
