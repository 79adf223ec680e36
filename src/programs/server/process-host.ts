/**
 * Hosts a server that is a process of its own: prints what happens, gives advice in terms of flags,
 * stops on a signal, and exits.
 */

import { normalize, resolve } from 'node:path';
import { isatty } from 'node:tty';
import type { Messenger } from '../../environment.ts';
import { wrapAdvice } from '../../io/cli/advice.ts';
import {
  adviceOf,
  describeError,
  type Failure,
  FailureWithAdvice,
  printFatalError,
  withStackIfUnexpected,
} from '../../io/cli/failure.ts';
import { onSignal } from '../../io/cli/program.ts';
import { addressOf, formatAddress } from '../../io/cluster.ts';
import { JsonStateFile } from '../../io/disk/json-state-file.ts';
import { durabilityWarning, type StateFile } from '../../io/disk/state-directory.ts';
import type { ClusterMembers, Host, RunningServer } from '../../io/host/host.ts';
import {
  createTerminalSink,
  exitCleanly,
  LineWriter,
  makeNonBlocking,
} from '../../io/host/terminal.ts';
import type { Wait } from '../../io/host/wait.ts';
import type { ServerWarning } from '../../io/host/warnings.ts';
import type { HttpServer } from '../../io/http/server.ts';
import { TraceFile } from '../../io/trace-files/trace-file.ts';
import type { Sink, Turns } from '../../io/turns.ts';
import type { UdpMessenger } from '../../io/udp/udp-messenger.ts';
import type { WrongStorageError } from '../../layers/lost-disk/storage-ids.ts';
import type { ReplicatedValue } from '../../replicated-value.ts';
import { hideValues } from '../../trace/hidden-values.ts';
import { proseColumns } from '../../trace/wrap-columns.ts';
import type { Extensions, ServerOptions } from './extensions.ts';
import type { FoundMembers } from './find-members.ts';
import type { AdviceOptions } from './recovery-advice.ts';
import {
  adviceAfterStop,
  adviceForDefaultCluster,
  adviceForWarning,
  explainUnusableState,
  explainUnusableStorageIds,
} from './startup-errors.ts';
import { describeWait } from './wait-advice.ts';

const STANDARD_FILE_DESCRIPTORS = [0, 1, 2];
const SIGNAL_EXIT_CODE_BASE = 128;
const SIGNALS = { SIGHUP: 1, SIGINT: 2, SIGTERM: 15 } as const;

export class ProcessHost implements Host {
  readonly sinks: readonly Sink[];
  readonly Tracker: Host['Tracker'];
  readonly findKeptLinks: Host['findKeptLinks'];
  readonly #options: ServerOptions;
  readonly #extensions: Extensions | null;
  readonly #lines: LineWriter;
  /** The real path of the state directory, once that is locked. */
  #directory: string;
  #members: FoundMembers | null = null;
  #http: HttpServer | null = null;
  #server: RunningServer | null = null;
  /** The standard streams that were terminals when the server started. */
  readonly #terminals = STANDARD_FILE_DESCRIPTORS.filter(isatty);
  /** What the server has last said about its wait; null if it has said nothing. */
  #waitText: string | null = null;
  #isStopping = false;

  /** Opens the trace file, if there is one. */
  constructor(options: ServerOptions) {
    this.#options = options;
    this.#extensions = options.extensions;
    this.#directory = options.stateDirectory;
    this.#lines = new LineWriter(process.stdout);
    makeNonBlocking(process.stdout, process.stderr);
    this.sinks = this.#createSinks();
    this.Tracker = options.extensions?.Tracker;
    this.findKeptLinks = options.extensions?.findKeptLinks;
  }

  async connect(socket: UdpMessenger, turns: Turns): Promise<Messenger> {
    process.on('uncaughtException', (error) => turns.fail(error));
    this.#http = (await this.#extensions?.openHttp(socket, turns)) ?? null;
    return this.#http?.wrapMessenger(socket) ?? socket;
  }

  openStateFile(directory: string): StateFile {
    this.#directory = directory;
    const File = this.#extensions?.JournalFile ?? JsonStateFile;
    return new File(directory, this.#options.uid);
  }

  async findMembers(stored: unknown, socket: UdpMessenger): Promise<ClusterMembers | null> {
    this.#members = (await this.#extensions?.findMembers(stored, this.#directory)) ?? null;
    if (this.#members !== null) socket.setAddresses(this.#members.cluster);
    return this.#members;
  }

  /** Handles signals, and prints where the server listens and where it keeps its state. */
  onReady(server: RunningServer, file: StateFile): void {
    const { uid, cluster, listen } = this.#options;
    this.#server = server;
    this.#stopOnSignal(); // first, because a script may send a signal as soon as it sees a line
    const where = formatAddress(listen ?? addressOf(cluster, uid));
    this.#writeAdvice(`server ${uid} listens on ${where} and keeps ${resolve(file.path)}`);
    if (this.#http !== null) this.#lines.write(`server ${uid} answers HTTP at ${this.#http.url}`);
    this.#writeAdvice(...adviceForDefaultCluster(this.#options));
    const warning = durabilityWarning();
    if (warning !== null) this.#writeAdvice(warning);
  }

  onStarted(replica: ReplicatedValue, { takesOver, path }: StateFile): void {
    this.#http?.serve(replica);
    const note = this.#members?.describeIgnoredJoin?.(replica);
    if (note !== undefined) this.#writeAdvice(note);
    if (takesOver === null) return;
    this.#writeAdvice(`the next save migrates the state from ${takesOver} to ${path}`);
  }

  onWaiting(wait: Wait): void {
    const text = describeWait(wait, this.#options);
    if (text !== this.#waitText) this.#writeAdvice(text);
    this.#waitText = text;
  }

  onVouched(isFounding: boolean): void {
    const { uid } = this.#options;
    if (this.#waitText !== null) this.#writeAdvice(`the wait is over: ${uid} votes`);
    if (isFounding) this.#writeAdvice(`${uid} founds a new cluster in ${this.#directory}`);
  }

  onSaved(durationMs: number): void {
    this.#http?.saveTimes.observe(durationMs);
  }

  onWarning(warning: ServerWarning): void {
    this.#writeAdvice(...adviceForWarning(this.#withoutSecrets(warning), this.#adviceOptions));
  }

  /** With a shared key, the terminal shows only the length of a value, unless `-v` is given. */
  #withoutSecrets<T>(event: T): T {
    const { protection, isVerbose } = this.#options;
    if (protection.key === null || isVerbose) return event;
    return (this.#extensions?.hideValues ?? hideValues)(event);
  }

  /** Prints why the server stops, and ends the process. */
  async onFailure(error: unknown): Promise<void> {
    this.#http?.close();
    const attached = adviceOf(withStackIfUnexpected(error));
    const advice = attached.length > 0 ? attached : adviceAfterStop(error, this.#adviceOptions);
    const why = `server ${this.#options.uid} stops: ${describeError(error)}`;
    const code = printFatalError(new FailureWithAdvice(why, advice));
    // Flush first: the last lines explain the failure.
    await new Promise<void>((flushed) => this.#lines.end(flushed));
    process.exit(code);
  }

  explainRefusal(error: WrongStorageError): Failure {
    const why = `server ${this.#options.uid} stops: ${error.message}`;
    return new FailureWithAdvice(why, adviceAfterStop(error, this.#adviceOptions));
  }

  explainStorageIdError(error: unknown, path: string): Failure {
    return explainUnusableStorageIds(error, path, this.#adviceOptions);
  }

  explainStateError(error: unknown, file: StateFile): Failure {
    return explainUnusableState(error, file, this.#adviceOptions);
  }

  /** Shuts down gracefully, because this server has been removed from the cluster. */
  leave(): void {
    this.#lines.write(`server ${this.#options.uid} is no longer a member, and exits`);
    this.#shutDown();
  }

  /** Creates the consumers of trace events, above all the terminal and the trace file. */
  #createSinks(): Sink[] {
    const { cluster, isQuiet, traceFile, traceLimitBytes } = this.#options;
    const sinks: Sink[] = [];
    if (!isQuiet) {
      const log = createTerminalSink([...cluster.keys()], this.#options, this.#lines);
      sinks.push({ ...log, show: (event) => log.show(this.#withoutSecrets(event)) });
    }
    if (traceFile !== null) sinks.push(new TraceFile(traceFile, traceLimitBytes));
    if (this.#extensions?.watchRemoval)
      sinks.push(this.#extensions.watchRemoval(() => this.leave()));
    return sinks;
  }

  /** Installs the signal handlers: the first signal shuts down gracefully, the second exits. */
  #stopOnSignal(): void {
    let wasSignalled = false;
    for (const [signal, number] of Object.entries(SIGNALS)) {
      // Windows has no `pkill -9`, so there a reader crashes a server by closing its terminal.
      if (signal === 'SIGHUP' && process.platform === 'win32') continue;
      onSignal(signal, () => {
        const isHangUp = signal === 'SIGHUP';
        // SIGHUP means that the terminal was closed. If no standard stream is a terminal, as under
        // `nohup`, the server is meant to keep running. It must ignore SIGHUP itself, because Node
        // resets the signal handling that `nohup` sets up.
        if (isHangUp && this.#terminals.length === 0) return;
        // A closing terminal sends SIGHUP twice: directly, and through its shell.
        if (wasSignalled && !isHangUp) process.exit(SIGNAL_EXIT_CODE_BASE + number);
        wasSignalled = true;
        this.#shutDown();
      });
    }
  }

  #shutDown(): void {
    if (this.#isStopping) return;
    this.#isStopping = true;
    this.#lines.write('shutting down gracefully; Ctrl-C again stops at once');
    this.#http?.beginShutdown();
    this.#server?.close(() => {
      this.#http?.close();
      this.#lines.end(() => exitCleanly(this.#terminals));
    });
  }

  /** Writes paragraphs and indented commands between the lines of the events. */
  #writeAdvice(...paragraphs: readonly string[]): void {
    const columns = proseColumns(process.stdout);
    for (const text of paragraphs) this.#lines.write(wrapAdvice(text, columns).join('\n'));
  }

  /** The options with the state directory as it was typed, unless that path has a link. */
  get #adviceOptions(): AdviceOptions {
    const stateDirectory = normalize(this.#options.stateDirectory);
    const isDirect = resolve(stateDirectory) === this.#directory;
    return { ...this.#options, stateDirectory: isDirect ? stateDirectory : this.#directory };
  }
}
