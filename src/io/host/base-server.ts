/**
 * Runs one replica on real I/O: binds its port, locks and loads its state, starts it, and releases
 * everything when it stops.
 *
 * This class leaves the process alone: it prints nothing, handles no signal and never exits, so
 * several instances can share a process. It reports facts, and a subclass tells them to its user.
 */

import { renameSync } from 'node:fs';
import type { Uid } from '../../composable-paxos.ts';
import type { Environment, Messenger } from '../../environment.ts';
import { LinkCheck } from '../../layers/link-check.ts';
import type {} from '../../layers/lost-disk/rejoin-strategy.ts'; // declares the event `rejoin`
import { WrongStorageError } from '../../layers/lost-disk/storage-ids.ts';
import { type Doubt, Vouching } from '../../layers/lost-disk/vouching.ts';
import type { ReplicaEvent } from '../../replica-events.ts';
import type { ReplicatedValue } from '../../replicated-value.ts';
import { type ServerState, stateAfterDiskLoss } from '../../state.ts';
import { isError } from '../../validation/built-ins.ts';
import { FatalStateError } from '../../validation/cluster-check.ts';
import { UID } from '../../validation/shapes.ts';
import { Failure } from '../cli/failure.ts';
import { type Address, addressOf, type Cluster, isLoopback } from '../cluster.ts';
import { checkConflicts, unusedPath } from '../disk/changed-files.ts';
import { resolveStateDirectory } from '../disk/directories.ts';
import { statePathsOf } from '../disk/extension-files.ts';
import { lockFiles } from '../disk/file-lock.ts';
import { JsonStateFile } from '../disk/json-state-file.ts';
import { FilesTakenError } from '../disk/own-files.ts';
import { type StateFile, withFileErrors } from '../disk/state-directory.ts';
import { StorageIdFile } from '../disk/storage-id-file.ts';
import { isQuorumEnough, type WaitOptions } from '../disk/wait-options.ts';
import { type Sink, Turns } from '../turns.ts';
import { PeerCheck } from '../udp/peer-check.ts';
import {
  type NetworkFaults,
  type NetworkWarning,
  type Protection,
  UdpMessenger,
} from '../udp/udp-messenger.ts';
import { type LapseWarning, watchLapses } from './lease-lapses.ts';
import { SystemEnvironment } from './system-environment.ts';

/** Maximum time for a graceful shutdown. */
const SHUTDOWN_TIMEOUT_MS = 2_000;
/** A server that has waited this long for its peers gives advice. */
const WAIT_ADVICE_MS = 10_000;
/** How often a server looks for a change of its stamp, as by `chown`. */
const STAMP_CHECK_MS = 5_000;
/** The age at which a stamp is renewed anyway, so that the stamp of a backup differs. */
const MAX_STAMP_AGE_MS = 600_000;

export interface ReplicaClass {
  new (uid: Uid, uids: readonly Uid[], environment: Environment): ReplicatedValue;
  /** Set by the layer `HeartbeatLeases`. */
  readonly sendsHeartbeats?: boolean;
  /** Set by the layer `LeaderTracking`. */
  readonly tracksLeader?: boolean;
}

export interface BaseOptions extends WaitOptions {
  readonly uid: Uid;
  readonly cluster: Cluster;
  /** The address to bind; null for the server's address in `cluster`. */
  readonly listen: Address | null;
  /** Whether the server rejoins if it finds that it has lost its state, instead of stopping. */
  readonly rejoins: boolean;
  /** Whether the server may run where the system offers no lock for its files. */
  readonly hasExternalLock: boolean;
  /** The window of `HeartbeatLeases`; null for the replica's own. */
  readonly leaseMs?: number | null;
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
}

/** A problem that needs a person, but does not stop the server. */
export type ServerWarning =
  | NetworkWarning
  /** `peer` and this server have recorded different storage ids for server `uid`. */
  | { readonly kind: 'storage ids differ'; readonly peer: Uid; readonly uid: Uid }
  /** The server has waited for a while for `peers` to vouch for it. */
  | { readonly kind: 'still waiting'; readonly doubt: Doubt; readonly peers: readonly Uid[] }
  /** A peer has refused the server's state, so the server rejoins. */
  | { readonly kind: 'rejoins'; readonly why: string }
  | LapseWarning
  /** Another program had changed this file, and the server has overwritten it. */
  | { readonly kind: 'repaired'; readonly path: string }
  /** This file had everything that its `.conflict` file had, which now has another name. */
  | { readonly kind: 'conflict resolved'; readonly path: string; readonly renamedTo: string }
  /** Too few other servers still have their state. */
  | { readonly kind: 'rejoin stuck' }
  /** The server knows from which instance on it may vote again. */
  | { readonly kind: 'rejoin waiting' };

/** What a replica needs to run. It outlasts a replica that is replaced to rejoin. */
interface Parts {
  readonly Replica: ReplicaClass;
  readonly members: ClusterMembers;
  readonly turns: Turns;
  readonly messenger: UdpMessenger;
  readonly file: StateFile;
  readonly idFile: StorageIdFile;
}

export abstract class BaseServer<Options extends BaseOptions> {
  protected options: Options;
  /** The open sockets and files, and the lock. */
  readonly #resources: { close?(): void }[] = [];
  readonly #reportedWarnings = new Set<string>();
  /** The files that are written again if another program has changed them. */
  #repairableFiles: readonly Pick<StateFile, 'repair'>[] = [];
  #replica: ReplicatedValue | null = null;
  /** True from when the replica loads its state until it has accepted that state. */
  #isRestoring = false;
  #failure: { readonly error: unknown } | null = null;

  constructor(options: Options) {
    this.options = options;
  }

  /** Creates the `Turns` for `startReplica`. If one of them fails, the server stops at once. */
  protected createTurns(sinks: readonly Sink[]): Turns {
    return new Turns(this.options.uid, sinks, (error) => {
      this.#failure = { error };
      try {
        this.#repairableFiles.forEach(repair);
      } catch {
        // The first error is the one to report.
      }
      this.#release();
      this.onTurnFailed(error);
    });
  }

  /**
   * Starts an instance of `Replica`, and resolves once it is running. If it rejects, nothing is
   * left open. No file is changed before the port is bound and the files are locked.
   */
  protected async startReplica(Replica: ReplicaClass, turns: Turns): Promise<ReplicatedValue> {
    try {
      const messenger = this.#own(await this.openMessenger(turns));
      await this.onPortBound(turns);
      await this.#lockStateDirectory();
      const file = this.#own(this.stateFile);
      const idFile = this.#own(new StorageIdFile(this.options.stateDirectory, this.options.uid));
      const resolvedPaths = this.#checkConflicts(file, idFile);
      this.#guardFiles(file, idFile);
      const members = await this.findMembers(file, this.boundAddress);
      const parts = {
        Replica: await this.wrapReplica(Replica),
        members,
        turns,
        messenger,
        file,
        idFile,
      };
      if (this.options.rejoins && file.isLost) {
        idFile.remove();
        file.saveAsLost(members.founders);
      }
      const { replica, vouching, start } = this.#createReplica(parts);
      this.checkFirstStart(vouching, members);
      this.#throwIfFailed();
      this.onReplicaReady(replica, turns, file);
      turns.run(() => {
        start();
        for (const path of resolvedPaths) this.#setConflictAside(path);
      });
      this.#throwIfFailed();
      this.onReplicaStarted(replica, file);
      return replica;
    } catch (error) {
      turns.end();
      this.#release();
      throw error;
    }
  }

  /**
   * Lets the replica finish its work and hand back its lease, within a time limit. Then stops it,
   * releases everything, and calls `done`. If a turn fails first, `done` is not called.
   */
  protected retireReplica(turns: Turns, done: () => void): void {
    const stop = () => {
      turns.run(() => {
        this.#repairableFiles.forEach(repair);
        this.#replica?.stop();
      });
      if (this.#resources.length === 0) return; // the server has stopped or failed already
      turns.end();
      this.#release();
      done();
    };
    turns.after(SHUTDOWN_TIMEOUT_MS, () => setImmediate(stop));
    turns.run(() => this.#replica?.retire(() => setImmediate(stop)));
  }

  /** Passes a warning to `onServerWarning`, unless one on its topic was passed before. */
  protected warnOnce(warning: ServerWarning): void {
    const topic = topicOf(warning);
    if (this.#reportedWarnings.has(topic)) return;
    this.#reportedWarnings.add(topic);
    // Wait for the end of the turn, so that advice follows the trace line about the problem.
    queueMicrotask(() => this.onServerWarning(warning));
  }

  /** The address that the server binds. */
  protected get boundAddress(): Address {
    const { listen, cluster, uid } = this.options;
    return listen ?? addressOf(cluster, uid);
  }

  // Hooks for subclasses, in the order in which they are called.

  /** Binds the UDP port, and returns the messenger. */
  protected async openMessenger(turns: Turns): Promise<UdpMessenger> {
    const { uid, cluster } = this.options;
    const isLoopbackOnly = isUnauthenticatedLoopbackCluster(this.options);
    const onWarning = (warning: NetworkWarning) => this.onNetworkWarning(warning);
    return UdpMessenger.open(uid, cluster, turns, { ...this.options, isLoopbackOnly, onWarning });
  }

  protected onNetworkWarning(warning: NetworkWarning): void {
    if (warning.kind === 'keeps rejecting') this.#warnOfRejections(warning.source, warning.why);
    else this.warnOnce(warning);
  }

  /** Called once the UDP port is bound. */
  protected async onPortBound(_turns: Turns): Promise<void> {}

  /** Opens the state file. */
  protected get stateFile(): StateFile {
    return new JsonStateFile(this.options.stateDirectory, this.options.uid);
  }

  /** Finds the members of the cluster. */
  protected async findMembers(_file: StateFile, _listenAddress: Address): Promise<ClusterMembers> {
    const { cluster } = this.options;
    return { founders: [...cluster.keys()], cluster };
  }

  /** Adds the layers that the options need. */
  protected async wrapReplica(Replica: ReplicaClass): Promise<ReplicaClass> {
    return Replica;
  }

  /** Wraps the messenger before the replica gets it. */
  protected wrapMessenger(messenger: Messenger): Messenger {
    return messenger;
  }

  /** Throws a `Failure` if the options do not fit a server that is, or is not, new. */
  protected checkFirstStart({ isNew }: Vouching, _members: ClusterMembers): void {
    if (isNew || !this.options.isNewCluster) return;
    const { uid, stateDirectory } = this.options;
    const why = `${uid} already belongs to a cluster, as its files in ${stateDirectory} show`;
    throw new Failure(why, { settingProblem: 'cluster not new' });
  }

  /** Called in the turn that starts the replica, if its state may be a copy. May throw. */
  protected checkCopy(_replica: ReplicatedValue): void {}

  /** Called when only the replica's `start` is left to do. */
  protected onReplicaReady(_replica: ReplicatedValue, _turns: Turns, _file: StateFile): void {}

  /** Called when the server begins to wait for `peers` to vouch for it. */
  protected onWaiting(_doubt: Doubt, _peers: readonly Uid[]): void {}

  /** Called when that wait has ended, and the server votes. */
  protected onVouched(): void {}

  /** Called as soon as the replica runs, and again with one that replaces it to rejoin. */
  protected onReplicaStarted(_replica: ReplicatedValue, _file: StateFile): void {}

  /** Called with each event of the replica, in its turn, whether or not there are sinks. */
  protected onReplicaEvent(event: ReplicaEvent): void {
    if (event.event !== 'rejoin') return;
    if (event.what === 'stuck') this.warnOnce({ kind: 'rejoin stuck' });
    if (event.what === 'waiting') this.warnOnce({ kind: 'rejoin waiting' });
  }

  // Hooks for problems. Only a subclass knows how its user can fix them.

  /** Returns the error to throw if the storage ids in `path` are unusable. */
  protected abstract explainStorageIdError(error: unknown, path: string): unknown;
  /** Returns the error to throw if the replica refuses its saved state. */
  protected abstract explainStateError(error: unknown, file: StateFile): unknown;
  protected abstract onServerWarning(warning: ServerWarning): void;
  /**
   * Called at most once, when a turn has thrown and everything is released. If the server is still
   * starting, `startReplica` then rejects.
   */
  protected abstract onTurnFailed(error: unknown): void;

  // The steps of `startReplica`.

  async #lockStateDirectory(): Promise<void> {
    const { uid, hasExternalLock } = this.options;
    const stateDirectory = resolveStateDirectory(this.options.stateDirectory);
    this.options = { ...this.options, stateDirectory };
    this.#own(await lockFiles(stateDirectory, uid, hasExternalLock));
  }

  #checkConflicts(file: StateFile, idFile: StorageIdFile): string[] {
    const { stateDirectory, uid } = this.options;
    const paths = [...statePathsOf(stateDirectory, uid), idFile.path];
    return checkConflicts(paths, [...(file.guardedFiles ?? []), ...idFile.guardedFiles]);
  }

  /** Renames a `.conflict` file that equals the state. After a save, it would block a start. */
  #setConflictAside(path: string): void {
    const conflictPath = `${path}.conflict`;
    const renamedTo = unusedPath(`${path}.old`);
    withFileErrors(conflictPath, 'renamed', () => renameSync(conflictPath, renamedTo));
    this.onServerWarning({ kind: 'conflict resolved', path, renamedTo });
  }

  /** Prepares for another program changing the files: see `changed-files.ts`. */
  #guardFiles(file: StateFile, idFile: StorageIdFile): void {
    this.#repairableFiles = [file, idFile];
    file.identifyDirectoryBy?.(() => idFile.hasOwnId());
    idFile.reportRepairsTo((path) => this.onServerWarning({ kind: 'repaired', path }));
    file.reportRepairsTo?.((path) => {
      this.onServerWarning({ kind: 'repaired', path });
      repair(idFile); // the ids may be from the same backup, and are rarely saved
    });
  }

  /** Creates a replica, and the function that starts it in a turn. Changes no file. */
  #createReplica(parts: Parts) {
    const { Replica, members, turns, messenger, file, idFile } = parts;
    const storage = {
      load: () => vouching.load(file),
      save: (state: ServerState) => vouching.save(file, state),
    };
    const wrapped = this.wrapMessenger(messenger);
    const environment = new SystemEnvironment(turns, wrapped, storage, members.cluster);
    environment.beforeLoad = () => {
      this.#isRestoring = true;
    };
    environment.onEvent = (event) => {
      if (event.event === 'start') this.#isRestoring = false;
      this.onReplicaEvent(event);
    };
    const linkCheck = new LinkCheck(members.founders, () => replica.knownServers);
    environment.linkCheck = linkCheck;
    environment.beforeSave = () => idFile.checkIfStateless();
    environment.leaseMs = this.options.leaseMs ?? null;
    environment.onLeaseLapsed = watchLapses(environment.clock, (warning) => this.warnOnce(warning));
    const replica: ReplicatedValue = new Replica(this.options.uid, members.founders, environment);
    const vouching: Vouching = this.#createVouching(replica, parts);
    const start = () => {
      this.#replica = replica;
      this.#connect(messenger, replica, vouching, linkCheck);
      this.#startFromSavedState(replica, file);
      this.#waitForPeers(replica, vouching, turns);
      this.#watchStamp(replica, vouching, turns);
    };
    return { replica, vouching, start };
  }

  #createVouching(replica: ReplicatedValue, parts: Parts): Vouching {
    const { turns, messenger, idFile, members } = parts;
    try {
      return new Vouching(replica, idFile, {
        clock: turns,
        random: Math.random,
        isJoining: members.isLetIn === true,
        send: (to, message) => messenger.sendStorageMessage(to, message),
        isQuorumEnough: (...args) => isQuorumEnough(this.options, ...args),
        onVouched: () => {
          messenger.sendHeldMessages();
          this.onVouched();
        },
        onRefused: (error) => this.#rejoinOrStop(error, parts),
      });
    } catch (error) {
      throw this.explainStorageIdError(error, idFile.path);
    }
  }

  #waitForPeers(replica: ReplicatedValue, vouching: Vouching, turns: Turns): void {
    const { doubt } = vouching;
    if (doubt === 'copy') this.checkCopy(replica);
    vouching.start();
    if (doubt === null || vouching.doubt === null) return;
    this.onWaiting(doubt, vouching.waitsFor);
    turns.after(WAIT_ADVICE_MS, () => {
      const peers = vouching.waitsFor;
      const isWaiting = this.#replica === replica && peers.length > 0;
      if (isWaiting) this.warnOnce({ kind: 'still waiting', doubt, peers });
    });
  }

  /** A running server knows that its state is the latest, so a `chown` need not make it wait. */
  #watchStamp(replica: ReplicatedValue, vouching: Vouching, turns: Turns, ageMs = 0): void {
    turns.after(STAMP_CHECK_MS, () => {
      if (this.#replica !== replica) return;
      const isDue = vouching.hasStampChanged || ageMs >= MAX_STAMP_AGE_MS;
      if (isDue) {
        // The cause may be a backup that was put back.
        for (const file of this.#repairableFiles) file.repair?.();
        vouching.renewStamp();
      }
      this.#watchStamp(replica, vouching, turns, isDue ? 0 : ageMs + STAMP_CHECK_MS);
    });
  }

  /**
   * Handles the refusal of a waiting server. To rejoin, it gives up its vote, and keeps its chain:
   * that is empty, or a part of its cluster's. A state under another id may be another cluster's.
   */
  #rejoinOrStop(error: WrongStorageError, parts: Parts): void {
    if (!this.options.rejoins || !['empty', 'old copy'].includes(error.problem)) throw error;
    const { file, members } = parts;
    this.onServerWarning({ kind: 'rejoins', why: error.message });
    this.#replica?.stop();
    // This save goes to the file itself, because the next replica gets a new `Vouching`.
    const state = file.load() as ServerState | null;
    file.save({
      ...(state ?? stateAfterDiskLoss(this.options.uid, members.founders)),
      votesFrom: null,
    });
    const { replica, start } = this.#createReplica(parts);
    start();
    this.onReplicaStarted(replica, file);
  }

  /** Routes incoming messages to the replica. */
  #connect(
    messenger: UdpMessenger,
    replica: ReplicatedValue,
    vouching: Vouching,
    linkCheck: LinkCheck,
  ): void {
    const onDisagreement = (peer: Uid, uid: Uid) =>
      this.warnOnce({ kind: 'storage ids differ', peer, uid });
    messenger.deliverTo(replica, new PeerCheck(vouching, onDisagreement), linkCheck);
  }

  /** Warns of a streak of rejections, unless a warning with better advice has explained it. */
  #warnOfRejections(source: string, why: string): void {
    const causes: ServerWarning[] = [
      { kind: 'other cluster', source },
      { kind: 'other key', peer: source },
      { kind: 'storage ids differ', peer: source, uid: source },
    ];
    if (causes.some((cause) => this.#reportedWarnings.has(topicOf(cause)))) return;
    this.warnOnce({ kind: 'keeps rejecting', source, why });
  }

  #startFromSavedState(replica: ReplicatedValue, file: StateFile): void {
    try {
      replica.start();
      file.settle(); // the state is valid, so a migration to another file format can finish
    } catch (error) {
      if (error instanceof WrongStorageError) throw error;
      throw isStateError(error, this.#isRestoring) ? this.explainStateError(error, file) : error;
    }
  }

  #throwIfFailed(): void {
    if (this.#failure !== null) throw this.#failure.error;
  }

  /** Registers a resource for `#release`. Throws if the server has failed while it was opened. */
  #own<Resource extends { close?(): void }>(resource: Resource): Resource {
    this.#resources.push(resource);
    this.#throwIfFailed();
    return resource;
  }

  /** Closes the resources in reverse order, so that the lock outlasts the files. */
  #release(): void {
    for (const resource of this.#resources.splice(0).reverse()) resource.close?.();
  }
}

/** Leaves no older copy behind. A file that is gone, or no longer ours, is left alone. */
function repair(file: Pick<StateFile, 'repair'>): void {
  try {
    file.repair?.();
  } catch (error) {
    if (!(error instanceof FilesTakenError)) throw error;
  }
}

/** Returns a warning's kind, with the peer that it is about. Addresses are too many to remember. */
function topicOf(warning: ServerWarning): string {
  if ('peer' in warning) return `${warning.kind} ${warning.peer}`;
  const isAboutPeer = 'source' in warning && UID.test(warning.source);
  return isAboutPeer ? `${warning.kind} ${warning.source}` : warning.kind;
}

/**
 * Whether an error is caused by the saved state: a `FatalStateError`, or a plain `Error` while the
 * state is restored. Any other error comes from a layer, perhaps one that the user wrote.
 */
function isStateError(error: unknown, isRestoring: boolean): boolean {
  const isPlainError = isError(error) && error.constructor.name === 'Error';
  return (isRestoring && isPlainError) || error instanceof FatalStateError;
}

/**
 * Returns true if all servers have loopback addresses of the same IP family, and this server has
 * neither an authentication key nor a separate address to bind.
 */
function isUnauthenticatedLoopbackCluster({ cluster, listen, protection }: BaseOptions): boolean {
  const addresses = [...cluster.values()];
  const families = new Set(addresses.map(({ host }) => host.includes(':')));
  const isLoopbackOnly = addresses.every(isLoopback) && families.size === 1;
  return isLoopbackOnly && listen === null && protection.key === null;
}
