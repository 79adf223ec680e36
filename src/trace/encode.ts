/** Encodes events for trace files. `format.ts` describes the versions, and reads the files. */
import type { TraceEvent } from '../wire/events.ts';

export const TRACE_VERSION = 3;

/** Encodes an event as one line of JSON. An event that begins a run also gets the version. */
export function encodeTraceEvent(event: TraceEvent): string {
  const beginsRun = event.event === 'start' || event.event === 'resume';
  return `${JSON.stringify(beginsRun ? { ...event, version: TRACE_VERSION } : event)}\n`;
}
