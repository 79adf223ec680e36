/** The arguments of `openReplica`: a replica's class, its options, and its host program. */

import type { Uid } from '../../composable-paxos.ts';
import type { Environment, Messenger } from '../../environment.ts';
import type { KeptLinkFinder } from '../../layers/link-check.ts';
import type { WrongStorageError } from '../../layers/lost-disk/storage-ids.ts';
import type { ReplicatedValue } from '../../replicated-value.ts';
import type { Address, Cluster } from '../cluster.ts';
import type { StateFile } from '../disk/state-directory.ts';
import type { Sink, Turns } from '../turns.ts';
import type { MemberTracker } from '../udp/member-tracker.ts';
import type { NetworkFaults, Protection, UdpMessenger } from '../udp/udp-messenger.ts';
import type { Wait, WaitOptions } from './wait.ts';
import type { ServerWarning } from './warnings.ts';

export interface ReplicaClass {
  new (uid: Uid, uids: readonly Uid[], environment: Environment): ReplicatedValue;
  /** Set by the layer `HeartbeatLeases`. */
  readonly sendsHeartbeats?: boolean;
  /** Set by the layer `LeaderTracking`. */
  readonly tracksLeader?: boolean;
}

export interface ReplicaOptions extends WaitOptions {
  readonly cluster: Cluster;
  readonly stateDirectory: string;
  /** The address to bind; null for the server's address in `cluster`. */
  readonly listen: Address | null;
  /** Whether the server rejoins if it finds that it has lost its state, instead of stopping. */
  readonly rejoins: boolean;
  /** Whether the server may run where the system offers no lock for its files. */
  readonly hasExternalLock: boolean;
  /** The window of `HeartbeatLeases`; null for the replica's own. */
  readonly leaseMs?: number | null;
  /** Whether a master answers reads from memory. */
  readonly hasLeaseReads?: boolean;
  readonly protection: Protection;
  readonly faults: NetworkFaults;
}

/** The cluster that a server belongs to, as known before its replica starts. */
export interface ClusterMembers {
  /** The initial voters of the cluster. The list of their names identifies the cluster. */
  readonly founders: readonly Uid[];
  /** The addresses of all members, including this server. */
  readonly cluster: Cluster;
  /** Whether the cluster has just admitted this server, as a new member that cannot vote yet. */
  readonly isLetIn?: boolean;
  /** Returns the voters that a stored state names; null if they are the founders. */
  findVoters?(stored: unknown): readonly Uid[] | null;
  /** Called before the first start of a founder. Throws to prevent it. */
  checkNewFounder?(): void;
  /** Called in the turn that starts the replica, if its state may be a copy. May throw. */
  checkCopy?(replica: ReplicatedValue): void;
}

/** A host's handle on its server. It outlasts a replica that is replaced to rejoin. */
export interface RunningServer {
  /** Code outside the replica must call it in one of these turns. */
  readonly turns: Turns;
  /**
   * Lets the replica finish its work and hand back its lease, within a time limit. Then stops it,
   * releases everything, and calls `done`. If a turn fails first, `done` is not called.
   */
  close(done: () => void): void;
}

/**
 * The program around a replica: `ProcessHost` for `server.ts`, or `NodeHost` for `startNode`. Only
 * the host knows how to tell its user of a problem, and which flag or option would fix it.
 */
export interface Host {
  // The parts that the host provides, in the order in which they are needed.

  /** The consumers of trace events. Any sink turns tracing on, which costs time. */
  readonly sinks: readonly Sink[];
  /** Lets the messenger follow changes of the members. They may then be on any machine. */
  readonly Tracker?: typeof MemberTracker | undefined;
  /** Finds the links that the layers keep in a state, which are then checked before each save. */
  readonly findKeptLinks?: KeptLinkFinder | undefined;
  /**
   * Called once the UDP port is bound. Returns the replica's messenger: `socket`, or a wrapper that
   * takes out the replies to the host's own clients.
   */
  connect(socket: UdpMessenger, turns: Turns): Promise<Messenger>;
  /** Opens the state file. `directory` is the real path of the state directory, which is locked. */
  openStateFile(directory: string): StateFile;
  /** Finds the members, given the `stored` state. Null stands for the servers in the options. */
  findMembers?(stored: unknown, socket: UdpMessenger): Promise<ClusterMembers | null>;

  // What the host is told.

  /** Called when only the replica's `start` is left to do. */
  onReady(server: RunningServer, file: StateFile): void;
  /** Called as soon as the replica runs, and again with one that replaces it to rejoin. */
  onStarted(replica: ReplicatedValue, file: StateFile): void;
  /** Called from time to time while the server waits for its peers to vouch for it. */
  onWaiting?(wait: Wait): void;
  /** Called in a turn when the peers have vouched. `isFounding` if none of them has any data. */
  onVouched(isFounding: boolean): void;
  /** Called after each save, with the time that it took. */
  onSaved?(durationMs: number): void;
  onWarning(warning: ServerWarning): void;
  /**
   * Called at most once, when a turn has thrown and everything is released. If the server is still
   * starting, `openReplica` awaits the result, and then rejects.
   */
  onFailure(error: unknown): void | Promise<void>;

  /** Returns the error to throw if the directory shows that the state is not the latest. */
  explainRefusal?(error: WrongStorageError): unknown;
  /** Returns the error to throw if the storage ids in `path` are unusable. */
  explainStorageIdError(error: unknown, path: string): unknown;
  /** Returns the error to throw if the replica refuses its saved state. */
  explainStateError(error: unknown, file: StateFile): unknown;
}
