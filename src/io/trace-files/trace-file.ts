/**
 * `--trace FILE`: one line of JSON for each event, for the checker and for the diagram.
 *
 * When the trace continues in a new file, that file begins with a `resume` event, which contains
 * the server's state.
 */
import {
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readSync,
  renameSync,
  type Stats,
  statSync,
  writeSync,
} from 'node:fs';
import type { Uid } from '../../composable-paxos.ts';
import { encodeTraceEvent } from '../../trace/encode.ts';
import type { TraceEvent } from '../../trace/environment-events.ts';
import { ResumeTracker } from '../../trace/fold.ts';
import { HeartbeatFilter } from '../../trace/heartbeats.ts';
import { isError } from '../../validation/built-ins.ts';
import { printAdvice } from '../cli/advice.ts';
import { describeError, Failure } from '../cli/failure.ts';
import { openPrivateFile } from '../cli/private-file.ts';
import { retryWhileLocked } from '../disk/retry-while-locked.ts';
import type { Sink } from '../turns.ts';

/** The suffix of a rotated trace file. */
export const ROTATED_SUFFIX = '.1';

/**
 * How many bytes to read from the end of a file. This covers two lines of maximum length, so it
 * includes a complete line even if the last one is truncated.
 */
const TAIL_BYTES = 256 * 1_024;

/** The `where` field of a real crash. Only a simulation knows where in the code a server died. */
const NO_CRASH_POINT = 'now';
/** The `lost` field of a crash event without a power cut: a kill loses nothing on disk. */
const NO_DISK_LOSS = null;

/**
 * Appends a `crash` event to the trace of a killed server, which could not write it itself. Call it
 * after the process has exited. Does nothing if the trace already records the server's end.
 */
export function appendCrashEvent(path: string, server: Uid, nowMs: number): void {
  if (!existsSync(path)) return;
  const last = readLastEvent(path);
  if (last === null || ['stop', 'fail', 'crash'].includes(last.event)) return;
  const trace = new TraceFile(path);
  const at = Math.max(nowMs, last.at);
  const turn = last.turn + 1;
  trace.append({ at, server, turn, event: 'crash', where: NO_CRASH_POINT, lost: NO_DISK_LOSS });
  trace.close();
}

/** Reads the last complete event of a trace file, or returns null if there is none. */
function readLastEvent(path: string): TraceEvent | null {
  const file = openSync(path, 'r');
  try {
    const from = Math.max(0, fstatSync(file).size - TAIL_BYTES);
    const tail = Buffer.alloc(TAIL_BYTES);
    const lines = tail.toString('utf8', 0, readSync(file, tail, 0, TAIL_BYTES, from)).split('\n');
    const lastComplete = lines.slice(0, -1).findLast((line) => line.endsWith('}'));
    return lastComplete === undefined ? null : (JSON.parse(lastComplete) as TraceEvent);
  } catch (error) {
    if (isError(error) && error.name === 'SyntaxError') return null;
    throw error;
  } finally {
    closeSync(file);
  }
}

function warnOnStderr(message: string): void {
  printAdvice(`warning: ${message}`);
}

export class TraceFile implements Sink {
  readonly #path: string;
  readonly #maxBytes: number;
  readonly #warn: (message: string) => void;
  /** The file descriptor; null while no file is open, and events are lost. */
  #file: number | null;
  /** The open file as it was when it was opened: its identity, and whether it is a regular file. */
  #openedStats: Stats;
  #bytes = 0;
  /** Tracks the state for the `resume` event with which a new file must begin. */
  readonly #resumeTracker = new ResumeTracker();
  readonly #heartbeats = new HeartbeatFilter();
  #latestEvent: TraceEvent | null = null;

  /**
   * Opens the file for appending, creating it if necessary, or throws a `Failure`. When the file
   * reaches `maxBytes`, it is rotated to `path.1`, which replaces any earlier one. `warn` is
   * called if the file is deleted, replaced or truncated while it is open.
   */
  constructor(path: string, maxBytes = Number.POSITIVE_INFINITY, warn = warnOnStderr) {
    this.#warn = warn;
    this.#path = path;
    this.#maxBytes = maxBytes;
    try {
      this.#file = openPrivateFile(path, 'a+');
      this.#openedStats = this.#prepareToAppend(this.#file);
    } catch (error) {
      throw this.#failure(error);
    }
  }

  show(event: TraceEvent): void {
    for (const passed of this.#heartbeats.pass(event)) this.append(passed);
  }

  /** Writes the event synchronously, so that the trace is complete even if the server is killed. */
  append(event: TraceEvent): void {
    try {
      if (event.turn !== this.#latestEvent?.turn) this.#reopenIfGone();
      this.#latestEvent = event;
      this.#resumeTracker.observe(event);
      this.#write(event);
    } catch (error) {
      throw this.#failure(error);
    }
  }

  /**
   * Rotates the file if it is full. Rotation happens between turns, when a `resume` event tells a
   * reader of the new file all that it needs.
   */
  endTurn(): void {
    if (this.#bytes < this.#maxBytes || this.#resumeTracker.resumeEvent() === null) return;
    try {
      this.#reopenIfGone();
      if (this.#bytes < this.#maxBytes) return;
      this.close(); // WSL loses track of a file that is renamed while it is open
      retryWhileLocked(() => renameSync(this.#path, this.#path + ROTATED_SUFFIX));
      this.#switchTo(openPrivateFile(this.#path, 'a+'));
    } catch (error) {
      throw this.#failure(error);
    }
  }

  close(): void {
    const file = this.#file;
    this.#file = null;
    if (file !== null) closeSync(file);
  }

  /**
   * Reopens the file if it was deleted, replaced or truncated. Writes to a deleted file succeed but
   * are lost, so this check runs once per turn. If no new file can be created, the server goes on,
   * and the next turn tries again.
   */
  #reopenIfGone(): void {
    if (!this.#openedStats.isFile()) return; // a pipe or a terminal
    let file: number;
    try {
      const stats = statSync(this.#path, { throwIfNoEntry: false });
      const isSame = stats?.ino === this.#openedStats.ino && stats.dev === this.#openedStats.dev;
      if (isSame && this.#file !== null && stats.size >= this.#bytes) return;
      file = openPrivateFile(this.#path, 'a+');
    } catch (error) {
      const why = `cannot be opened again: ${describeError(error)}; until it can, events are lost`;
      if (this.#file !== null) this.#warn(`the trace file ${this.#path} is gone, and ${why}`);
      this.close();
      this.#bytes = 0;
      return;
    }
    this.#switchTo(file);
    const cause = 'was deleted, replaced or truncated';
    this.#warn(
      `the trace file ${this.#path} ${cause}: tracing resumes from the server's current state`,
    );
  }

  /** Switches to another open file, and writes the server's state there for its readers. */
  #switchTo(file: number): void {
    this.close();
    this.#file = file;
    this.#openedStats = this.#prepareToAppend(file);
    const resumeEvent = this.#resumeTracker.resumeEvent();
    if (resumeEvent === null || this.#latestEvent === null) return;
    const { at, server, turn } = this.#latestEvent;
    this.#write({ at, server, turn, ...resumeEvent });
  }

  /** Prepares a newly opened file for appending, and returns its status. */
  #prepareToAppend(file: number): Stats {
    this.#terminatePartialLine(file);
    const stats = fstatSync(file);
    this.#bytes = stats.size;
    return stats;
  }

  #write(event: TraceEvent): void {
    if (this.#file === null) return;
    const bytes = Buffer.from(encodeTraceEvent(event));
    for (let written = 0; written < bytes.length; ) {
      written += writeSync(this.#file, bytes, written);
    }
    this.#bytes += bytes.length;
  }

  /** Adds a newline if the file ends in a partial line, which a killed server may have left. */
  #terminatePartialLine(file: number): void {
    const { size } = fstatSync(file);
    const last = Buffer.alloc(1);
    if (size === 0 || readSync(file, last, 0, 1, size - 1) === 0) return;
    if (last.toString() !== '\n') writeSync(file, '\n');
  }

  #failure(error: unknown): Failure {
    const why = describeError(error);
    return new Failure(
      `the trace file ${this.#path} cannot be written: ${why}; fix that, or omit --trace`,
    );
  }
}
