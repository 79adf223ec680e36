/**
 * Runs one server inside a user's program, where `PlainServer` runs one as a process. It keeps its
 * state in a journal, and reports every problem as a `NodeError`.
 */
import type { Uid } from '../composable-paxos.ts';
import type { Messenger } from '../environment.ts';
import { JournalFile } from '../io/disk/journal-file.ts';
import { durabilityWarning, type StateFile } from '../io/disk/state-directory.ts';
import { BaseServer, type ServerWarning } from '../io/host/base-server.ts';
import type { Sink, Turns } from '../io/turns.ts';
import type { UdpMessenger } from '../io/udp/udp-messenger.ts';
import type { Constructor, ReplicatedValue } from '../replicated-value.ts';
import { NodeError } from './layers/api.ts';
import {
  explainError,
  explainFailure,
  explainState,
  explainStorageIds,
  explainWarning,
} from './node-errors.ts';
import {
  type OptionsWithoutMachine,
  type ParsedNodeOptions,
  parseNodeOptions,
} from './node-options.ts';

/** How the code that owns a `NodeServer` connects to it. */
export interface NodeServerOwner {
  /** Wraps the messenger before the replica gets it. */
  readonly wrapMessenger?: (messenger: Messenger) => Messenger;
  /** The consumers of trace events. Any sink turns tracing on, which costs time. */
  readonly sinks?: readonly Sink[];
  /** Called with the replica once it runs, and with one that replaces it to rejoin. */
  readonly onStarted?: (replica: ReplicatedValue) => void;
  /** Called in a turn, when the peers have vouched for the node. */
  readonly onVouched?: () => void;
  /** Called at most once, if the server fails after `start`. Everything is released by then. */
  readonly onFailure: (error: NodeError) => void;
}

export class NodeServer extends BaseServer<ParsedNodeOptions> {
  /** Code outside the replica must call it in one of these turns. */
  readonly turns: Turns;
  /** The last warning that was passed on, or null. It may explain why a call times out. */
  latestWarning: NodeError | null = null;
  readonly #owner: NodeServerOwner;
  readonly #warnedTopics = new Set<string>();
  /** The replica while it runs; null before, and after a failure. */
  #replica: ReplicatedValue | null = null;
  #closing: Promise<void> | null = null;
  #finishClosing = () => {};

  /** Opens nothing yet. Throws a `NodeError` if an option is invalid. */
  constructor(options: OptionsWithoutMachine, owner: NodeServerOwner) {
    super(parseNodeOptions(options));
    this.#owner = owner;
    this.turns = this.createTurns(owner.sinks ?? []);
  }

  get uid(): Uid {
    return this.options.uid;
  }

  /** The names of all nodes, including this one. */
  get uids(): readonly Uid[] {
    return [...this.options.cluster.keys()];
  }

  /**
   * Starts an instance of `Replica`, which must have `HeartbeatLeases`. Call it once. Resolves when
   * the replica runs, which needs no peer. Rejects with a `NodeError`, and leaves nothing open.
   */
  async start<Replica extends ReplicatedValue>(Replica: Constructor<Replica>): Promise<Replica> {
    try {
      return (await this.startReplica(Replica, this.turns)) as Replica;
    } catch (error) {
      throw explainFailure(error, this.options);
    }
  }

  /**
   * Shuts down gracefully, which hands back the lease. Resolves once everything is released, also
   * if the server fails. Call it only after `start` has settled.
   */
  close(): Promise<void> {
    this.#closing ??= new Promise((resolve) => {
      if (this.#replica === null) return resolve();
      this.#finishClosing = resolve;
      this.retireReplica(this.turns, resolve);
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

  protected override async openMessenger(turns: Turns): Promise<UdpMessenger> {
    try {
      return await super.openMessenger(turns);
    } catch (error) {
      throw explainError('NETWORK', error);
    }
  }

  protected override get stateFile(): StateFile {
    return new JournalFile(this.options.stateDirectory, this.options.uid);
  }

  protected override wrapMessenger(messenger: Messenger): Messenger {
    return this.#owner.wrapMessenger?.(messenger) ?? messenger;
  }

  protected override onReplicaStarted(replica: ReplicatedValue): void {
    this.#replica = replica;
    this.#owner.onStarted?.(replica);
    const warning = durabilityWarning();
    if (warning !== null) this.warn(new NodeError('STORAGE', warning));
  }

  protected override onVouched(): void {
    this.#owner.onVouched?.();
  }

  protected override explainStorageIdError(error: unknown, path: string): NodeError {
    return explainStorageIds(error, path, this.options);
  }

  protected override explainStateError(error: unknown, file: StateFile): NodeError {
    return explainState(error, file, this.options);
  }

  protected override onServerWarning(warning: ServerWarning): void {
    const explained = explainWarning(warning, this.options);
    if (explained === null) return;
    const explainsNoTimeout = ['repaired', 'conflict resolved', 'still waiting', 'rejoins'];
    if (explainsNoTimeout.includes(warning.kind)) this.warnOfProgram(explained);
    else this.warn(explained);
  }

  protected override onTurnFailed(error: unknown): void {
    if (this.#replica === null) return; // `start` rejects with the error
    this.#replica = null;
    // The owner may have started this turn, so let its call return first.
    queueMicrotask(() => {
      this.#owner.onFailure(explainFailure(error, this.options));
      this.#finishClosing();
    });
  }
}
