/** A line of a story's output, with the facts behind its text. */

import type { Link } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Violation } from '../../trace/checker/invariants/checker.ts';
import { formatWithCommands } from '../../trace/checker/invariants/links.ts';
import type { LineParts } from '../../trace/console.ts';
import { formatValue } from '../../trace/event-text.ts';
import type { Stamp, TraceEvent } from '../../trace/events.ts';
import type { LineContent } from '../../trace/line-content.ts';
import { printable } from '../../trace/printable.ts';

/** A line of output. `stamp` identifies the server's turn, and is null for a note of the story. */
export interface Line {
  readonly text: string;
  readonly stamp: Stamp | null;
  /** For a server's line, unless it continues the one above it. */
  readonly parts?: LineParts;
  /** For a note that reports a violation. */
  readonly violation?: Violation;
  /** True for the note that a command has found no message or server to act on. */
  readonly hasNoTarget?: boolean;
  /** True if that missing target is a server. */
  readonly isServerDown?: boolean;
  /** For a note of `show` on a running server that is not a store. */
  readonly state?: ShownState;
}

export interface ShownState {
  readonly uid: Uid;
  readonly instanceNumber: number;
  /** The current value as JSON, or null if there is none yet. */
  readonly value: string | null;
}

/** Returns the event that a line reports. For a message and its outcome, that is the outcome. */
export function eventOf({ stamp, parts }: Line): TraceEvent | null {
  return parts === undefined ? null : (parts.outcome ?? (stamp as TraceEvent));
}

/** Formats the words of a server's line, without its notes, and does not cut the value. */
export function formatWholeWords({ words }: LineContent): string {
  const { before = '', value, after = '' } = words;
  return before + (value === undefined ? '' : formatValue(value, quote)) + after;
}

/** Formats a value without cutting it, and lists the commands of a batch. */
export function formatForVerdict(value: Link | string): string {
  return formatWithCommands(value, quote);
}

function quote(text: string): string {
  return `"${printable(text)}"`;
}

/**
 * Returns the line that shows a consequence. For a report of the checker, that is its event's. But
 * a vote reads as harmless, so the line that announces its value as chosen is preferred.
 */
export function findHarmLine(
  at: Line,
  lines: readonly Line[],
  events: readonly TraceEvent[],
): Line | undefined {
  if (at.violation === undefined) return at;
  const { event } = at.violation;
  const earlier = new Set<unknown>(event && events.slice(0, events.indexOf(event) + 1));
  const isEarlier = (line: Line) =>
    line.parts !== undefined && earlier.has(line.stamp) && eventOf(line)?.event !== 'lost';
  const announcement = lines.find((line) => !isEarlier(line) && announces(line, event));
  return announcement ?? lines.findLast(isEarlier);
}

/** Whether `vote` is an acceptance, and the line says that its value is chosen. */
function announces(line: Line, vote: TraceEvent | null): boolean {
  const event = eventOf(line);
  if (vote?.event !== 'accept' || event?.event !== 'chosen') return false;
  return event.instanceNumber === vote.instanceNumber && event.value.id === vote.value.id;
}
