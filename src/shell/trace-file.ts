/** `--trace FILE`: one line of JSON for each event, for the checker and for the diagram. */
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
import type { Uid } from '../composable-paxos.ts';
import type { TraceEvent } from '../trace/events.ts';
import { Beginning } from '../trace/fold.ts';
import { lineOf } from '../trace/format.ts';
import { printable } from '../trace/printable.ts';
import { describe, Failure } from './failure.ts';
import { onceFree } from './held-file.ts';
import type { Sink } from './turns.ts';

/** What the name of a trace that was moved away ends in. */
export const OLDER_PIECE = '.1';

/** Longer than the longest line, which may be half: before it there is a whole one. */
const TAIL_BYTES = 1 << 18;

/**
 * Writes into a server's trace what the server could not write itself: that it was killed. The
 * program that killed it calls this once it has ended. If it had ended before, nothing is written.
 */
export function noteKill(path: string, server: Uid, nowMs: number): void {
  if (!existsSync(path)) return;
  const last = lastEventIn(path);
  if (last === null || ['stop', 'fail', 'crash'].includes(last.event)) return;
  const trace = new TraceFile(path);
  const at = Math.max(nowMs, last.at);
  trace.show({ at, server, turn: last.turn + 1, event: 'crash', where: 'now', lost: null });
  trace.close();
}

/** Null: there is none. What it wrote half does not count. */
function lastEventIn(path: string): TraceEvent | null {
  const file = openSync(path, 'r');
  try {
    const from = Math.max(0, fstatSync(file).size - TAIL_BYTES);
    const tail = Buffer.alloc(TAIL_BYTES);
    const lines = tail.toString('utf8', 0, readSync(file, tail, 0, TAIL_BYTES, from)).split('\n');
    const whole = lines.slice(0, -1).findLast((line) => line.endsWith('}'));
    return whole === undefined ? null : (JSON.parse(whole) as TraceEvent);
  } catch (error) {
    if (error instanceof SyntaxError) return null;
    throw error;
  } finally {
    closeSync(file);
  }
}

function warnOnStderr(message: string): void {
  console.error(`warning: ${printable(message)}`);
}

export class TraceFile implements Sink {
  readonly #path: string;
  readonly #mostBytes: number;
  readonly #warn: (message: string) => void;
  #file: number;
  /** The open file as it was when it was opened: its identity, and whether it is a regular file. */
  #opened: Stats;
  /** The file is gone and cannot be created again, and the user was told. */
  #isLost = false;
  #bytes = 0;
  /** How a new file would begin. */
  readonly #beginning = new Beginning();
  #latest: TraceEvent | null = null;

  /**
   * Appends to the file at `path`, or begins it. Once it has `mostBytes` it becomes `path.1`, in
   * place of an older one, and a new one begins. Throws a `Failure` if that is impossible.
   * `warn` is told if the file is deleted, replaced or truncated while it is open.
   */
  constructor(path: string, mostBytes = Number.POSITIVE_INFINITY, warn = warnOnStderr) {
    this.#warn = warn;
    this.#path = path;
    this.#mostBytes = mostBytes;
    try {
      this.#file = openSync(path, 'a+');
      this.#opened = this.#goToEnd();
    } catch (error) {
      throw this.#failure(error);
    }
  }

  /** Written at once, so that not even a server that is killed leaves events untold. */
  show(event: TraceEvent): void {
    try {
      if (event.turn !== this.#latest?.turn) this.#reopenIfGone();
      this.#latest = event;
      this.#beginning.follow(event);
      this.#write(event);
    } catch (error) {
      throw this.#failure(error);
    }
  }

  /** Between two turns a trace can be cut: what the server is then is all that is needed. */
  endTurn(): void {
    if (this.#bytes < this.#mostBytes || this.#beginning.resume() === null) return;
    try {
      this.#reopenIfGone();
      if (this.#bytes < this.#mostBytes) return;
      onceFree(() => renameSync(this.#path, this.#path + OLDER_PIECE));
      this.#continueIn(openSync(this.#path, 'a+'));
    } catch (error) {
      throw this.#failure(error);
    }
  }

  close(): void {
    closeSync(this.#file);
  }

  /**
   * Writes to a deleted file succeed, and nobody can read them. So the path is looked up once in
   * each turn. If no new file can be created, the server goes on, and the next turn tries again.
   */
  #reopenIfGone(): void {
    if (!this.#opened.isFile()) return; // a pipe or a terminal
    let file: number;
    try {
      const now = statSync(this.#path, { throwIfNoEntry: false });
      const isSame = now?.ino === this.#opened.ino && now.dev === this.#opened.dev;
      if (isSame && !this.#isLost && now.size >= this.#bytes) return;
      file = openSync(this.#path, 'a+');
    } catch (error) {
      const why = `cannot be opened again: ${describe(error)}; events are lost until it can`;
      if (!this.#isLost) this.#warn(`the trace file ${this.#path} is gone, and ${why}`);
      this.#isLost = true;
      this.#bytes = 0;
      return;
    }
    this.#isLost = false;
    this.#continueIn(file);
    const what = 'was deleted, replaced or truncated';
    this.#warn(`the trace file ${this.#path} ${what}: it begins again with the current state`);
  }

  /** Switches to another open file, and writes the server's state there for its readers. */
  #continueIn(file: number): void {
    closeSync(this.#file);
    this.#file = file;
    this.#opened = this.#goToEnd();
    const resumed = this.#beginning.resume();
    if (resumed === null || this.#latest === null) return;
    const { at, server, turn } = this.#latest;
    this.#write({ at, server, turn, ...resumed });
  }

  /** Prepares a newly opened file for appending, and returns its status. */
  #goToEnd(): Stats {
    this.#endCutLine();
    const stats = fstatSync(this.#file);
    this.#bytes = stats.size;
    return stats;
  }

  #write(event: TraceEvent): void {
    if (this.#isLost) return;
    const bytes = Buffer.from(lineOf(event));
    for (let written = 0; written < bytes.length; ) {
      written += writeSync(this.#file, bytes, written);
    }
    this.#bytes += bytes.length;
  }

  /** A server that was killed may have left half a line: ours must not become its other half. */
  #endCutLine(): void {
    const { size } = fstatSync(this.#file);
    const last = Buffer.alloc(1);
    if (size === 0 || readSync(this.#file, last, 0, 1, size - 1) === 0) return;
    if (last.toString() !== '\n') writeSync(this.#file, '\n');
  }

  #failure(error: unknown): Failure {
    const why = describe(error);
    return new Failure(
      `the trace file ${this.#path} cannot be written: ${why}; mend that, or leave --trace out`,
    );
  }
}
