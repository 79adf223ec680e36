/**
 * Reads one file written by `--trace FILE`: one event per line, possibly with torn lines. At its
 * size limit a trace is *rotated*: `FILE` becomes `FILE.1`, and a new `FILE` begins.
 */
import { existsSync, type Stats, statSync } from 'node:fs';
import type { Uid } from '../../composable-paxos.ts';
import type { TraceEvent } from '../../trace/events.ts';
import { EventReader } from '../../trace/format.ts';
import { isRecord } from '../../validation/shapes.ts';
import { describeError, errorCodeOf, Failure } from '../cli/failure.ts';
import { refuseOtherKind } from './file-kind.ts';
import { type JsonLine, type JsonLinesFormat, JsonLinesReader } from './json-lines.ts';
import { ROTATED_SUFFIX } from './trace-file.ts';

/** The event types that are valid even if the trace has not yet shown the server starting. */
export const EVENTS_BEFORE_START = ['start', 'resume', 'fail', 'lost', 'reject', 'address'];

const TRACE_FORMAT: JsonLinesFormat = {
  name: 'the trace',
  writer: 'server',
  begins: mayFollowTornLine,
};

/**
 * Whether a parsed line may come directly after a torn one: it is an event of a restarting server,
 * or the `crash` event that `npm run cluster` appends to the trace of a killed server.
 */
function mayFollowTornLine(line: unknown): boolean {
  return (
    isRecord(line) && [...EVENTS_BEFORE_START, 'crash'].some((event) => event === line['event'])
  );
}

/** The error for a trace that is unreadable, invalid, or inconsistent with the other traces. */
export class TraceError extends Failure {
  readonly path: string;

  constructor(path: string, message: string) {
    super(message);
    this.path = path;
  }
}

interface EventOrigin {
  /** The event's file and line: `a.ndjson:12`. */
  readonly line: string;
  /** When the event was read, or 0 if the trace is not growing. */
  readonly atMs: number;
}

/**
 * An iterator over the events of a trace. For a growing trace, `done` means only that there are no
 * more events for now, and the file need not exist yet.
 */
export class TraceIterator implements Iterator<TraceEvent> {
  readonly path: string;
  /** The reason why the trace must be read again from the start, or null if it need not be. */
  rereadReason: string | null = null;
  hasReadEvent = false;
  readonly #now: (() => number) | null;
  readonly #origins = new WeakMap<TraceEvent, EventOrigin>();
  readonly #reader: EventReader;
  /** The read-ahead buffer. `next` has returned its first `#consumed` events. */
  #buffer: TraceEvent[] = [];
  #consumed = 0;
  /** The files still to read: the rotated file, if any, then the current one. */
  #pendingFiles: string[] | null = null;
  #file: JsonLinesReader | null = null;
  #isFinished = false;
  readonly #remarks: string[] = [];

  /**
   * Pass a clock as `now` only if the trace is still growing. It is used to record when each event
   * was read.
   */
  constructor(path: string, now: (() => number) | null = null) {
    this.path = path;
    this.#now = now;
    this.#reader = new EventReader(() => readServers(path));
  }

  /** Notes about the torn lines that were skipped. */
  get remarks(): readonly string[] {
    return [...this.#remarks, ...(this.#file?.remarks ?? [])];
  }

  /** Returns where and when an event was read, or undefined if it is from another trace. */
  originOf(event: TraceEvent): EventOrigin | undefined {
    return this.#origins.get(event);
  }

  /** Returns the next event. Throws a `Failure` that names the line if a line is invalid. */
  next(): IteratorResult<TraceEvent, undefined> {
    while (this.#consumed >= this.#buffer.length) {
      if (!this.#readMore()) return { done: true, value: undefined };
    }
    const value = this.#buffer[this.#consumed] as TraceEvent;
    this.#consumed += 1;
    return { done: false, value };
  }

  /** Returns up to `maxEvents` of the next events without consuming them. */
  lookAhead(maxEvents: number): readonly TraceEvent[] {
    while (this.#buffer.length - this.#consumed < maxEvents && this.#readMore());
    return this.#buffer.slice(this.#consumed, this.#consumed + maxEvents);
  }

  /** Closes the file. A later read reopens it and continues. */
  close(): void {
    this.#file?.close();
  }

  get #isGrowing(): boolean {
    return this.#now !== null;
  }

  /** Reads a line or moves on to the next file. Returns false if there is no more input yet. */
  #readMore(): boolean {
    if (this.#consumed > 0) {
      this.#buffer = this.#buffer.slice(this.#consumed);
      this.#consumed = 0;
    }
    if (this.rereadReason !== null || this.#isFinished) return false;
    try {
      if (this.#file === null && !this.#openNext()) return false;
      const line = this.#file?.next() ?? null;
      if (line === null) return this.#handleEndOfFile();
      this.#bufferEvent(line);
      return true;
    } catch (error) {
      throw error instanceof Failure ? new TraceError(this.path, error.message) : error;
    }
  }

  #bufferEvent(line: JsonLine): void {
    const location = `${this.#file?.path}:${line.number}`;
    const event = this.#reader.read(line.value);
    // For an invalid line, the reader returns an error message in place of the event.
    if (typeof event === 'string') throw new TraceError(this.path, `${location} ${event}`);
    this.hasReadEvent = true;
    this.#origins.set(event, { line: location, atMs: this.#now?.() ?? 0 });
    this.#buffer.push(event);
  }

  #openNext(): boolean {
    if (this.#pendingFiles === null) {
      if (this.#isGrowing && statTrace(this.path) === null) return false;
      this.#pendingFiles = listTraceFiles(this.path);
    }
    const path = this.#pendingFiles.shift();
    if (path === undefined) {
      this.#isFinished = true;
      this.close();
      return false;
    }
    this.#remarks.push(...(this.#file?.remarks ?? []));
    this.#file?.close();
    refuseOtherKind(path, 'trace');
    this.#file = new JsonLinesReader(TRACE_FORMAT, path);
    return true;
  }

  /**
   * Handles the end of a file: continues with the next file after a rotation, and detects a
   * truncated or replaced trace. Returns false if there is no more input yet.
   */
  #handleEndOfFile(): boolean {
    const file = this.#file;
    if (file === null) return false;
    const isLast = this.#pendingFiles?.length === 0;
    if (isLast && this.#isGrowing) {
      if (file.isTruncated()) return this.#requestReread('was truncated');
      const currentStats = statTrace(this.path);
      if (currentStats === null || file.isSameFile(currentStats)) return false;
      const rotatedStats = statTrace(this.path + ROTATED_SUFFIX);
      if (rotatedStats === null || !file.isSameFile(rotatedStats))
        return this.#requestReread('was replaced');
      this.#pendingFiles = [this.path];
    }
    // Lines may have been written between the last read and the rotation. `end` returns a last
    // line that is valid but lacks its newline.
    const line = file.next() ?? file.end();
    if (line !== null) this.#bufferEvent(line);
    return line !== null || this.#openNext();
  }

  /** Records that the trace must be read again. Always returns false: there is no more input. */
  #requestReread(reason: string): boolean {
    this.rereadReason = `${this.path} ${reason}: reading it again from the start`;
    return false;
  }
}

/** Stats a trace, or returns null if it is missing. Any other problem throws a `Failure`. */
function statTrace(path: string): Stats | null {
  try {
    const stats = statSync(path);
    if (stats.isFile()) return stats;
  } catch (error) {
    if (errorCodeOf(error) === 'ENOENT') return null;
    throw new Failure(`the trace ${path} cannot be read: ${describeError(error)}`);
  }
  throw new Failure(`the trace ${path} cannot be read: it is not a file`);
}

/**
 * Lists the files of a trace. The rotated file is included only if the current one continues it.
 */
export function listTraceFiles(path: string): string[] {
  const rotatedPath = path + ROTATED_SUFFIX;
  if (!existsSync(rotatedPath)) return [path];
  for (const { value } of new JsonLinesReader(TRACE_FORMAT, path).all()) {
    if (!isRecord(value)) break;
    // The file continues an earlier one if it begins mid-run, or with a restart from saved state.
    if (value['event'] === 'resume' || value['restored'] === true) return [rotatedPath, path];
    if (value['event'] === 'start') break;
  }
  return [path];
}

/**
 * Collects the names of all servers in a trace. Only the oldest trace format needs this, because
 * its events do not list the cluster's members.
 */
function readServers(path: string): readonly Uid[] {
  const uids = new Set<Uid>();
  for (const { value } of new JsonLinesReader(TRACE_FORMAT, path).all()) {
    if (!isRecord(value)) continue;
    const { server, event, to } = value;
    for (const uid of [server, ...(event === 'send' && Array.isArray(to) ? to : [])]) {
      if (typeof uid === 'string') uids.add(uid);
    }
  }
  return [...uids].sort();
}
