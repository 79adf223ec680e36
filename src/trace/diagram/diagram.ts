/**
 * Builds the model of a space-time diagram from trace events: *rows* from top to bottom, one
 * vertical *lane* per server, and an *arrow* between two lanes for each message. Layout and drawing
 * happen elsewhere.
 *
 * A row is one turn of one server. Turns with nothing to show get no row, and neither do catch-up
 * polls that get no answer.
 *
 * A killed process cannot trace its own crash. If a server restarts and its trace does not show how
 * the previous process ended, the kill is inferred, and appears as an extra turn without events.
 */

import { quorumOf, type Uid } from '../../composable-paxos.ts';
import type { Message } from '../../messages.ts';
import { invariantName } from '../checker/invariants/all.ts';
import { Invariants, type Violation } from '../checker/invariants/checker.ts';
import type { TraceEvent } from '../events.ts';
import { findResumedStates } from '../fold.ts';
import { isHeartbeat } from '../heartbeats.ts';
import { isPeriodic } from '../message-text.ts';
import { formatId, type LineText } from '../text-providers.ts';
import { type Caption, CaptionWriter, isRefusal } from './captions.ts';
import { MAX_HUES } from './palette.ts';
import {
  NOT_STARTED_VIEW,
  type ServerRole,
  type ServerView,
  viewAfterCrash,
  viewAfterEvent,
  viewWithMasterBelief,
} from './server-view.ts';
import { type Datagram, groupIntoTurns, type Turn, type Turns } from './turns.ts';

export interface Diagram {
  /** All servers of the cluster, in order. */
  readonly uids: readonly Uid[];
  /** The servers with their own hue (colour): all, or the busiest proposers of a large cluster. */
  readonly hued: readonly Uid[];
  /** The servers whose traces are available. */
  readonly traced: readonly Uid[];
  /** Whether any arrow starts or ends at a client. */
  readonly hasClients: boolean;
  readonly rows: readonly Row[];
  readonly arrows: readonly Arrow[];
  /** The ranges of rows in which each server's role is constant. */
  readonly stretches: readonly RoleSpan[];
  /** The changes of each server's displayed state, in row order. */
  readonly standings: readonly ServerViewAt[];
  readonly violations: readonly ViolationAt[];
  /** When the run began, by the servers' clocks. */
  readonly startMs: number;
  /** The time from the first row to the last. */
  readonly durationMs: number;
  /** When the last row happened, in milliseconds since the run began. */
  readonly endMs: number;
  /** A lower bound on the clock skew between servers; 0 if it is too small to report. */
  readonly clocksDifferMs: number;
}

export interface Row {
  /** The row number, starting at 1. */
  readonly number: number;
  readonly uid: Uid;
  /** The server's turn number; null if the row shows an inferred kill, which has no events. */
  readonly turn: number | null;
  /** Milliseconds since the run began. */
  readonly atMs: number;
  /** How long nothing happened before this row. */
  readonly silenceMs: number;
  /** How many identical repeats of the previous row are omitted before this row. */
  readonly repeats: number;
  /** The tooltip if this row's message arrived too late to have any effect; otherwise null. */
  readonly late: string | null;
  /** The captions beside the row. */
  readonly phrases: readonly Caption[];
  /** The label of the client request that this row receives, or null. */
  readonly asked: LineText | null;
}

/** What became of a message. */
export type ArrowOutcome =
  | 'arrived'
  /** The message arrived too late to change anything. */
  | 'late'
  | 'lost'
  /** No trace shows whether the message arrived. */
  | 'unknown'
  /** The message arrived, but no trace shows it being sent, so the arrow's start is cut off. */
  | 'cut';

export interface Arrow {
  readonly type: Message['type'];
  /** The sender, or null for a client. */
  readonly from: Uid | null;
  /** The receiver, or null for a client. */
  readonly to: Uid | null;
  /** The server that made the message's proposal; null if the message is about no proposal. */
  readonly owner: Uid | null;
  /** The row in which the arrow starts. */
  readonly fromRow: number;
  /** The row in which the arrow ends. The arrow of a lost message ends just below this row. */
  readonly toRow: number;
  readonly end: ArrowOutcome;
}

/** A range of rows in which a server keeps one role. `toRow` is exclusive. */
export interface RoleSpan {
  readonly uid: Uid;
  readonly condition: ServerRole;
  /** The server whose colour the span is drawn in: the master for a follower, otherwise `uid`. */
  readonly owner: Uid;
  readonly fromRow: number;
  readonly toRow: number;
}

/** A server's displayed state from this row on. */
export interface ServerViewAt {
  readonly row: number;
  readonly uid: Uid;
  readonly standing: ServerView;
}

export interface ViolationAt {
  readonly row: number;
  readonly violation: Violation;
}

export interface DiagramOptions {
  /** The servers of the cluster. The default is all servers that the events name. */
  readonly uids?: readonly Uid[];
  /** The servers whose traces are available. The default is those that have an event. */
  readonly traced?: readonly Uid[];
  /** The violations to mark. The default is the first violation of each invariant. */
  readonly violations?: readonly Violation[];
  /** Whether each server considered itself master after each turn, if known. */
  readonly beliefs?: MasterBeliefs;
  /** The servers that get their own hue. The default is all, or the busiest proposers. */
  readonly hued?: readonly Uid[];
  /** The state before these events, if they start in the middle of a run. */
  readonly past?: EarlierRun;
}

/** Whether a server considered itself master after a turn, keyed by the turn's last event. */
export type MasterBeliefs = ReadonlyMap<TraceEvent, boolean>;

/** A summary of the omitted beginning of a run, which is needed to draw the rest. */
export interface EarlierRun {
  /** When the run began. */
  readonly startMs: number;
  /** Each server's state at the end of the omitted part. */
  readonly standings: ReadonlyMap<Uid, ServerView>;
  /** The last instance whose chosen value was reported before these events. */
  readonly chosenUpTo: number;
}

const NO_EARLIER_RUN = { standings: new Map<Uid, ServerView>(), chosenUpTo: 0 };

/** A pause at least this long is marked by a zigzag line across the diagram. */
const MIN_SILENCE_MS = 100;
/** A timestamp that goes back by more than this is treated as clock skew. */
const MIN_CLOCK_SKEW_MS = 1_000;
/** The minimum number of identical consecutive rows that are collapsed into one. */
const MIN_REPEATED_ROWS = 3;

/** Builds the diagram of these events, which must be in the order in which they happened. */
export function buildDiagram(events: readonly TraceEvent[], options: DiagramOptions = {}): Diagram {
  const traced = options.traced ?? [...new Set(events.map(({ server }) => server))].sort();
  const uids = options.uids ?? listServersInEvents(events);
  const violations = options.violations ?? findFirstViolations(events, uids, traced);
  const turns = groupIntoTurns(events);
  const past = options.past ?? { ...NO_EARLIER_RUN, startMs: turns.turns[0]?.at ?? 0 };
  const beliefs = options.beliefs ?? new Map<TraceEvent, boolean>();
  const builder = new RowBuilder(turns, violations, past, beliefs);
  const { rows, rowOf, arrows, clocksDifferMs } = builder;
  const endRow = rows.length + 1;
  const { stretches, standings } = buildTimelines(turns.turns, rowOf, endRow, past, beliefs);
  return {
    uids,
    hued: options.hued ?? pickColouredServers(uids, arrows),
    traced,
    hasClients: arrows.some(({ from, to }) => from === null || to === null),
    rows,
    arrows,
    stretches,
    standings,
    violations: builder.violations,
    startMs: past.startMs,
    durationMs: (rows.at(-1)?.atMs ?? 0) - (rows[0]?.atMs ?? 0),
    endMs: rows.at(-1)?.atMs ?? 0,
    clocksDifferMs,
  };
}

function pickColouredServers(uids: readonly Uid[], arrows: readonly Arrow[]): readonly Uid[] {
  if (uids.length <= MAX_HUES) return uids;
  const counts = new Map<Uid, number>();
  for (const { owner } of arrows) {
    if (owner !== null) counts.set(owner, (counts.get(owner) ?? 0) + 1);
  }
  const busiest = [...counts].sort(([, a], [, b]) => b - a).slice(0, MAX_HUES);
  return busiest.map(([uid]) => uid).sort();
}

/** Returns all servers that have an event or are sent a message, sorted. */
export function listServersInEvents(events: readonly TraceEvent[]): Uid[] {
  const uids = new Set<Uid>();
  for (const event of events) {
    uids.add(event.server);
    if (event.event === 'send') for (const uid of event.to) uids.add(uid);
  }
  return [...uids].sort();
}

/** Returns the first violation of each invariant in a run. */
export function findFirstViolations(
  events: readonly TraceEvent[],
  uids: readonly Uid[],
  traced: readonly Uid[],
): Violation[] {
  const invariants = new Invariants(uids, traced, findResumedStates(events));
  const firstByInvariant = new Map<number, Violation>();
  for (const event of events) {
    const violation = invariants.observe(event);
    if (violation === null || firstByInvariant.has(violation.invariant)) continue;
    firstByInvariant.set(violation.invariant, violation);
  }
  return [...firstByInvariant.values()];
}

/** A turn that may become a row. */
interface Candidate {
  readonly turn: Turn;
  readonly captions: Caption[];
  hasArrow: boolean;
  /**
   * A key for detecting repeated retries: the types and receivers of the messages that the turn
   * sent. Empty if the turn sent none. Null if one of them arrived, or if the turn received a
   * message.
   */
  undeliveredKey: string | null;
}

/** Decides which turns become rows, and numbers them. */
class RowBuilder {
  readonly rows: readonly Row[];
  readonly arrows: readonly Arrow[];
  readonly violations: readonly ViolationAt[];
  readonly #rowNumbers = new Map<Turn, number>();
  readonly #turnsWithRow = new Set<Turn>();
  clocksDifferMs = 0;

  constructor(
    turns: Turns,
    violations: readonly Violation[],
    past: EarlierRun,
    beliefs: MasterBeliefs,
  ) {
    const captionWriter = new CaptionWriter(past.standings.keys(), past.chosenUpTo);
    const candidates = new Map<Turn, Candidate>();
    for (const turn of turns.turns) {
      const captions = [...captionWriter.captionsFor(turn, believesItIsMaster(turn, beliefs))];
      candidates.set(turn, { turn, captions, hasArrow: false, undeliveredKey: '' });
    }
    const last = turns.turns.at(-1);
    const violationsByTurn = violations.flatMap((violation) => {
      const turn = (violation.event && turns.turnOf(violation.event)) ?? last;
      if (turn === undefined) return [];
      candidates.get(turn)?.captions.push(violationCaption(violation));
      return [{ turn, violation }];
    });
    const datagrams = turns.datagrams.filter(needsArrow);
    for (const { sent, ended, end, message, to } of datagrams) {
      for (const turn of end === 'arrived' ? [sent, ended] : [sent]) {
        const candidate = turn === null ? undefined : candidates.get(turn);
        if (candidate === undefined) continue;
        candidate.hasArrow = true;
        const isUndelivered = end !== 'arrived' && candidate.undeliveredKey !== null;
        candidate.undeliveredKey = isUndelivered
          ? `${candidate.undeliveredKey} ${message.type} ${to}`
          : null;
      }
    }
    const collapsed = findRepeatedTurns([...candidates.values()].filter(isRow));
    this.rows = this.#buildRows([...candidates.values()], past.startMs, collapsed);
    const shown = datagrams.filter(({ sent }) => sent === null || !collapsed.has(sent));
    const replies = turns.turns.flatMap((turn) => this.#buildReplyArrows(turn));
    this.arrows = [...shown.map((datagram) => this.#buildArrow(datagram)), ...replies];
    this.violations = violationsByTurn
      .map(({ turn, violation }) => ({ row: this.rowOf(turn), violation }))
      .sort((a, b) => a.row - b.row);
  }

  /** Returns the row of a turn, or the next row if the turn has none. */
  readonly rowOf = (turn: Turn): number => this.#rowNumbers.get(turn) ?? 1;

  /** Returns the row of a turn, or the previous row if the turn has none. */
  #rowAtOrBefore(turn: Turn): number {
    const number = this.rowOf(turn);
    return this.#turnsWithRow.has(turn) ? number : Math.max(1, number - 1);
  }

  #buildRows(
    candidates: readonly Candidate[],
    startMs: number,
    collapsed: ReadonlySet<Turn>,
  ): Row[] {
    const rows: Row[] = [];
    let latestMs = candidates[0]?.turn.at ?? 0;
    let repeats = 0;
    for (const candidate of candidates) {
      const { turn, captions } = candidate;
      this.#rowNumbers.set(turn, rows.length + 1);
      if (collapsed.has(turn)) repeats += 1;
      if (!isRow(candidate) || collapsed.has(turn)) continue;
      this.#turnsWithRow.add(turn);
      const behindMs = latestMs - turn.at;
      if (behindMs > MIN_CLOCK_SKEW_MS) {
        this.clocksDifferMs = Math.max(this.clocksDifferMs, behindMs);
      }
      const silenceMs = Math.max(0, -behindMs);
      latestMs = Math.max(latestMs, turn.at);
      rows.push({
        number: rows.length + 1,
        uid: turn.server,
        turn: turn.events[0]?.turn ?? null,
        // Keep the displayed time from jumping back when a server's clock is far behind.
        atMs: (behindMs > MIN_CLOCK_SKEW_MS ? latestMs : turn.at) - startMs,
        silenceMs: silenceMs >= MIN_SILENCE_MS ? silenceMs : 0,
        repeats,
        late: captions.length === 0 ? describeLateMessage(turn) : null,
        phrases: captions,
        asked: describeClientRequest(turn),
      });
      repeats = 0;
    }
    return rows;
  }

  /**
   * Returns the arrows for a turn's replies to clients. Clients have no trace, so each arrow ends
   * in the row in which it starts.
   */
  #buildReplyArrows(turn: Turn): Arrow[] {
    if (!this.#turnsWithRow.has(turn)) return [];
    const row = this.rowOf(turn);
    return turn.events.flatMap((event): Arrow[] => {
      if (event.event !== 'reply' || event.message.type === 'status_report') return [];
      const ends = { fromRow: row, toRow: row, end: 'arrived' } as const;
      return [{ type: event.message.type, from: event.server, to: null, owner: null, ...ends }];
    });
  }

  #buildArrow(datagram: Datagram): Arrow {
    const { message, from, to, sent, ended } = datagram;
    const toRow = this.#rowAtOrBefore(ended);
    const fromRow = sent === null ? toRow : this.rowOf(sent);
    const isSendUntraced = sent === null && from !== null;
    const arrival = datagram.end === 'arrived' && isLate(ended) ? 'late' : datagram.end;
    const end = isSendUntraced ? 'cut' : arrival;
    const owner = 'proposalId' in message ? message.proposalId.uid : null;
    return { type: message.type, from, to, owner, fromRow, toRow, end };
  }
}

function isRow({ captions, hasArrow }: Candidate): boolean {
  return captions.length > 0 || hasArrow;
}

/** Returns the turns to collapse: the repeats of an identical row whose messages never arrive. */
function findRepeatedTurns(rows: readonly Candidate[]): ReadonlySet<Turn> {
  const collapsed = new Set<Turn>();
  const keyOf = ({ turn, captions, undeliveredKey }: Candidate) =>
    undeliveredKey === null || undeliveredKey === ''
      ? null
      : `${turn.server} ${undeliveredKey} ${JSON.stringify(captions)}`;
  for (let from = 0, to = 0; from < rows.length; from = to) {
    const key = keyOf(rows[from] as Candidate);
    to = from + 1;
    while (key !== null && to < rows.length && keyOf(rows[to] as Candidate) === key) to += 1;
    if (to - from < MIN_REPEATED_ROWS) continue;
    for (const { turn } of rows.slice(from + 1, to)) collapsed.add(turn);
  }
  return collapsed;
}

/** Returns whether the server considered itself master after this turn, or null if unknown. */
function believesItIsMaster({ events }: Turn, beliefs: MasterBeliefs): boolean | null {
  const last = events.at(-1);
  return (last && beliefs.get(last)) ?? null;
}

function violationCaption({ invariant }: Violation): Caption {
  const words = { before: `VIOLATES ${invariant}: ${invariantName(invariant)}` };
  return { icon: null, words, mood: 'alarm' };
}

/** Returns false for heartbeats, and for catch-up polls that get no answer: both are clutter. */
function needsArrow({ message, ended, end }: Datagram): boolean {
  if (isHeartbeat(message)) return false;
  if (!isPeriodic(message)) return true;
  return end === 'arrived' && ended.events.some(({ event }) => event === 'send');
}

/** Returns whether the message of this turn came too late to have any effect. */
function isLate({ events }: Turn): boolean {
  // Such a turn has only two events: the receipt, and the server's reaction.
  const [, reaction, thirdEvent] = events;
  if (reaction === undefined || thirdEvent !== undefined) return false;
  // An ignored message is late, unless the server refused it: because of a lease, or because the
  // server may not vote.
  if (reaction.event === 'ignore') return !isRefusal(reaction);
  if (reaction.event !== 'count') return false;
  // A promise is late if the quorum was complete already. A learner stops counting once a value is
  // chosen, so an acceptance that leaves the count at 0 is late.
  const { of, count, servers } = reaction;
  return of === 'promise' ? count >= quorumOf(servers) : count === 0;
}

/** Returns the tooltip for a row whose message came too late, or null. */
function describeLateMessage(turn: Turn): string | null {
  const [received, reaction] = turn.events;
  if (received?.event !== 'receive' || reaction === undefined || !isLate(turn)) return null;
  const { message, from } = received;
  const id = 'proposalId' in message ? ` ${formatId(message.proposalId)}` : '';
  const why = reaction.event === 'ignore' ? reaction.why : 'a quorum has been counted already';
  return `${message.type}${id} from ${from ?? 'a client'} comes too late: ${why}`;
}

function describeClientRequest({ events }: Turn): LineText | null {
  const [first] = events;
  if (first?.event !== 'receive') return null;
  const { message } = first;
  switch (message.type) {
    case 'propose':
    case 'request':
    case 'forward':
      return { before: '', value: message.value, after: '?' };
    case 'query':
    case 'quorum_query':
      return { before: '', value: message.query, after: '?' };
    case 'read':
      return { before: message.isLocal ? 'local read?' : 'read?' };
    case 'reach':
      return { before: 'log position?' };
    default:
      return null;
  }
}

/** Computes each server's state changes, and the row ranges in which its role is constant. */
function buildTimelines(
  turns: readonly Turn[],
  rowOf: (turn: Turn) => number,
  endRow: number,
  past: EarlierRun,
  beliefs: MasterBeliefs,
): { readonly stretches: readonly RoleSpan[]; readonly standings: readonly ServerViewAt[] } {
  const standings: ServerViewAt[] = [];
  const latest = new Map<Uid, ServerViewAt>();
  for (const [uid, standing] of past.standings) {
    const entry = { row: 1, uid, standing };
    latest.set(uid, entry);
    standings.push(entry);
  }
  for (const turn of turns) {
    const { server, events } = turn;
    const before = latest.get(server)?.standing ?? NOT_STARTED_VIEW;
    const viewFromTrace =
      events.length === 0 ? viewAfterCrash(before) : events.reduce(viewAfterEvent, before);
    const standing = viewWithMasterBelief(viewFromTrace, believesItIsMaster(turn, beliefs));
    if (standing === before) continue;
    const entry = { row: Math.min(rowOf(turn), endRow - 1), uid: server, standing };
    latest.set(server, entry);
    standings.push(entry);
  }
  return { stretches: buildRoleSpans(standings, endRow), standings };
}

function buildRoleSpans(standings: readonly ServerViewAt[], endRow: number): RoleSpan[] {
  const stretches: RoleSpan[] = [];
  const open = new Map<Uid, Omit<RoleSpan, 'toRow'>>();
  const close = (uid: Uid, toRow: number) => {
    const roleSpan = open.get(uid);
    if (roleSpan !== undefined && roleSpan.fromRow < toRow) stretches.push({ ...roleSpan, toRow });
  };
  for (const { row, uid, standing } of standings) {
    const { condition, holder } = standing;
    const owner = condition === 'follows' && holder !== null ? holder : uid;
    const before = open.get(uid);
    if (before?.condition === condition && before.owner === owner) continue;
    close(uid, row);
    open.set(uid, { uid, condition, owner, fromRow: row });
  }
  for (const uid of open.keys()) close(uid, endRow);
  return stretches;
}
