/**
 * Runs the command of `--hold` or `--on-change` as a child process. The command is killed when the
 * client asks for that, when a deadline such as the expiry of a lock nears, or if the client dies.
 *
 * The command is signalled as a whole: its process group, and those of its descendants. Timers stop
 * while the machine sleeps, so the deadline is also checked by polling a clock that keeps counting.
 *
 * As the deadline nears, the command is suspended while `ps` lists those groups. It gets SIGTERM
 * and is resumed, and after the grace period it gets SIGKILL. A renewal that arrives before SIGTERM
 * just resumes it. So the search shortens neither the grace period nor the time for a renewal.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { constants } from 'node:os';
import { performance } from 'node:perf_hooks';
import type { Writable } from 'node:stream';
import { SuspendAwareClock } from '../../helpers/suspend-aware-clock.ts';
import { printAdvice } from '../../io/cli/advice.ts';
import { describeError, errorCodeOf } from '../../io/cli/failure.ts';
import { ProcessGroups } from '../../io/processes/process-groups.ts';
import { Watchdog } from './watchdog.ts';

export const CANNOT_RUN_EXIT_CODE = 126;
const NOT_FOUND_EXIT_CODE = 127;
const SIGNAL_EXIT_CODE_BASE = 128;
/** The exit codes of a command that the signals of `abort` have ended. */
export const STOPPED_EXIT_CODES = [constants.signals.SIGTERM, constants.signals.SIGKILL].map(
  (signal) => SIGNAL_EXIT_CODE_BASE + signal,
);
export const NO_RENEWAL_REASON = 'no renewal was confirmed in time';

/** The longest grace period between SIGTERM and SIGKILL. */
export const MAX_GRACE_MS = 2_000;
/** SIGKILL is due a quarter of the grace period before the deadline, and at most this long. */
const MAX_MARGIN_MS = 200;
/** The longest time for which `ps` may hold up a forwarded signal. */
const MAX_FORWARD_DELAY_MS = 250;
const POLL_INTERVAL_MS = 100;
const SHELL_VARIABLE_NAME = /^[A-Za-z_]\w*$/;
const INCOMPLETE_WARNING =
  "warning: ps is missing or too slow, so a process that has left the command's process group " +
  'may still run: look for it, and stop it yourself';

const clock = new SuspendAwareClock({ now: () => performance.now(), wallNow: () => Date.now() });

/** Returns a monotonic time in milliseconds that includes time spent in system sleep. */
export function suspendAwareNow(): number {
  return clock.now();
}

/**
 * The shell script that starts the command. It waits for an `exec` line on file descriptor 3, and
 * runs that line. The client sends it only after writing the group id to the watchdog.
 */
const START_SCRIPT = 'eval "$(cat <&3)"';

/** Builds the `exec` line. Shells may drop variables with names like `a.b`, so `env` sets those. */
function buildExecLine(environment: NodeJS.ProcessEnv): string {
  const nonShellVariables = Object.entries(environment).filter(
    ([name]) => !SHELL_VARIABLE_NAME.test(name),
  );
  // Single-quote each `NAME=VALUE` for the shell.
  const settings = nonShellVariables.map((pair) => ` '${pair.join('=').replaceAll("'", "'\\''")}'`);
  // `"$@"` is the command, and `3<&-` closes file descriptor 3, on which this line arrives.
  return `exec ${nonShellVariables.length > 0 ? `env --${settings.join('')} ` : ''}"$@" 3<&-`;
}

export interface CommandOptions {
  readonly command: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** The time that the command gets between SIGTERM and SIGKILL. */
  readonly graceMs: number;
  /** Whether a command that ends by itself may leave processes behind, such as a new daemon. */
  readonly mayLeaveProcesses: boolean;
}

export class SupervisedCommand {
  readonly #mayLeaveProcesses: boolean;
  readonly #child: ChildProcess;
  readonly #watchdog: Watchdog;
  /** Null if the command could not be started, or has ended. */
  #groups: ProcessGroups | null = null;
  readonly graceMs: number;
  /** How long before the deadline SIGKILL is due, because a timer can be late. */
  readonly #marginMs: number;
  /** The time limit of a search for the command's process groups. */
  readonly #searchMs: number;
  /** The command's exit code. As in a shell: 128 + n for signal n, 126 or 127 if it cannot run. */
  readonly exitCode: Promise<number>;
  /** Why the command was told to stop, or null if it was not. */
  abortReason: string | null = null;
  /** The deadline by which the command must be dead. */
  #deadlineMs = Number.POSITIVE_INFINITY;
  /** When to send SIGKILL. */
  #killAtMs = Number.POSITIVE_INFINITY;
  /** When a signal was last forwarded; null if none was. */
  #forwardedAtMs: number | null = null;
  /** False if `ps` has failed to list the groups before the latest signal. */
  #isListed = true;
  readonly #pollTimer = setInterval(() => this.#checkDeadline(), POLL_INTERVAL_MS);
  /** Fires when the next step is due, if that is before the next poll. */
  #signalTimer: NodeJS.Timeout | undefined;
  /** Reports a refused signal, unless the command exits first. */
  #warningTimer: NodeJS.Timeout | undefined;

  /** Starts the command. Needs `sh`, and signals to process groups, which Windows lacks. */
  constructor({ command, env, graceMs, mayLeaveProcesses }: CommandOptions) {
    this.#mayLeaveProcesses = mayLeaveProcesses;
    this.graceMs = graceMs;
    this.#marginMs = Math.min(MAX_MARGIN_MS, this.graceMs / 4);
    this.#searchMs = this.graceMs / 2;
    this.#watchdog = new Watchdog(this.#searchMs);
    const scriptName = 'client'; // becomes `$0`, which the shell prints in its error messages
    this.#child = spawn('sh', ['-c', START_SCRIPT, scriptName, ...command], {
      stdio: ['inherit', 'inherit', 'inherit', 'pipe'],
      env,
      detached: true,
    });
    this.exitCode = this.#waitForExit();
    const { pid } = this.#child;
    if (pid === undefined) return;
    this.#groups = new ProcessGroups(pid, (groups) => this.#watchdog.watch(groups));
    const startPipe = this.#child.stdio[3] as Writable;
    startPipe.on('error', () => {}); // the shell has exited
    this.#watchdog.watch([pid], () => startPipe.end(buildExecLine(env)));
  }

  /** Sets or moves the deadline by which the command is killed. */
  setKillDeadline(atMs: number): void {
    this.#deadlineMs = atMs;
    if (this.abortReason === null) this.#killAtMs = atMs - this.#marginMs;
    this.#checkDeadline();
  }

  /** Sends SIGTERM now, and SIGKILL after the grace period or just before the deadline. */
  abort(reason: string): void {
    if (this.abortReason !== null) return;
    this.abortReason = reason;
    this.#suspend();
    this.#signal('SIGTERM');
    this.#killAtMs = Math.min(suspendAwareNow() + this.graceMs, this.#killAtMs);
    if (suspendAwareNow() < this.#killAtMs) this.#groups?.resume();
    this.#checkDeadline();
  }

  /** Takes the step that is due, and sets the timer for the next one. */
  #checkDeadline(): void {
    if (this.#groups === null) return;
    this.#groups.prune();
    clearTimeout(this.#signalTimer);
    if (this.abortReason !== null) {
      if (this.#isDue(this.#killAtMs)) this.#kill();
      return;
    }
    const abortAtMs = this.#killAtMs - this.graceMs;
    if (!this.#isDue(abortAtMs - this.#searchMs)) return this.#groups.resume();
    this.#suspend();
    if (this.#isDue(abortAtMs)) this.abort(NO_RENEWAL_REASON);
  }

  /** Whether this time has come. If it comes before the next poll, sets the timer for it. */
  #isDue(atMs: number): boolean {
    const leftMs = atMs - suspendAwareNow();
    if (leftMs > 0 && leftMs <= POLL_INTERVAL_MS) {
      this.#signalTimer = setTimeout(() => this.#checkDeadline(), leftMs);
    }
    return leftMs <= 0;
  }

  /**
   * The time that a search may take now: it must end well before the deadline. If the client has
   * slept past the deadline, SIGKILL is late anyway, and it matters more to find every group.
   */
  get #searchLimitMs(): number {
    const leftMs = this.#deadlineMs - suspendAwareNow();
    return leftMs > 0 ? Math.min(this.#searchMs, leftMs / 2) : this.#searchMs;
  }

  #suspend(): void {
    if (this.#groups?.isSuspended !== false) return;
    this.#isListed = this.#groups.suspend(this.#searchLimitMs);
  }

  /**
   * Sends SIGKILL. The command may have started children since SIGTERM, so this searches again,
   * unless `ps` has failed before. There is often little time left, so a failure is not reported.
   */
  #kill(): void {
    const groups = this.#groups;
    if (this.#isListed && groups?.isSuspended === false) groups.suspend(this.#searchLimitMs);
    this.#signal('SIGKILL');
  }

  /**
   * Passes a signal on to the command's own group, as a terminal would. The command may then end
   * and orphan its other groups, so they are listed first.
   */
  forward(signal: NodeJS.Signals): void {
    this.#checkDeadline(); // the search must not delay a signal that is due
    if (this.abortReason === null && this.#groups?.isSuspended === false) {
      this.#isListed = this.#groups.search(Math.min(MAX_FORWARD_DELAY_MS, this.#searchMs));
    }
    this.#forwardedAtMs = suspendAwareNow();
    this.#signal(signal, this.#groups?.known.slice(0, 1));
  }

  /** Kills the processes that the command has left: after a normal exit, at most its group. */
  #killRemainder(exitCode: number): void {
    if (this.abortReason !== null) this.#kill();
    else if (this.#wasEndedBySignal(exitCode)) this.#signal('SIGKILL');
    else {
      if (!this.#mayLeaveProcesses) this.#signal('SIGKILL', this.#groups?.known.slice(0, 1));
      return this.#groups?.resume();
    }
    if (!this.#isListed) printAdvice(INCOMPLETE_WARNING);
  }

  /**
   * Whether a forwarded signal has ended the command. A handler may exit with any code, so an exit
   * soon after the signal counts too.
   */
  #wasEndedBySignal(exitCode: number): boolean {
    if (this.#forwardedAtMs === null) return false;
    const isSoon = suspendAwareNow() - this.#forwardedAtMs < MAX_GRACE_MS;
    return isSoon || exitCode > SIGNAL_EXIT_CODE_BASE;
  }

  #waitForExit(): Promise<number> {
    return new Promise((resolve) => {
      const finish = (code: number) => {
        this.#groups = null;
        clearInterval(this.#pollTimer);
        clearTimeout(this.#signalTimer);
        clearTimeout(this.#warningTimer);
        this.#watchdog.dismiss();
        resolve(code);
      };
      this.#child.once('error', (error) => {
        if (this.#child.pid !== undefined) return;
        printAdvice(`error: cannot start sh to run the command: ${describeError(error)}`);
        finish(errorCodeOf(error) === 'ENOENT' ? NOT_FOUND_EXIT_CODE : CANNOT_RUN_EXIT_CODE);
      });
      this.#child.once('exit', (code, signal) => {
        const exitCode = code ?? SIGNAL_EXIT_CODE_BASE + constants.signals[signal ?? 'SIGKILL'];
        this.#killRemainder(exitCode);
        finish(exitCode);
      });
    });
  }

  #signal(signal: NodeJS.Signals, groups = this.#groups?.known ?? []): void {
    for (const group of groups) {
      try {
        process.kill(-group, signal);
      } catch (error) {
        if (errorCodeOf(error) === 'ESRCH') continue; // the group has already exited
        if (errorCodeOf(error) !== 'EPERM') throw error;
        // The group belongs to another user, or it has just exited: macOS also reports EPERM for a
        // group of zombies. So warn only if the command keeps running.
        const warning = `warning: no permission to send ${signal} to the command`;
        const warn = () => printAdvice(`${warning}: stop process group ${group} yourself`);
        this.#warningTimer ??= setTimeout(warn, this.graceMs);
      }
    }
  }
}
