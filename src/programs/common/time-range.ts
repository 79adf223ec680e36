/** Extracts a time range from traces that are too long to draw or to keep in memory. */
import { RunWindow } from '../../learn/diagram/live-run.ts';
import type { TraceStream } from './read-traces.ts';

/** Extra time kept on both sides of the range, for message arrows that start or end outside it. */
const MARGIN_MS = 2_000;

/**
 * Returns the events between two times, in milliseconds since the start of the run. Earlier events
 * update the servers' states and are checked against the invariants, but are not kept.
 */
export function extractTimeRange(stream: TraceStream, fromMs: number, toMs: number): RunWindow {
  const { uids, tracedUids, resumedStates } = stream;
  const range = new RunWindow(uids, tracedUids, resumedStates);
  let startMs: number | null = null;
  for (const event of stream.events()) {
    startMs ??= event.at;
    if (event.at > startMs + toMs + MARGIN_MS) break;
    if (event === stream.firstOrphanEvent) range.checksInvariants = false;
    range.observe(event);
    // Before the range: drop the buffered events, and keep only the state that they led to.
    if (event.at < startMs + fromMs - MARGIN_MS) range.dropOldest(range.events.length);
  }
  return range;
}
