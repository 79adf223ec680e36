/**
 * Hosts a server inside a user's program, for `startNode`. It keeps the state in a journal, and
 * reports every problem as a `NodeError`.
 */
import type { Uid } from '../composable-paxos.ts';
import type { Messenger } from '../environment.ts';
import { JournalFile } from '../io/disk/journal-file.ts';
import { durabilityWarning, type StateFile } from '../io/disk/state-directory.ts';
import type { ClusterMembers, Host, RunningServer } from '../io/host/host.ts';
import { openReplica } from '../io/host/open-replica.ts';
import type { ServerWarning } from '../io/host/warnings.ts';
import type { Turns } from '../io/turns.ts';
import { MemberTracker } from '../io/udp/member-tracker.ts';
import type { UdpMessenger } from '../io/udp/udp-messenger.ts';
import type { Constructor, ReplicatedValue } from '../replicated-value.ts';
import { findKeptLinks } from '../trace/kept-links.ts';
import { NodeError } from './layers/api.ts';
import {
  explainError,
  explainFailure,
  explainState,
  explainStorageIds,
  explainWarning,
} from './node-errors.ts';
import { findMembers } from './node-members.ts';
import {
  type OptionsWithoutMachine,
  type ParsedNodeOptions,
  parseNodeOptions,
} from './node-options.ts';

/** How the code that owns a `NodeHost` connects to it. */
export interface NodeHostOwner {
  /** Wraps the messenger before the replica gets it. */
  readonly wrapMessenger?: (messenger: Messenger) => Messenger;
  /** Called with the replica once it runs, and with one that replaces it to rejoin. */
  readonly onStarted?: (replica: ReplicatedValue) => void;
  /** Called in a turn, when the peers have vouched for the node. */
  readonly onVouched?: () => void;
  /** Tests whether the node may join the cluster with this name. */
  readonly fitsCluster?: (name: string) => boolean;
  /** Called at most once, if the server fails after `start`. Everything is released by then. */
  readonly onFailure: (error: NodeError) => void;
}

export class NodeHost implements Host {
  readonly sinks = [];
  readonly findKeptLinks = findKeptLinks;
  readonly Tracker: Host['Tracker'];
  /** Its `stateDirectory` becomes the real path once that is locked. */
  options: ParsedNodeOptions;
  /** The last warning that was passed on, or null. It may explain why a call times out. */
  latestWarning: NodeError | null = null;
  readonly #owner: NodeHostOwner;
  readonly #warnedTopics = new Set<string>();
  #server!: RunningServer; // from `onReady` on
  #isPortBound = false;
  #isRunning = false;
  #closing: Promise<void> | null = null;
  #finishClosing = () => {};

  /** Opens nothing yet. Throws a `NodeError` if an option is invalid. */
  constructor(options: OptionsWithoutMachine, owner: NodeHostOwner) {
    this.options = parseNodeOptions(options);
    this.#owner = owner;
    this.Tracker = this.options.hasMembers ? MemberTracker : undefined;
  }

  /** Code outside the replica must call it in one of these turns. They exist after `start`. */
  get turns(): Turns {
    return this.#server.turns;
  }

  get uid(): Uid {
    return this.options.uid;
  }

  /**
   * Starts an instance of `Replica`, which must have `HeartbeatLeases`. Call it once. Resolves when
   * the replica runs, which needs no peer, except to join. Rejects with a `NodeError`, and leaves
   * nothing open.
   */
  async start<Replica extends ReplicatedValue>(Replica: Constructor<Replica>): Promise<Replica> {
    try {
      return (await openReplica(Replica, this.options, this)) as Replica;
    } catch (error) {
      throw this.#isPortBound
        ? explainFailure(error, this.options)
        : explainError('NETWORK', error);
    }
  }

  /**
   * Shuts down gracefully, which hands back the lease. Resolves once everything is released, also
   * if the server fails. Call it only after `start` has settled.
   */
  close(): Promise<void> {
    this.#closing ??= new Promise((resolve) => {
      if (!this.#isRunning) return resolve();
      this.#finishClosing = resolve;
      this.#server.close(resolve);
    });
    return this.#closing;
  }

  /** Passes a warning to the option `onWarning` after this turn, once for each `topic`. */
  warn(warning: NodeError, topic = warning.message): void {
    if (this.#warnedTopics.has(topic)) return;
    this.#warnedTopics.add(topic);
    this.latestWarning = warning;
    this.warnOfProgram(warning);
  }

  /** Like `warn`, for a problem that explains no time-out, as in the user's code. It may recur. */
  warnOfProgram(warning: NodeError): void {
    queueMicrotask(() => this.options.onWarning(warning));
  }

  // The methods that `openReplica` calls.

  async connect(socket: Messenger): Promise<Messenger> {
    this.#isPortBound = true;
    return this.#owner.wrapMessenger?.(socket) ?? socket;
  }

  openStateFile(stateDirectory: string): StateFile {
    this.options = { ...this.options, stateDirectory };
    return new JournalFile(stateDirectory, this.uid);
  }

  async findMembers(stored: unknown, socket: UdpMessenger): Promise<ClusterMembers | null> {
    if (!this.options.hasMembers) return null;
    const { fitsCluster = () => true } = this.#owner;
    const members = await findMembers(stored, this.options, fitsCluster);
    socket.setAddresses(members.cluster);
    return members;
  }

  onReady(server: RunningServer): void {
    this.#server = server;
  }

  onStarted(replica: ReplicatedValue): void {
    this.#isRunning = true;
    this.#owner.onStarted?.(replica);
    const warning = durabilityWarning();
    if (warning !== null) this.warn(new NodeError('STORAGE', warning));
  }

  onVouched(): void {
    this.#owner.onVouched?.();
  }

  explainStorageIdError(error: unknown, path: string): NodeError {
    return explainStorageIds(error, path, this.options);
  }

  explainStateError(error: unknown, file: StateFile): NodeError {
    return explainState(error, file, this.options);
  }

  onWarning(warning: ServerWarning): void {
    const explained = explainWarning(warning, this.options);
    if (explained === null) return;
    const explainsNoTimeout = ['still waiting', 'rejoins'];
    if (explainsNoTimeout.includes(warning.kind)) this.warnOfProgram(explained);
    else this.warn(explained);
  }

  onFailure(error: unknown): void {
    if (!this.#isRunning) return; // `start` rejects with the error
    this.#isRunning = false;
    // The owner may have started this turn, so let its call return first.
    queueMicrotask(() => {
      this.#owner.onFailure(explainFailure(error, this.options));
      this.#finishClosing();
    });
  }
}
