/** Encodes events for trace files. `format.ts` describes the versions, and reads the files. */
import type { TraceEvent } from '../wire/events.ts';

export const TRACE_VERSION = 3;

/**
 * Encodes an event as one line of JSON. The first event of a server's run (`start`), or of a file
 * in which its trace continues (`resume`), also gets the format version.
 */
export function encodeTraceEvent(event: TraceEvent): string {
  const beginsRun = event.event === 'start' || event.event === 'resume';
  return `${JSON.stringify(beginsRun ? { ...event, version: TRACE_VERSION } : event)}\n`;
}
