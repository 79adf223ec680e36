/** Merges the traces of one run into one stream of events. The files may still be growing. */

import type { Uid } from '../../composable-paxos.ts';
import type { ServerState } from '../../state.ts';
import { Merge } from '../../trace/checker/merge.ts';
import type { EventOf, TraceEvent } from '../../trace/events.ts';
import { findResumedStates } from '../../trace/fold.ts';
import { EVENTS_BEFORE_START, TraceError, TraceIterator } from './trace.ts';

/** The traces of a run. */
export interface Traces {
  /** All events in the order in which they happened. */
  readonly events: readonly TraceEvent[];
  /** All servers of the cluster. */
  readonly uids: readonly Uid[];
  /** The servers whose events are present. */
  readonly traced: readonly Uid[];
  /** The initial server states of traces that start in the middle of the run. */
  readonly resumed: readonly ServerState[];
  /** See `TraceStream.firstOrphanEvent`. */
  readonly cutAt: TraceEvent | null;
  /**
   * Notes about partly written lines, incomplete traces, and traces that may be from another run.
   */
  readonly remarks: readonly string[];
  /** Returns the file and line of an event: `a.ndjson:12`. */
  placeOf(event: TraceEvent): string;
}

/** How many events of each file are read ahead to find its servers. */
const MAX_LOOKAHEAD = 1_000;
/** Once an event is this old, no server is expected to write an earlier one. */
const SETTLED_AFTER_MS = 150;

/** Reads all traces of a run. If one is invalid, throws a `Failure` with its file and line. */
export function readTraces(paths: readonly string[]): Traces {
  return withTraceStream(paths, (stream) => {
    const events = [...stream.events()];
    return {
      events,
      uids: stream.uids,
      traced: stream.tracedUids,
      resumed: stream.resumedStates,
      cutAt: stream.firstOrphanEvent,
      remarks: stream.remarks,
      placeOf: (event) => stream.locationOf(event),
    };
  });
}

/**
 * Opens finished traces, and returns what `read` makes of them. If a server joins later in the run,
 * `read` starts over with a stream that knows it. So it must print nothing until it has read all.
 */
export function withTraceStream<T>(paths: readonly string[], read: (stream: TraceStream) => T): T {
  const servers = new TracedServers();
  for (;;) {
    const stream = new TraceStream(paths, null, servers);
    try {
      return read(stream);
    } catch (error) {
      if (!(error instanceof LateServerError)) throw error;
    } finally {
      stream.close();
    }
  }
}

/** The servers of a run: all cluster members, and the trace file of each traced server. */
export class TracedServers {
  readonly uids = new Set<Uid>();
  readonly tracePaths = new Map<Uid, string>();
  /** Whether the servers run with `--members`, so that they may send to any name. */
  #canChangeMembers = false;

  /** Whether the event comes from a server without a known trace, or names an unknown member. */
  namesUnknownServer(event: TraceEvent): boolean {
    return (
      !this.tracePaths.has(event.server) ||
      this.#membersOf(event).some((uid) => !this.uids.has(uid))
    );
  }

  /** Records the trace file of the event's server, and all servers that the event names. */
  record(event: TraceEvent, path: string): void {
    this.tracePaths.set(event.server, path);
    if (isBeginning(event)) this.#canChangeMembers ||= event.layers.includes('Members');
    for (const uid of [event.server, ...this.#membersOf(event)]) this.uids.add(uid);
  }

  /** Returns the present or former members that an event names. */
  #membersOf(event: TraceEvent): readonly Uid[] {
    if (isBeginning(event)) return event.uids;
    if (event.event === 'members') return [...event.voters, ...event.others];
    // A start lists only voters, and a message to a new member may precede the `members` event.
    return event.event === 'send' && this.#canChangeMembers ? event.to : [];
  }
}

/** A server appeared that was unknown when the stream was opened. The caller must start over. */
export class LateServerError extends TraceError {}

/**
 * The traces of one run, read event by event. Events are not retained, so the traces may be of any
 * length.
 */
export class TraceStream {
  readonly uids: readonly Uid[];
  readonly tracedUids: readonly Uid[];
  /** The initial server states of traces that start in the middle of the run. */
  readonly resumedStates: readonly ServerState[];
  readonly #servers: TracedServers;
  readonly #traces: readonly TraceIterator[];
  readonly #merge: Merge;
  readonly #startedServers = new Set<Uid>();
  /** The time span that each trace covers, by path. */
  readonly #spans = new Map<string, Span>();
  readonly #isGrowing: boolean;
  #isFullyRead = false;

  /**
   * Opens the traces. If they are still growing, `now` must read the wall clock that the servers
   * use for their timestamps. `servers` are the servers that are already known. Throws a
   * `TraceError` that names the file and line.
   */
  constructor(
    paths: readonly string[],
    now: (() => number) | null = null,
    servers = new TracedServers(),
  ) {
    this.#servers = servers;
    this.#isGrowing = now !== null;
    this.#traces = [...new Set(paths)].map((path) => new TraceIterator(path, now));
    try {
      this.resumedStates = findResumedStates(
        this.#traces.flatMap((trace) => this.#discoverServers(trace)),
      );
    } catch (error) {
      this.close();
      throw error;
    }
    this.uids = [...servers.uids].sort();
    this.tracedUids = [...servers.tracePaths.keys()].sort();
    const isSettled = now === null ? null : (event: TraceEvent) => this.#isSettled(event, now());
    this.#merge = new Merge(this.#traces, isSettled);
  }

  /** The paths of the traces that have no event yet. */
  get emptyTracePaths(): readonly string[] {
    return this.#traces.filter(({ hasReadEvent }) => !hasReadEvent).map(({ path }) => path);
  }

  /** The reason why the traces must be read again from the start, or null if they need not be. */
  get rereadReason(): string | null {
    return this.#traces.find((trace) => trace.rereadReason !== null)?.rereadReason ?? null;
  }

  /**
   * The first *orphan* so far, or null: a `receive` event whose `send` is missing because the
   * sender's trace ends early. Invariants can be checked only up to this event.
   */
  get firstOrphanEvent(): TraceEvent | null {
    return this.#merge.firstReceiveWithoutSend;
  }

  /** Notes for the user about the input read so far. */
  get remarks(): readonly string[] {
    const remarks = this.#traces.flatMap(({ remarks }) => remarks);
    if (this.firstOrphanEvent?.event === 'receive')
      remarks.push(this.#describeTruncation(this.firstOrphanEvent));
    const resumedUids = this.resumedStates.map(({ uid }) => uid).join(', ');
    const consequence = 'earlier events are not checked';
    if (resumedUids !== '')
      remarks.push(`the trace of ${resumedUids} begins in the middle of the run: ${consequence}`);
    return this.#isFullyRead ? [...remarks, ...warnAboutDisjointTraces(this.#spans)] : remarks;
  }

  #describeTruncation(event: EventOf<'receive'>): string {
    const path = this.#servers.tracePaths.get(event.from ?? '');
    const evidence = `${this.locationOf(event)} has a later message from ${event.from}`;
    return `${path} ends before its server stopped: ${evidence}, so later events are not checked`;
  }

  /** Yields all events in the order in which they happened. Call it once. Throws a `TraceError`. */
  *events(): Generator<TraceEvent> {
    for (let event = this.next(); event !== undefined; event = this.next()) yield event;
    this.#isFullyRead = true;
  }

  /** Returns the next event, or undefined if there is none yet. Throws a `TraceError`. */
  next(): TraceEvent | undefined {
    const event = this.#merge.next();
    if (event !== undefined) this.#check(event);
    return event;
  }

  /** Returns the file and line of an event: `a.ndjson:12`. */
  locationOf(event: TraceEvent): string {
    return this.#traceOf(event)?.originOf(event)?.line ?? '?';
  }

  close(): void {
    for (const trace of this.#traces) trace.close();
  }

  #discoverServers(trace: TraceIterator): readonly TraceEvent[] {
    const events = trace.lookAhead(MAX_LOOKAHEAD);
    for (const event of events) this.#recordServers(event, trace.path);
    // Check this first. Otherwise the other traces could violate a rule for lack of these events.
    const started = new Set<Uid>();
    for (const event of events) this.#checkStarted(event, trace.path, started);
    return events;
  }

  #traceOf(event: TraceEvent): TraceIterator | undefined {
    return this.#traces.find((trace) => trace.originOf(event) !== undefined);
  }

  /**
   * Whether an event is old enough to be emitted. Its age counts from its timestamp or from when it
   * was read, whichever is earlier, so that a server with a fast clock does not stall the stream.
   */
  #isSettled(event: TraceEvent, nowMs: number): boolean {
    const { atMs = event.at } = this.#traceOf(event)?.originOf(event) ?? {};
    return Math.min(event.at, atMs) + SETTLED_AFTER_MS <= nowMs;
  }

  /** Records the servers that an event names. Throws if `event.server` has another trace file. */
  #recordServers(event: TraceEvent, path: string): void {
    const { server } = event;
    const hasOtherTrace = (this.#servers.tracePaths.get(server) ?? path) !== path;
    if (hasOtherTrace)
      throw this.#traceError(
        event,
        path,
        `: server ${server} already has events in another file: pass only one trace per server`,
      );
    this.#servers.record(event, path);
  }

  /** Throws a `TraceError` if the event names an unknown server or precedes its server's start. */
  #check(event: TraceEvent): void {
    const { path = '?' } = this.#traceOf(event) ?? {};
    const span = extendSpan(this.#spans.get(path), event.at);
    this.#spans.set(path, span);
    // A server that joins begins at the present time of its file. One that begins earlier suggests
    // that traces were concatenated, and their events could then not be put in order.
    const isAppended =
      !this.#servers.tracePaths.has(event.server) && event.at + SETTLED_AFTER_MS < span.toMs;
    if (isAppended && !this.#isGrowing) {
      const problem = "first appears in the middle of another server's trace";
      throw this.#traceError(event, path, `: server ${event.server} ${problem}`);
    }
    const hasUnknownServer = this.#servers.namesUnknownServer(event);
    this.#recordServers(event, path);
    if (hasUnknownServer)
      throw new LateServerError(path, `${this.locationOf(event)} names a new server`);
    this.#checkStarted(event, path, this.#startedServers);
    const to = event.event === 'send' ? event.to : [];
    const unknownUid = to.find((uid) => !this.#servers.uids.has(uid));
    if (unknownUid !== undefined)
      throw this.#traceError(event, path, this.#describeUnknownServer(unknownUid));
  }

  /** Throws if the event precedes its server's start. Adds a server that starts to `started`. */
  #checkStarted(event: TraceEvent, path: string, started: Set<Uid>): void {
    const { server } = event;
    if (isBeginning(event)) started.add(server);
    if (started.has(server) || EVENTS_BEFORE_START.includes(event.event)) return;
    const missing = `: the start of server ${server} is missing before this event`;
    throw this.#traceError(event, path, missing);
  }

  #describeUnknownServer(unknownUid: Uid): string {
    return ` mentions server ${unknownUid}, but the cluster is ${this.uids.join(' ')}`;
  }

  #traceError(event: TraceEvent, path: string, problem: string): TraceError {
    return new TraceError(path, `${this.locationOf(event)}${problem}`);
  }
}

function isBeginning(event: TraceEvent): event is EventOf<'start' | 'resume'> {
  return event.event === 'start' || event.event === 'resume';
}

interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

function extendSpan({ fromMs, toMs }: Span = { fromMs: Infinity, toMs: -Infinity }, at: number) {
  return { fromMs: Math.min(fromMs, at), toMs: Math.max(toMs, at) };
}

/** Warns about traces that overlap no other trace in time: they may be from another run. */
function warnAboutDisjointTraces(spans: ReadonlyMap<string, Span>): string[] {
  const entries = [...spans];
  if (entries.length < 2) return [];
  const disjoint = entries.filter(
    ([path, span]) =>
      !entries.some(([otherPath, otherSpan]) => otherPath !== path && overlap(span, otherSpan)),
  );
  if (disjoint.length === 0) return [];
  const names = disjoint.map(([path]) => path).join(', ');
  return [`no other trace overlaps ${names} in time: are all traces from the same run?`];
}

function overlap(a: Span, b: Span): boolean {
  return a.fromMs <= b.toMs && b.fromMs <= a.toMs;
}
