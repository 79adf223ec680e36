/** Runs a server as a child process that can be restarted and does not outlive its parent. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { MAX_OUTPUT_BYTES, openLines } from './line-input.ts';
import { argumentsOf } from './own-program.ts';

const PROJECT = join(import.meta.dirname, '..', '..', '..');
const LEASH = 'src/programs/common/leash.ts';

/** The listener for a server process's output and exit. */
export interface ServerEars {
  /** Called for each line of output. `isComplaint` means that it was on stderr. */
  said(line: string, isComplaint: boolean): void;
  /** Called with the exit code or signal if the process exits without `kill` or `stop`. */
  ended(how: number | NodeJS.Signals | null): void;
}

export class ServerProcess {
  readonly #args: readonly string[];
  readonly #env: NodeJS.ProcessEnv;
  readonly #listener: ServerEars;
  #child: ChildProcess | null = null;
  /** Whether the exit was requested, and so is not reported to the listener. */
  #isExitRequested = false;

  /** `args` are passed to `server.ts`. `env` is added to the environment. */
  constructor(args: readonly string[], listener: ServerEars, env: NodeJS.ProcessEnv = {}) {
    // Drop the shared key: the parent sends these servers unauthenticated datagrams.
    const { PAXOS_KEY: _none, ...ours } = process.env;
    this.#args = args;
    this.#env = { ...ours, ...env };
    this.#listener = listener;
  }

  get isRunning(): boolean {
    return this.#child !== null && !hasEnded(this.#child);
  }

  /** Starts the server with these extra flags, and waits for its first output or its exit. */
  async start(...flags: readonly string[]): Promise<void> {
    const node = argumentsOf('server.ts', LEASH);
    const child = spawn(process.execPath, [...node, ...this.#args, ...flags], {
      cwd: PROJECT,
      env: this.#env,
      stdio: ['pipe', 'pipe', 'pipe'],
    });
    this.#child = child;
    this.#isExitRequested = false;
    const firstOutput = once(child.stdout, 'data');
    for (const from of ['stdout', 'stderr'] as const) {
      const lines = openLines({ input: child[from] }, MAX_OUTPUT_BYTES);
      lines.on('line', (line) => this.#listener.said(line, from === 'stderr'));
    }
    const hasClosed = once(child, 'close').then(() => {
      if (child === this.#child && !this.#isExitRequested) {
        this.#listener.ended(child.exitCode ?? child.signalCode);
      }
    });
    await Promise.race([firstOutput, hasClosed]);
  }

  /** Sends SIGKILL, which also ends a paused process, and waits for the exit. */
  async kill(): Promise<void> {
    this.killNow();
    if (this.#child !== null) await untilEnded(this.#child);
  }

  /** Sends SIGKILL without waiting. */
  killNow(): void {
    this.#isExitRequested = true;
    this.#child?.kill('SIGKILL');
  }

  /**
   * Sends SIGINT, as Ctrl-C does, and returns the exit code or signal. Returns null if the process
   * is still running after `patienceMs`.
   */
  async stop(patienceMs: number): Promise<number | NodeJS.Signals | null> {
    const child = this.#child;
    if (child === null) return 0;
    if (!hasEnded(child)) {
      this.#isExitRequested = true;
      child.kill('SIGINT');
      const patience = new AbortController();
      const timeout = setTimeout(() => patience.abort(), patienceMs);
      const { signal } = patience;
      await once(child, 'exit', { signal }).catch(() => {});
      clearTimeout(timeout);
    }
    return child.exitCode ?? child.signalCode;
  }

  /** Suspends the process until `wake`, as if its machine were asleep. */
  pause(): void {
    this.#child?.kill('SIGSTOP');
  }

  wake(): void {
    this.#child?.kill('SIGCONT');
  }
}

function hasEnded(child: ChildProcess): boolean {
  return child.exitCode !== null || child.signalCode !== null;
}

async function untilEnded(child: ChildProcess): Promise<void> {
  if (!hasEnded(child)) await once(child, 'exit');
}
