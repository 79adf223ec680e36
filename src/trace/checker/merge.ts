/** Merges the traces of several servers, each stamped by its own clock, into one causal order. */

import type { Uid } from '../../composable-paxos.ts';
import type { Message } from '../../messages.ts';
import type { TraceEvent } from '../events.ts';
import { RecentMap } from '../recent.ts';

/** The maximum lookahead in a trace, in events, when searching for the send of a datagram. */
const MAX_READ_AHEAD = 10_000;
/** How many sent datagrams are remembered. */
const MAX_REMEMBERED_SENDS = 20_000;
/** Emitted events leave a buffer in batches of this size, to avoid copying it for each event. */
const DISCARD_BATCH_SIZE = 1_000;

/**
 * Merges traces by timestamp (`at`), with two constraints that take priority: each trace keeps its
 * order, and no datagram is received before it is sent. So a small clock skew cannot put an effect
 * before its cause.
 */
export function mergeTraces(traces: readonly (readonly TraceEvent[])[]): TraceEvent[] {
  return [...new Merge(traces.map((trace) => trace.values())).all()];
}

/** One input trace, with a buffer of events that are read but not yet emitted. */
class Source {
  readonly #trace: Iterator<TraceEvent>;
  #buffer: TraceEvent[] = [];
  #consumed = 0;
  /** Whether the last read reached the end. A growing trace may continue later. */
  isAtEnd = false;
  /** The sequence number of the latest send that was read. It restarts when the server does. */
  latestSeq = 0;

  constructor(trace: Iterator<TraceEvent>) {
    this.#trace = trace;
  }

  get nextEvent(): TraceEvent | undefined {
    return this.#buffer[this.#consumed];
  }

  /** The number of buffered events that are not consumed yet. */
  get bufferedCount(): number {
    return this.#buffer.length - this.#consumed;
  }

  /** Reads one more event into the buffer. Returns undefined at the current end of the trace. */
  read(): TraceEvent | undefined {
    const { value, done = false } = this.#trace.next();
    this.isAtEnd = done;
    if (done) return undefined;
    this.#buffer.push(value);
    if (value.event === 'start') this.latestSeq = 0;
    if (value.event === 'send') this.latestSeq = value.seq;
    return value;
  }

  /** Consumes the next event. */
  take(): void {
    this.#consumed += 1;
    if (this.#consumed < DISCARD_BATCH_SIZE && this.#consumed < this.#buffer.length) return;
    this.#buffer = this.#buffer.slice(this.#consumed);
    this.#consumed = 0;
  }
}

/**
 * An incremental merge that also handles growing traces, whose iterators may continue after `done`.
 * If an earlier event may still appear in another trace, the next event is held until
 * `isSafeToEmit` returns true for it. Pass null as `isSafeToEmit` if the traces are complete.
 */
export class Merge {
  /**
   * The first receive whose send lies beyond the end of the sender's trace; null if there is none
   * yet. That trace was copied or read while its server was still running. From this event on, some
   * causes are missing from the traces.
   */
  firstReceiveWithoutSend: TraceEvent | null = null;
  readonly #isSafeToEmit: ((event: TraceEvent) => boolean) | null;
  readonly #sources: readonly Source[];
  readonly #sourceByServer = new Map<Uid, Source>();
  /** The datagrams whose send event is read but not yet emitted. */
  readonly #bufferedSends = new Set<string>();
  readonly #emittedSends = new RecentMap<string, true>(MAX_REMEMBERED_SENDS);

  constructor(
    traces: readonly Iterator<TraceEvent>[],
    isSafeToEmit: ((event: TraceEvent) => boolean) | null = null,
  ) {
    this.#isSafeToEmit = isSafeToEmit;
    this.#sources = traces.map((trace) => new Source(trace));
  }

  *all(): Generator<TraceEvent> {
    for (let event = this.next(); event !== undefined; event = this.next()) yield event;
  }

  /** Returns the next event, or undefined if none is available now. */
  next(): TraceEvent | undefined {
    let isAnyExhausted = false;
    for (const source of this.#sources) {
      if (source.nextEvent === undefined && !this.#read(source)) isAnyExhausted = true;
    }
    const ready = this.#earliest((event) => !this.#mustWaitForSend(event));
    const source = ready ?? this.#earliest(() => true);
    const event = source?.nextEvent;
    if (source === null || event === undefined) return undefined;
    // If a trace has no more events yet, or a send is missing, an earlier event may still appear.
    const mayMissEarlierEvent = isAnyExhausted || ready === null;
    if (mayMissEarlierEvent && this.#isSafeToEmit?.(event) === false) return undefined;
    // Note the first datagram whose sender's trace ends before the send.
    if (this.#findTruncatedSender(event) !== null) this.firstReceiveWithoutSend ??= event;
    source.take();
    if (event.event === 'send') this.#markSent(datagramKey(event.server, event.seq, event.message));
    return event;
  }

  #read(source: Source): boolean {
    const event = source.read();
    if (event === undefined) return false;
    if (!this.#sourceByServer.has(event.server)) this.#sourceByServer.set(event.server, source);
    if (event.event === 'send')
      this.#bufferedSends.add(datagramKey(event.server, event.seq, event.message));
    return true;
  }

  #markSent(key: string): void {
    this.#bufferedSends.delete(key);
    this.#emittedSends.set(key, true);
  }

  /** Returns the source with the earliest next event among those that match, or null. */
  #earliest(predicate: (event: TraceEvent) => boolean): Source | null {
    let earliest: Source | null = null;
    let atMs = Number.POSITIVE_INFINITY;
    for (const source of this.#sources) {
      const event = source.nextEvent;
      if (event === undefined || event.at >= atMs || !predicate(event)) continue;
      earliest = source;
      atMs = event.at;
    }
    return earliest;
  }

  /**
   * Returns whether this is a receive that must wait for its send. A send and its receive have the
   * same `datagramKey`. A key can repeat, because sequence numbers restart with the server. A
   * receive then waits only for the first send with its key.
   */
  #mustWaitForSend(event: TraceEvent): boolean {
    if (event.event !== 'receive' || event.from === null) return false;
    const key = datagramKey(event.from, event.seq, event.message);
    if (this.#bufferedSends.has(key)) return true;
    const source = this.#sourceByServer.get(event.from);
    if (source === undefined || this.#emittedSends.has(key)) return false;
    while (source.bufferedCount < MAX_READ_AHEAD && this.#read(source)) {
      if (this.#bufferedSends.has(key)) return true;
    }
    if (this.#isSafeToEmit !== null) return !this.#isSafeToEmit(event);
    // The send is in no trace. If the sender's trace was cut off, emit its remaining events first.
    return this.#findTruncatedSender(event)?.nextEvent !== undefined;
  }

  /** Returns the sender's trace if it ends before the send of this datagram, or else null. */
  #findTruncatedSender(event: TraceEvent): Source | null {
    if (this.#isSafeToEmit !== null || event.event !== 'receive' || event.from === null)
      return null;
    const key = datagramKey(event.from, event.seq, event.message);
    if (this.#bufferedSends.has(key) || this.#emittedSends.has(key)) return null;
    const source = this.#sourceByServer.get(event.from);
    if (source?.isAtEnd !== true) return null;
    if (event.seq > source.latestSeq) return source;
    // A lower sequence number proves nothing, because the sender may have restarted after the end
    // of its trace. In that case we know that the send is missing only if all of the sender's
    // events were emitted, and `#emittedSends` has never evicted an entry.
    const isSendMissing = source.nextEvent === undefined && !this.#emittedSends.hasEvicted;
    return isSendMissing ? source : null;
  }
}

function datagramKey(sender: Uid, seq: number, message: Message): string {
  const instanceNumber = 'instanceNumber' in message ? message.instanceNumber : 0;
  const id = 'proposalId' in message ? message.proposalId : null;
  return `${sender} ${seq} ${message.type} ${instanceNumber} ${id?.number}${id?.uid}`;
}
