/** Extracts a time range from traces that are too long to draw or to keep in memory. */

import { UsageError } from '../../io/cli/failure.ts';
import { hasHeapRoom } from '../../io/heap-room.ts';
import type { TraceStream } from '../../io/trace-files/read-traces.ts';
import { RunWindow } from '../../trace/diagram/live-run.ts';

/** Extra time kept on both sides of the range, for message arrows that start or end outside it. */
const MARGIN_MS = 2_000;
/** About how much memory it takes to draw an event, besides the event itself. */
const DRAWING_BYTES_PER_EVENT = 260;

/** Whether the heap has room to draw this many events, which are already in it. */
export function hasRoomToDraw(eventCount: number): boolean {
  return hasHeapRoom(eventCount * DRAWING_BYTES_PER_EVENT);
}

/**
 * Returns the events between two times, in milliseconds since the start of the run. Earlier events
 * update the servers' states and are checked against the invariants, but are not kept. Throws a
 * `UsageError` if the range does not fit into the heap.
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
    if (!hasRoomToDraw(range.events.length)) {
      throw new UsageError('this time range is too large to draw: choose a shorter one');
    }
  }
  return range;
}
