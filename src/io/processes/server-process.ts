/** Runs a server as a child process that can be restarted and does not outlive its parent. */
import { type ChildProcess, type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import chalk from 'chalk';
import { nodeArguments } from './node-arguments.ts';
import { reapAfterExit } from './reaper.ts';

const PROJECT_ROOT = join(import.meta.dirname, '..', '..', '..');
const EXIT_WITH_PARENT_MODULE = 'src/io/processes/exit-with-parent.ts';
/** How long `stop` waits before it sends SIGKILL. A graceful shutdown takes at most two seconds. */
const STOP_TIMEOUT_MS = 5_000;

/** An exit code, or the signal that has ended a process. */
export type ExitStatus = number | NodeJS.Signals;

export class ServerProcess {
  /** Called once all output of a process is read. `isRequested` is true after `kill` or `stop`. */
  onExit: (status: ExitStatus, isRequested: boolean) => void = () => {};
  readonly #spawn: (flags: readonly string[]) => ChildProcess;
  #child: ChildProcess | null = null;
  #closed: Promise<ExitStatus> = Promise.resolve(0);
  #isExitRequested = false;
  #isPaused = false;

  /** `spawn` creates the process, with the extra flags of a `start`, and reads its output. */
  constructor(spawn: (flags: readonly string[]) => ChildProcess) {
    this.#spawn = spawn;
  }

  /** The latest process. Throws if there has been none. */
  get child(): ChildProcess {
    if (this.#child === null) throw new Error('the server was never started');
    return this.#child;
  }

  get isRunning(): boolean {
    return this.#child?.exitCode === null && this.#child.signalCode === null;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Starts the server. Unless its output is discarded, waits for the first output or the exit. */
  async start(...flags: readonly string[]): Promise<void> {
    const child = this.#spawn(flags);
    this.#child = child;
    this.#isExitRequested = false;
    this.#isPaused = false;
    this.#closed = once(child, 'close').then(([code, signal]) => {
      if (child === this.#child) this.onExit(code ?? signal, this.#isExitRequested);
      return code ?? signal;
    });
    if (child.stdout !== null) await Promise.race([once(child.stdout, 'data'), this.#closed]);
  }

  /** Sends SIGKILL at once, which also ends a paused process, and waits for the exit. */
  async kill(): Promise<void> {
    await this.#end('SIGKILL');
  }

  /** Sends SIGINT, as Ctrl-C does, and SIGKILL after `timeoutMs`. Waits for the exit. */
  async stop(timeoutMs = STOP_TIMEOUT_MS): Promise<ExitStatus> {
    this.resume(); // a paused process would not handle the signal
    const timeout = setTimeout(() => this.kill(), timeoutMs);
    return this.#end('SIGINT').finally(() => clearTimeout(timeout));
  }

  /** Suspends the process, as if its machine were asleep. Throws on Windows. */
  pause(): void {
    this.#child?.kill('SIGSTOP');
    this.#isPaused = true;
  }

  resume(): void {
    if (this.#isPaused) this.#child?.kill('SIGCONT');
    this.#isPaused = false;
  }

  #end(signal: NodeJS.Signals): Promise<ExitStatus> {
    this.#isExitRequested ||= this.isRunning;
    this.#child?.kill(signal);
    return this.#closed;
  }
}

/** Starts a program of this project, which stops when this process ends in any way. */
export function spawnProgram(
  file: string,
  args: readonly string[],
  isColoured = false,
): ChildProcessWithoutNullStreams {
  const env = {
    ...process.env,
    PAXOS_KEY: undefined, // the parent sends unauthenticated datagrams
    FORCE_COLOR: isColoured ? String(chalk.level) : undefined,
    NO_COLOR: isColoured ? undefined : '1',
  };
  const nodeArgs = nodeArguments(file, EXIT_WITH_PARENT_MODULE);
  const child = spawn(process.execPath, [...nodeArgs, ...args], { cwd: PROJECT_ROOT, env });
  reapAfterExit(child); // a paused or stuck child cannot stop itself
  return child;
}
