/**
 * A command that ends in time, and with this process. The command and everything that it starts are
 * a group of processes, which end together. Timers stand still while the machine sleeps, so this
 * looks again and again at a clock that does not.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { constants } from 'node:os';
import { performance } from 'node:perf_hooks';
import type { Writable } from 'node:stream';
import { codeOf, describe } from '../../shell/failure.ts';
import { onSignal } from '../../shell/program.ts';
import { SleeplessClock } from '../../time/sleepless-clock.ts';

const [CANNOT_RUN, NOT_FOUND, BY_SIGNAL] = [126, 127, 128];
const SIGNALS = ['SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGHUP'] as const;

/** How long a command has at most to end in good order. */
const MOST_GRACE_MS = 2_000;
const LOOK_EVERY_MS = 100;

const clock = new SleeplessClock({ now: () => performance.now(), wallNow: () => Date.now() });

/** Milliseconds, for durations. Time in which the machine sleeps counts. */
export function now(): number {
  return clock.now();
}

/**
 * A shell that reads the id of the group, and then waits for another line, which says that all is
 * done. If this process ends before it writes that, the system closes the pipe, and the shell kills
 * the group.
 */
const GUARD = 'read -r group && { read -r all_done || kill -s KILL -- "-$group"; }';
/** A second shell: when the guard knows the group, it becomes the command, by `execIn`. */
const START = 'eval "$(cat <&3)"';

/** Shells may drop variables with a name like `a.b`, so `env` sets those. */
function execIn(environment: NodeJS.ProcessEnv): string {
  const strange = Object.entries(environment).filter(([name]) => !/^[A-Za-z_]\w*$/.test(name));
  const settings = strange.map((pair) => ` '${pair.join('=').replaceAll("'", "'\\''")}'`);
  return `exec ${strange.length > 0 ? `env --${settings.join('')} ` : ''}"$@" 3<&-`;
}

export interface Command {
  /** The name of the lock under which it runs. */
  readonly name: string;
  readonly forMs: number;
  readonly command: readonly string[];
}

export class Running {
  readonly #child: ChildProcess;
  readonly #guard: ChildProcess;
  readonly graceMs: number;
  /** Its exit code, or one that stands for the reason why there is none. */
  readonly ended: Promise<number>;
  /** Why it was ended before its time; null: it was not. */
  whyEnded: string | null = null;
  /** By then it must be dead … */
  #untilMs = Number.POSITIVE_INFINITY;
  /** … and from then on it is killed. */
  #killAtMs = Number.POSITIVE_INFINITY;
  readonly #look = setInterval(() => this.#lookAtClock(), LOOK_EVERY_MS);

  constructor({ name, forMs, command }: Command, token: number) {
    const env = { ...process.env, LOCK_NAME: name, LOCK_TOKEN: `${token}` };
    this.graceMs = Math.min(MOST_GRACE_MS, forMs / 5);
    const detached = true;
    this.#guard = spawn('sh', ['-c', GUARD], { stdio: ['pipe', 'ignore', 'ignore'], detached });
    this.#child = spawn('sh', ['-c', START, 'hold', ...command], {
      stdio: ['inherit', 'inherit', 'inherit', 'pipe'],
      env,
      detached,
    });
    const begin = this.#child.stdio[3] as Writable;
    for (const pipe of [this.#guard.stdin, begin]) pipe?.on('error', () => {}); // it is gone
    this.#guard.once('error', () => {}); // the command cannot be run either, and says so
    this.#guard.stdin?.write(`${this.#child.pid}\n`, () => begin.end(execIn(env)));
    this.ended = this.#whenEnded(name);
  }

  /** It will be dead at this time, unless this is called again. */
  endBy(atMs: number): void {
    this.#untilMs = atMs;
    this.#lookAtClock();
  }

  /** Ends it now. */
  end(why: string): void {
    if (this.whyEnded !== null) return;
    this.whyEnded = why;
    this.#kill('SIGTERM');
    this.#killAtMs = Math.min(now() + this.graceMs, this.#untilMs);
    this.#lookAtClock();
  }

  #lookAtClock(): void {
    const nowMs = now();
    if (nowMs >= this.#untilMs - this.graceMs) this.end('it was not renewed in time');
    if (nowMs >= this.#killAtMs) this.#kill('SIGKILL');
  }

  #whenEnded(name: string): Promise<number> {
    const removers = SIGNALS.map((signal) => onSignal(signal, () => this.#kill(signal)));
    // The signal would stop this process, which renews the lock, and not the command.
    const stay = () => console.error(`Ctrl-Z stops nothing while ${name} is held`);
    process.on('SIGTSTP', stay);
    return new Promise((ended) => {
      const end = (code: number) => {
        clearInterval(this.#look);
        this.#guard.stdin?.end('\n');
        for (const remove of removers) remove();
        process.off('SIGTSTP', stay);
        ended(code);
      };
      this.#child.once('error', (error) => {
        if (this.#child.pid !== undefined) return;
        console.error(`error: there is no sh that can run it: ${describe(error)}`);
        end(codeOf(error) === 'ENOENT' ? NOT_FOUND : CANNOT_RUN);
      });
      this.#child.once('exit', (code, signal) => {
        this.#kill('SIGKILL'); // whatever it has started: nothing runs without the lock
        end(code ?? BY_SIGNAL + constants.signals[signal ?? 'SIGKILL']);
      });
    });
  }

  #kill(signal: NodeJS.Signals): void {
    const { pid } = this.#child;
    if (pid === undefined) return;
    try {
      process.kill(-pid, signal);
    } catch (error) {
      if (codeOf(error) !== 'ESRCH') throw error; // nothing of it is left
    }
  }
}
