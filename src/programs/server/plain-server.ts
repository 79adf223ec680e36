/**
 * Runs one server as a process: prints what happens, gives advice in terms of flags, stops on a
 * signal, and exits. `base-server.ts` binds the port, loads the state and starts the replica.
 *
 * This is the *plain* server: Multi-Paxos without extensions. For the key-value store and the other
 * extensions, `programs/server/full-server.ts` overrides the hooks of both classes.
 */

import { normalize, resolve } from 'node:path';
import { isatty } from 'node:tty';
import type { Uid } from '../../composable-paxos.ts';
import { wrapAdvice } from '../../io/cli/advice.ts';
import {
  adviceOf,
  describeError,
  type Failure,
  FailureWithAdvice,
  printFatalError,
  UsageError,
  withStackIfUnexpected,
} from '../../io/cli/failure.ts';
import { onSignal } from '../../io/cli/program.ts';
import { type Address, addressOf, formatAddress } from '../../io/cluster.ts';
import { durabilityWarning, type StateFile } from '../../io/disk/state-directory.ts';
import { BaseServer, type ReplicaClass, type ServerWarning } from '../../io/host/base-server.ts';
import {
  createTerminalSink,
  exitCleanly,
  LineWriter,
  makeNonBlocking,
} from '../../io/host/terminal.ts';
import { TraceFile } from '../../io/trace-files/trace-file.ts';
import type { Sink, Turns } from '../../io/turns.ts';
import type { ClientAnswers } from '../../layers/clients/answers.ts';
import { LeaderTracking } from '../../layers/clients/tracking.ts';
import type { Doubt } from '../../layers/lost-disk/vouching.ts';
import type { MasterLeases } from '../../master-strategy.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import { proseColumns } from '../../trace/wrap-columns.ts';
import type { PlainOptions } from './plain-options.ts';
import {
  adviceAfterStop,
  adviceForDefaultCluster,
  adviceForWarning,
  describeWait,
  explainUnusableState,
  explainUnusableStorageIds,
} from './startup-errors.ts';

const STANDARD_FILE_DESCRIPTORS = [0, 1, 2];
const SIGNAL_EXIT_CODE_BASE = 128;
const SIGNALS = { SIGHUP: 1, SIGINT: 2, SIGTERM: 15 } as const;

const NO_HEARTBEATS_MESSAGE =
  '--heartbeats needs the layer HeartbeatLeases, which this server does not have: compose it in ' +
  'place of MasterLeases, as HeartbeatReplica in server.ts does, or use --master';

export class PlainServer<Options extends PlainOptions = PlainOptions> extends BaseServer<Options> {
  protected readonly lines = new LineWriter(process.stdout);
  /** Shuts down gracefully. A subclass calls it when this server is removed from the cluster. */
  protected leave = () => {};
  readonly #typedDirectory = normalize(this.options.stateDirectory);
  #isExiting = false;
  #isWaiting = false;

  /**
   * Starts an instance of `Replica`, and resolves once it is running. Throws a `Failure` if the
   * server cannot start. Later, a signal or a failure makes the server end the process.
   */
  async run(Replica: ReplicaClass): Promise<void> {
    if (this.options.hasHeartbeats && !Replica.sendsHeartbeats) {
      throw new UsageError(NO_HEARTBEATS_MESSAGE);
    }
    this.#addOwnAddress();
    makeNonBlocking(process.stdout, process.stderr);
    const turns = this.createTurns(await this.createSinks());
    process.on('uncaughtException', (error) => turns.fail(error));
    try {
      await this.startReplica(Replica, turns);
    } catch (error) {
      if (!this.#isExiting) throw error;
      await new Promise(() => {}); // never returns: `onTurnFailed` is about to end the process
    }
  }

  // Hooks for subclasses, besides those of `BaseServer`, in the order in which they are called.

  /** The address at which the other servers reach this one. */
  protected get ownAddress(): Address {
    return addressOf(this.options.cluster, this.options.uid);
  }

  /** Creates the consumers of trace events: the terminal and the trace file. */
  protected async createSinks(): Promise<Sink[]> {
    const { isQuiet, traceFile, traceLimitBytes } = this.options;
    const sinks: Sink[] = [];
    if (!isQuiet) sinks.push(this.createLog());
    if (traceFile !== null) sinks.push(new TraceFile(traceFile, traceLimitBytes));
    return sinks;
  }

  /** Creates the sink that prints events. */
  protected createLog(): Sink {
    return createTerminalSink([...this.options.cluster.keys()], this.options, this.lines);
  }

  /** Called just before the replica starts. */
  protected beforeStart(): void {}
  /** Called once the replica runs. */
  protected onStarted(_replica: ReplicatedValue): void {}
  /** Called when a graceful shutdown begins. */
  protected beforeShutdown(): void {}
  /** Called just before the process exits, after a shutdown or a failure. */
  protected beforeExit(): void {}

  // The hooks of `BaseServer`.

  /** Adds the layers that the flags need, unless `Replica` has them, as in `server.ts`. */
  protected override async wrapReplica(Replica: ReplicaClass): Promise<ReplicaClass> {
    if (!this.options.isMaster || Replica.tracksLeader) return Replica;
    return LeaderTracking(Replica as Constructor<MasterLeases & ClientAnswers>);
  }

  /** Handles signals, and prints where the server listens and where it keeps its state. */
  protected override onReplicaReady(replica: ReplicatedValue, turns: Turns, file: StateFile): void {
    // This comes first, because a script may send a signal as soon as it sees a line.
    this.leave = this.#stopOnSignal(turns, replica);
    const where = formatAddress(this.boundAddress);
    this.writeAdvice(`server ${replica.uid} listens on ${where} and keeps ${resolve(file.path)}`);
    this.beforeStart();
    this.writeAdvice(...adviceForDefaultCluster(this.options));
    const warning = durabilityWarning();
    if (warning !== null) this.writeAdvice(warning);
  }

  protected override onWaiting(doubt: Doubt, peers: readonly Uid[]): void {
    this.#isWaiting = true;
    // Wait for the end of the turn, so that this follows the replica's first line.
    queueMicrotask(() => this.writeAdvice(describeWait(doubt, peers, this.options)));
  }

  protected override onVouched(): void {
    if (this.#isWaiting) this.writeAdvice(`the wait is over: ${this.options.uid} votes`);
  }

  protected override onReplicaStarted(replica: ReplicatedValue, file: StateFile): void {
    this.onStarted(replica);
    if (file.takesOver === null) return;
    this.writeAdvice(`the next save migrates the state from ${file.takesOver} to ${file.path}`);
  }

  protected override explainStorageIdError(error: unknown, path: string): Failure {
    return explainUnusableStorageIds(error, path, this.#adviceOptions);
  }

  protected override explainStateError(error: unknown, file: StateFile): Failure {
    return explainUnusableState(error, file, this.#adviceOptions);
  }

  protected override onServerWarning(warning: ServerWarning): void {
    this.writeAdvice(...adviceForWarning(warning, this.#adviceOptions));
  }

  /** Prints why the server stops, and ends the process. */
  protected override onTurnFailed(error: unknown): void {
    this.#isExiting = true;
    this.beforeExit();
    const { uid } = this.options;
    const attached = adviceOf(withStackIfUnexpected(error));
    const advice = attached.length > 0 ? attached : adviceAfterStop(error, this.#adviceOptions);
    const code = printFatalError(
      new FailureWithAdvice(`server ${uid} stops: ${describeError(error)}`, advice),
    );
    this.lines.end(() => process.exit(code)); // flush first: the last lines explain the failure
  }

  /** Writes paragraphs and indented commands between the lines of the events. */
  protected writeAdvice(...paragraphs: readonly string[]): void {
    const columns = proseColumns(process.stdout);
    for (const text of paragraphs) this.lines.write(wrapAdvice(text, columns).join('\n'));
  }

  /** The options with the state directory as it was typed, unless that path has a link. */
  get #adviceOptions(): Options {
    const stateDirectory = this.#typedDirectory;
    const isDirect = resolve(stateDirectory) === this.options.stateDirectory;
    return { ...this.options, ...(isDirect ? { stateDirectory } : { isBehindLink: true }) };
  }

  // The steps of `run`.

  /** Adds this server's address to the cluster, in case the cluster file does not list it. */
  #addOwnAddress(): void {
    const cluster = new Map(this.options.cluster).set(this.options.uid, this.ownAddress);
    this.options = { ...this.options, cluster };
  }

  /**
   * Installs the signal handlers: the first signal shuts down gracefully, the second exits at once.
   * Returns the function that shuts this server down gracefully if it is removed from the cluster.
   */
  #stopOnSignal(turns: Turns, replica: ReplicatedValue): () => void {
    let isStopping = false;
    let wasSignalled = false;
    const { lines } = this;
    const terminals = STANDARD_FILE_DESCRIPTORS.filter(isatty);
    const beginShutdown = () => {
      if (isStopping) return;
      isStopping = true;
      lines.write('shutting down gracefully; Ctrl-C again stops at once');
      this.beforeShutdown();
      this.retireReplica(turns, () => {
        this.beforeExit();
        lines.end(() => exitCleanly(terminals));
      });
    };
    for (const [signal, number] of Object.entries(SIGNALS)) {
      // Windows has no `pkill -9`, so there a reader crashes a server by closing its terminal.
      if (signal === 'SIGHUP' && process.platform === 'win32') continue;
      onSignal(signal, () => {
        const isHangUp = signal === 'SIGHUP';
        // SIGHUP means that the terminal was closed. If no standard stream is a terminal, as under
        // `nohup`, the server is meant to keep running. It must ignore SIGHUP itself, because Node
        // resets the signal handling that `nohup` sets up.
        if (isHangUp && terminals.length === 0) return;
        // A closing terminal sends SIGHUP twice: directly, and through its shell.
        if (wasSignalled && !isHangUp) process.exit(SIGNAL_EXIT_CODE_BASE + number);
        wasSignalled = true;
        beginShutdown();
      });
    }
    return () => {
      lines.write(`server ${replica.uid} is no longer a member, and exits`);
      beginShutdown();
    };
  }
}
