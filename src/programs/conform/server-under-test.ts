/** The process of the server in the conformance test, including all processes that it starts. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeError, errorCodeOf, UsageError } from '../../shell/runtime/failure.ts';
import { killProcessTree } from './process-tree.ts';

const IS_WINDOWS = process.platform === 'win32';
const MAX_STDERR_CHARACTERS = 8_192;
/** How long to wait for stderr to close. A child that left the process group may hold it open. */
const CLOSE_TIMEOUT_MS = 2_000;

/** The user's command, and the directory in which it runs. */
export interface ServerCommand {
  readonly argv: readonly string[];
  readonly directory: string;
  /** Receives all that the server prints. Without it, stdout is discarded. */
  readonly onOutput?: ((text: string) => void) | undefined;
}

export class ServerUnderTest {
  /** The end of what the server has written to stderr. */
  stderr = '';
  /** How the process has ended, such as "exited with code 1"; null while it runs. */
  exitDescription: string | null = null;
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;
  #isKilled = false;

  /** Spawns the command with additional arguments. Calls `onExit` when the process has ended. */
  constructor(command: ServerCommand, args: readonly string[], onExit: () => void) {
    const { argv, directory, onOutput } = command;
    const [program = '', ...ownArgs] = argv;
    this.#child = spawn(program, [...ownArgs, ...args], {
      cwd: directory,
      stdio: ['ignore', onOutput === undefined ? 'ignore' : 'pipe', 'pipe'],
      // The command may be a wrapper, such as `go run`. A process group includes its children.
      detached: !IS_WINDOWS,
    });
    this.#closed = new Promise((resolve) => this.#child.on('close', resolve));
    this.#child.stdout?.setEncoding('utf8').on('data', (text: string) => onOutput?.(text));
    this.#child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.stderr = (this.stderr + text).slice(-MAX_STDERR_CHARACTERS);
      onOutput?.(text);
    });
    this.#child.on('exit', (code, signal) => {
      this.exitDescription =
        signal === null ? `exited with code ${code}` : `was ended by ${signal}`;
      onExit();
    });
  }

  /** Resolves when the process exists. Throws a `UsageError` if the command cannot be run. */
  async spawned(): Promise<void> {
    try {
      await once(this.#child, 'spawn');
    } catch (error) {
      const program = JSON.stringify(this.#child.spawnfile);
      const advice =
        errorCodeOf(error) === 'ENOENT'
          ? 'check its name and your PATH; a script needs its interpreter, as in: python3 FILE'
          : 'make it executable, or name its interpreter first, as in: python3 FILE';
      throw new UsageError(`cannot start ${program}: ${describeError(error)}; ${advice}`);
    }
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
