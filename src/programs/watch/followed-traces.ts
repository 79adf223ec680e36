/**
 * Follows the growing traces of a running cluster, like `tail -f`. There is one file per server, or
 * one for all of them.
 *
 * The servers are not known in advance. So whenever a new server appears, or a file is replaced,
 * all files are read again from the start.
 *
 * A trace with an invalid line is excluded entirely. Skipping the line or stopping there would
 * treat an incomplete trace as complete: a value chosen with that server's vote would seem to lack
 * a quorum. The invariant checker can handle a server without a trace: it then relies on what
 * the other servers' traces show about that server.
 */
import { type Stats, statSync } from 'node:fs';
import type { Uid } from '../../composable-paxos.ts';
import { LateServerError, TracedServers, TraceStream } from '../../io/trace-files/read-traces.ts';
import { TraceError } from '../../io/trace-files/trace.ts';
import type { ServerState } from '../../state.ts';
import type { TraceEvent } from '../../trace/events.ts';

/** How long a trace may stay empty before a note is printed. */
const EMPTY_NOTE_AFTER_MS = 1_000;

/** The callbacks that receive the events and notes. */
export interface TraceFollower {
  /**
   * Called when reading starts or starts over. `uids` are all servers, and `tracedUids` those that
   * have a trace. `resumedStates` are the initial states of traces that begin in mid-run.
   */
  begin(
    uids: readonly Uid[],
    tracedUids: readonly Uid[],
    resumedStates: readonly ServerState[],
  ): void;
  /** Called for each event, in the order in which they happened. */
  take(event: TraceEvent): void;
  /** Called with a note for the user. */
  note(message: string): void;
  /**
   * Called when a trace is excluded. Reading starts over, so discard all events received so far.
   */
  leaveOut(message: string): void;
}

/** Why a trace is excluded, and the file's stats at that time. */
interface Exclusion {
  readonly message: string;
  readonly stats: Stats | null;
}

export class FollowedTraces {
  readonly #paths: readonly string[];
  readonly #follower: TraceFollower;
  readonly #now: () => number;
  #stream: TraceStream | null = null;
  /** The servers seen so far. If a new server makes reading start over, this list is kept. */
  #servers = new TracedServers();
  readonly #reportedNotes = new Set<string>();
  readonly #excluded = new Map<string, Exclusion>();
  /** The comma-separated paths of the traces without an event, and when that list last changed. */
  #emptyPaths = '';
  #emptySinceMs = 0;
  #waitingNote = '';

  /** `now` is the wall clock that timestamps the events. */
  constructor(paths: readonly string[], follower: TraceFollower, now: () => number = Date.now) {
    this.#paths = paths;
    this.#now = now;
    this.#follower = follower;
  }

  /** One message for each excluded trace, which says why it is excluded. */
  get exclusionMessages(): readonly string[] {
    return [...this.#excluded.values()].map(({ message }) => message);
  }

  /** The note about the traces that still have no event, or `''`. The follower gets it once. */
  get waitingNote(): string {
    return this.#waitingNote;
  }

  /**
   * Reads up to `maxEvents` events, and returns true if there may be more. Excludes an invalid
   * trace, or throws a `TraceError` if no other trace would remain.
   */
  readBatch(maxEvents: number): boolean {
    try {
      return this.#retryExcluded() || this.#readEvents(maxEvents);
    } catch (error) {
      if (!(error instanceof TraceError)) throw error;
      this.close();
      // A `LateServerError` only means that a new server has appeared, so the trace is valid.
      if (!(error instanceof LateServerError)) this.#exclude(error);
      return true;
    }
  }

  close(): void {
    this.#stream?.close();
    this.#stream = null;
  }

  #readEvents(maxEvents: number): boolean {
    const stream = this.#stream ?? this.#openStream();
    this.#reportEmptyTraces(stream.emptyTracePaths);
    if (this.#stream === null) return false;
    for (let count = 0; count < maxEvents; count += 1) {
      const event = stream.next();
      // If a file was truncated or replaced, reading must start over.
      if (stream.rereadReason !== null) {
        this.#follower.note(stream.rereadReason);
        this.#reset();
        return true;
      }
      if (event === undefined) {
        const { remarks } = stream;
        for (const note of remarks) this.#reportOnce(note);
        return false;
      }
      this.#follower.take(event);
    }
    return true;
  }

  /** Opens all traces at their start. The stream is kept only once some trace has an event. */
  #openStream(): TraceStream {
    const paths = this.#paths.filter((path) => !this.#excluded.has(path));
    const stream = new TraceStream(paths, this.#now, this.#servers);
    const { uids, tracedUids, resumedStates } = stream;
    if (uids.length > 0) {
      this.#stream = stream;
      this.#follower.begin(uids, tracedUids, resumedStates);
    } else stream.close();
    return stream;
  }

  #exclude(error: TraceError): void {
    const { path, message } = error;
    if (this.#excluded.size === this.#paths.length - 1) throw error;
    const explanation =
      `${message}: this whole trace is ignored, since a trace with a gap cannot be checked; ` +
      'the others are still followed';
    this.#excluded.set(path, { message: explanation, stats: statOrNull(path) });
    this.#reset();
    this.#follower.leaveOut(explanation);
  }

  /**
   * Retries the excluded traces that were replaced or truncated. Returns whether there were any.
   */
  #retryExcluded(): boolean {
    const replaced = [...this.#excluded].filter(([path, { stats }]) => {
      const newStats = statOrNull(path);
      return newStats?.isFile() === true && (stats === null || !hasOnlyGrown(newStats, stats));
    });
    for (const [path] of replaced) {
      this.#excluded.delete(path);
      this.#reset();
      this.#follower.note(`${path} was replaced: reading it again`);
    }
    return replaced.length > 0;
  }

  /** Discards the stream and the known servers, so that reading starts over. */
  #reset(): void {
    this.close();
    this.#servers = new TracedServers();
  }

  #reportEmptyTraces(paths: readonly string[]): void {
    const emptyPaths = paths.join(', ');
    if (emptyPaths !== this.#emptyPaths) this.#emptySinceMs = this.#now();
    this.#emptyPaths = emptyPaths;
    const isOverdue = this.#now() - this.#emptySinceMs > EMPTY_NOTE_AFTER_MS;
    const isWaiting = emptyPaths !== '' && isOverdue;
    this.#waitingNote = isWaiting ? `waiting for the first event in ${emptyPaths}` : '';
    if (isWaiting) this.#reportOnce(this.#waitingNote);
  }

  /** Passes a note to the follower, unless it was passed before. */
  #reportOnce(message: string): void {
    if (!this.#reportedNotes.has(message)) this.#follower.note(message);
    this.#reportedNotes.add(message);
  }
}

/** Returns a file's stats, or null if it does not exist. */
function statOrNull(path: string): Stats | null {
  return statSync(path, { throwIfNoEntry: false }) ?? null;
}

/** Whether it is still the same file, and has not been truncated. */
function hasOnlyGrown(newStats: Stats, oldStats: Stats): boolean {
  return (
    newStats.ino === oldStats.ino && newStats.dev === oldStats.dev && newStats.size >= oldStats.size
  );
}
