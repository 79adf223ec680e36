/**
 * A sliding window over the trace events of a long run, so that memory stays bounded. Every event
 * is checked against the invariants. When old events are dropped, a summary of them is kept,
 * because the diagram of the remaining events depends on it.
 */

import type { Uid } from '../../composable-paxos.ts';
import type { ServerState } from '../../state.ts';
import { Invariants, type Violation } from '../checker/invariants/checker.ts';
import type { TraceEvent } from '../events.ts';
import { buildDiagram, type Diagram, type DiagramOptions, type EarlierRun } from './diagram.ts';
import { NOT_STARTED_VIEW, type ServerView, viewAfterEvent } from './server-view.ts';

/** A window that drops events only when the caller calls `dropOldest`. */
export class RunWindow {
  readonly #servers: Pick<Required<DiagramOptions>, 'uids' | 'traced'>;
  readonly #invariants: Invariants;
  /** The first violation of each invariant. */
  readonly #violations = new Map<number, Violation>();
  /** Each server's state after the dropped events. */
  readonly #standings = new Map<Uid, ServerView>();
  #startMs: number | null = null;
  /** The highest instance that was chosen in the dropped events. */
  #chosenUpTo = 0;
  events: TraceEvent[] = [];
  /** The violations whose events have been dropped. */
  readonly droppedViolations: Violation[] = [];
  /** Set to false once the traces are incomplete: later events are then not checked. */
  checksInvariants = true;

  /**
   * `uids` are all servers of the cluster, and `traced` those that have a trace. `resumed` holds
   * the server's state at the start of each trace that begins in the middle of a run.
   */
  constructor(uids: readonly Uid[], traced: readonly Uid[], resumed: readonly ServerState[] = []) {
    this.#servers = { uids, traced };
    this.#invariants = new Invariants(uids, traced, resumed);
  }

  /** See `Invariants.skippedChecks`. */
  get skippedChecks(): readonly string[] {
    return this.#invariants.skippedChecks;
  }

  get isSingleServer(): boolean {
    return this.#servers.uids.length < 2;
  }

  /**
   * Adds the next event. Returns a violation if an invariant fails for the first time, else null.
   */
  observe(event: TraceEvent): Violation | null {
    this.#startMs ??= event.at;
    this.events.push(event);
    const violation = this.checksInvariants ? this.#invariants.observe(event) : null;
    if (violation === null || this.#violations.has(violation.invariant)) return null;
    this.#violations.set(violation.invariant, violation);
    return violation;
  }

  /** The options to pass to `buildDiagram` with `events`. */
  get options(): DiagramOptions & { readonly past: EarlierRun } {
    const violations = [...this.#violations.values()].filter(
      (violation) => !this.droppedViolations.includes(violation),
    );
    const past: EarlierRun = {
      startMs: this.#startMs ?? 0,
      standings: new Map(this.#standings),
      chosenUpTo: this.#chosenUpTo,
    };
    return { ...this.#servers, violations, past };
  }

  /** Drops the oldest `count` events, and keeps the state that they led to. */
  dropOldest(count: number): void {
    const dropped = new Set(this.events.slice(0, count));
    this.events = this.events.slice(count);
    for (const violation of this.#violations.values()) {
      if (violation.event !== null && dropped.has(violation.event))
        this.droppedViolations.push(violation);
    }
    for (const event of dropped) {
      const { server } = event;
      this.#standings.set(
        server,
        viewAfterEvent(this.#standings.get(server) ?? NOT_STARTED_VIEW, event),
      );
      if (event.event === 'chosen') {
        this.#chosenUpTo = Math.max(this.#chosenUpTo, event.instanceNumber);
      }
    }
  }
}

/** When there are more events than this, half of them are dropped. */
const MAX_EVENTS = 4_000;
/** How far beyond the dropped events a split row is looked for. */
const LOOKAHEAD_EVENTS = 100;

/** The most recent part of a run in progress. */
export interface LatestPart {
  readonly diagram: Diagram;
  /** The number of the diagram's rows that have been dropped before this part. */
  readonly rowsBefore: number;
  /** The violations in the dropped part. */
  readonly earlier: readonly Violation[];
}

/** A window that drops its oldest events by itself, for a run in progress. */
export class LiveRun extends RunWindow {
  readonly #maxEvents: number;
  #rowsBefore = 0;

  constructor(
    uids: readonly Uid[],
    traced: readonly Uid[],
    resumed: readonly ServerState[] = [],
    maxEvents = MAX_EVENTS,
  ) {
    super(uids, traced, resumed);
    this.#maxEvents = maxEvents;
  }

  override observe(event: TraceEvent): Violation | null {
    const violation = super.observe(event);
    const half = this.#maxEvents / 2;
    if (this.events.length <= this.#maxEvents) return violation;
    // Count the rows that disappear, not those of the dropped events: the cut may split a row.
    const rowCount = this.#countRows(half + LOOKAHEAD_EVENTS);
    this.dropOldest(half);
    this.#rowsBefore += rowCount - this.#countRows(LOOKAHEAD_EVENTS);
    return violation;
  }

  #countRows(eventCount: number): number {
    return buildDiagram(this.events.slice(0, eventCount), this.options).rows.length;
  }

  /** Builds the diagram of the events that are still in the window. */
  latest(): LatestPart {
    const diagram = buildDiagram(this.events, this.options);
    return { diagram, rowsBefore: this.#rowsBefore, earlier: [...this.droppedViolations] };
  }
}
