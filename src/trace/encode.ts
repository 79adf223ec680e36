/** Encodes events for trace files. `format.ts` describes the versions, and reads the files. */
import type { TraceEvent } from './environment-events.ts';

export const TRACE_VERSION = 3;

/**
 * Encodes an event as one line of JSON. Adds the format version to the events that can begin a
 * trace.
 */
export function encodeTraceEvent(event: TraceEvent): string {
  const beginsRun = event.event === 'start' || event.event === 'resume';
  return `${JSON.stringify(beginsRun ? { ...event, version: TRACE_VERSION } : event)}\n`;
}
