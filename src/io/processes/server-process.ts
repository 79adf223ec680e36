/** Runs a server as a child process that can be restarted and does not outlive its parent. */
import { type ChildProcess, type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createLineReader, MAX_OUTPUT_BYTES } from '../cli/line-input.ts';
import { nodeArguments } from './node-arguments.ts';
import { reapAfterExit } from './reaper.ts';

const PROJECT_ROOT = join(import.meta.dirname, '..', '..', '..');
const EXIT_WITH_PARENT_MODULE = 'src/io/processes/exit-with-parent.ts';

/** The listener for a server process's output and exit. */
export interface ServerProcessListener {
  /** Called for each line that the server prints, on stdout or stderr. */
  said(line: string, isStderr: boolean): void;
  /** Called with the exit code or signal if the process exits without `kill` or `stop`. */
  ended(exitStatus: number | NodeJS.Signals | null): void;
}

export class ServerProcess {
  readonly #args: readonly string[];
  readonly #env: NodeJS.ProcessEnv;
  readonly #listener: ServerProcessListener;
  #child: ChildProcess | null = null;
  /** Whether the exit was requested, and so is not reported to the listener. */
  #isExitRequested = false;

  /** `args` are passed to `server.ts`. `env` is added to the environment. */
  constructor(
    args: readonly string[],
    listener: ServerProcessListener,
    env: NodeJS.ProcessEnv = {},
  ) {
    // Drop the cluster's authentication key: the parent sends unauthenticated datagrams.
    const { PAXOS_KEY: _sharedKey, ...inheritedEnv } = process.env;
    this.#args = args;
    this.#env = { ...inheritedEnv, ...env };
    this.#listener = listener;
  }

  get isRunning(): boolean {
    return this.#child !== null && !hasExited(this.#child);
  }

  /** Starts the server with these extra flags, and waits for its first output or its exit. */
  async start(...flags: readonly string[]): Promise<void> {
    const child = spawnProgram('server.ts', [...this.#args, ...flags], this.#env);
    this.#child = child;
    this.#isExitRequested = false;
    const firstOutput = once(child.stdout, 'data');
    for (const streamName of ['stdout', 'stderr'] as const) {
      const lines = createLineReader({ input: child[streamName] }, MAX_OUTPUT_BYTES);
      lines.on('line', (line) => this.#listener.said(line, streamName === 'stderr'));
    }
    const closed = once(child, 'close').then(() => {
      if (child === this.#child && !this.#isExitRequested) {
        this.#listener.ended(child.exitCode ?? child.signalCode);
      }
    });
    await Promise.race([firstOutput, closed]);
  }

  /** Sends SIGKILL, which also ends a paused process, and waits for the exit. */
  async kill(): Promise<void> {
    this.killNow();
    if (this.#child !== null) await waitForExit(this.#child);
  }

  /** Sends SIGKILL without waiting. */
  killNow(): void {
    this.#isExitRequested = true;
    this.#child?.kill('SIGKILL');
  }

  /**
   * Sends SIGINT, as Ctrl-C does, and returns the exit code or signal. Returns null if the process
   * is still running after `timeoutMs`.
   */
  async stop(timeoutMs: number): Promise<number | NodeJS.Signals | null> {
    const child = this.#child;
    if (child === null) return 0;
    if (!hasExited(child)) {
      this.#isExitRequested = true;
      child.kill('SIGINT');
      const controller = new AbortController();
      const timeout = setTimeout(() => controller.abort(), timeoutMs);
      const { signal } = controller;
      await once(child, 'exit', { signal }).catch(() => {});
      clearTimeout(timeout);
    }
    return child.exitCode ?? child.signalCode;
  }

  /** Suspends the process until `resume`, as if its machine were asleep. */
  pause(): void {
    this.#child?.kill('SIGSTOP');
  }

  /** Resumes a paused process. */
  resume(): void {
    this.#child?.kill('SIGCONT');
  }
}

/** Starts a program of this project, which stops when this process ends in any way. */
export function spawnProgram(
  file: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv,
): ChildProcessWithoutNullStreams {
  const nodeArgs = nodeArguments(file, EXIT_WITH_PARENT_MODULE);
  const child = spawn(process.execPath, [...nodeArgs, ...args], { cwd: PROJECT_ROOT, env });
  reapAfterExit(child); // a paused or stuck child cannot stop itself
  return child;
}

function hasExited(child: ChildProcess): boolean {
  return child.exitCode !== null || child.signalCode !== null;
}

async function waitForExit(child: ChildProcess): Promise<void> {
  if (!hasExited(child)) await once(child, 'exit');
}
