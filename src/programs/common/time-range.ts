/** Extracts a time range from traces that are too long to draw or to keep in memory. */
import { RunWindow } from '../../learn/diagram/live-run.ts';
import type { TraceStream } from './read-traces.ts';

/** Extra time kept on both sides of the range, for message arrows that start or end outside it. */
const MARGIN_MS = 2_000;

/**
 * Returns the events between two times, in milliseconds since the start of the run. Earlier events
 * update the servers' states and are checked against the invariants, but are not kept. The
 * resulting `RunWindow` holds the events in the range and its margins, and the servers' states
 * before the first of those events.
 */
export function extractTimeRange(stream: TraceStream, fromMs: number, toMs: number): RunWindow {
  // `tracedUids` are the servers that have a trace file. A trace that starts in the middle of the
  // run supplies its server's initial state.
  const { uids, tracedUids, resumedStates } = stream;
  const range = new RunWindow(uids, tracedUids, resumedStates);
  let startMs: number | null = null;
  for (const event of stream.events()) {
    startMs ??= event.at;
    if (event.at > startMs + toMs + MARGIN_MS) break;
    // An *orphan event* is the receipt of a message that no trace shows being sent, because the
    // sender's trace is truncated. Invariant checks after such an event would be unreliable.
    if (event === stream.firstOrphanEvent) range.checksInvariants = false;
    range.observe(event);
    // Before the range: drop the buffered events, and keep only the state that they led to.
    if (event.at < startMs + fromMs - MARGIN_MS) range.dropOldest(range.events.length);
  }
  return range;
}
