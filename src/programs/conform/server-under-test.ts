/** The process of the server in the conformance test, including all processes that it starts. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { UsageError } from '../../io/cli/failure.ts';
import { killProcessTree } from '../../io/processes/process-groups.ts';
import { reapAfterExit } from '../../io/processes/reaper.ts';
import { explainSpawnError, findBatchFile, launchOf } from './launch.ts';
import type { Terminal } from './terminal.ts';

const IS_WINDOWS = process.platform === 'win32';
const MAX_OUTPUT_CHARACTERS = 8_192;
/** Asks for plain output. Where there is no terminal, Python at least can be told not to buffer. */
const OUTPUT_ENVIRONMENT = { PYTHONUNBUFFERED: '1', NO_COLOR: '1', TERM: 'dumb' };
/** How long to wait for stderr to close. A child that left the process group may hold it open. */
const CLOSE_TIMEOUT_MS = 2_000;
const LSOF_TIMEOUT_MS = 2_000;

/** The user's command, and the directory in which it runs. */
export interface ServerCommand {
  readonly argv: readonly string[];
  readonly directory: string;
  /** Receives all that the server prints. */
  readonly onOutput?: ((text: string) => void) | undefined;
}

export class ServerUnderTest {
  /** The end of what the server has printed. */
  stdout = '';
  stderr = '';
  /** How the process has ended, such as "exited with code 1"; null while it runs. */
  exitDescription: string | null = null;
  /** How often the server has printed something. */
  printCount = 0;
  readonly #command: ServerCommand;
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;
  #isKilled = false;

  /**
   * Spawns the command with additional arguments. Calls `onChange` when the process has printed
   * something, or has ended.
   */
  constructor(
    command: ServerCommand,
    args: readonly string[],
    onChange: () => void,
    terminal: Terminal | null = null,
  ) {
    const { argv, directory, onOutput } = command;
    const batchFile = IS_WINDOWS ? findBatchFile(argv[0] ?? '', directory) : null;
    const launch = launchOf([...argv, ...args], batchFile);
    this.#command = command;
    this.#child = spawn(launch.program, launch.args, {
      cwd: directory,
      env: { ...process.env, ...OUTPUT_ENVIRONMENT },
      stdio: ['ignore', terminal?.descriptor ?? 'pipe', 'pipe'],
      // The command may be a wrapper, such as `go run`. A process group includes its children.
      detached: !IS_WINDOWS,
      windowsVerbatimArguments: launch.windowsVerbatimArguments,
    });
    reapAfterExit(this.#child, 'group');
    this.#closed = new Promise((resolve) => this.#child.on('close', resolve));
    const collect = (stream: 'stdout' | 'stderr') => (text: string) => {
      this[stream] = (this[stream] + text).slice(-MAX_OUTPUT_CHARACTERS);
      this.printCount += 1;
      onOutput?.(text);
      onChange();
    };
    if (terminal !== null) terminal.onOutput = collect('stdout');
    this.#child.stdout?.setEncoding('utf8').on('data', collect('stdout'));
    this.#child.stderr?.setEncoding('utf8').on('data', collect('stderr'));
    this.#child.on('exit', (code, signal) => {
      this.exitDescription =
        signal === null ? `exited with code ${code}` : `was ended by ${signal}`;
      onChange();
    });
  }

  /** Resolves when the process exists. Throws a `UsageError` if the command cannot be run. */
  async spawned(): Promise<void> {
    try {
      await once(this.#child, 'spawn');
    } catch (error) {
      throw startError(error, this.#command);
    }
  }

  /** Returns the UDP addresses on which the processes listen, as far as `lsof` can tell. */
  listeningAddresses(): string[] {
    const args = ['-nP', '-a', '-g', String(this.#child.pid), '-iUDP', '-Fn'];
    const { stdout, error } = spawnSync('lsof', args, {
      encoding: 'utf8',
      timeout: LSOF_TIMEOUT_MS,
    });
    // A connected socket is shown with an arrow, and does not listen.
    return error === undefined ? (stdout.match(/(?<=^n)[^>\n]+$/gm) ?? []) : [];
  }

  /** Kills the processes, and waits until they have released their port. */
  async kill(): Promise<void> {
    this.killNow();
    await Promise.race([this.#closed, sleep(CLOSE_TIMEOUT_MS, null, { ref: false })]);
    this.#child.stdout?.destroy();
    this.#child.stderr?.destroy();
  }

  /** Sends SIGKILL to the processes without waiting, so it also works in an exit handler. */
  killNow(): void {
    const { pid } = this.#child;
    if (pid === undefined || this.#isKilled) return;
    this.#isKilled = true;
    if (!IS_WINDOWS) killProcessTree(pid);
    else if (this.exitDescription === null)
      spawnSync('taskkill', ['/pid', String(pid), '/t', '/f']);
  }
}

/** Converts an error of `spawn`, which throws some errors and emits the others. */
export function startError(error: unknown, { argv, directory }: ServerCommand): UsageError {
  const why = explainSpawnError(error, argv, directory);
  return new UsageError(`cannot start ${JSON.stringify(argv[0])}: ${why}`);
}
