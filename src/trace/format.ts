/**
 * Encodes and decodes trace files (JSON Lines), in the current format and in earlier ones.
 *
 * The version is in the event that begins a server's run (`start` or `resume`), not in a file
 * header, because a server appends to the same file after an upgrade. Format 1 has no version
 * field. Format 2 adds that field, and more event types. Format 3 also records client values that
 * one server forwards to another.
 *
 * The *preview* format is that of the release before format 1: see `preview-events.ts`.
 */

import type { Uid } from '../composable-paxos.ts';
import { isIntegerBetween, isRecord } from '../validation/shapes.ts';
import { encodeTraceEvent, TRACE_VERSION } from './encode.ts';
import { type TraceEvent, validateTraceEvent } from './events.ts';
import { isPreviewStartEvent, upgradePreviewEvent } from './preview-events.ts';

/** The error text for a newer format. The caller puts the line's location before it. */
export const NEWER_TRACE_MESSAGE =
  'is from a newer version of this program: read it with that version';

export function encodeTraceLine(event: TraceEvent): string {
  return encodeTraceEvent(event);
}

/** Reads the lines of one file, which may be of several versions. */
export class EventReader {
  readonly #findCluster: () => readonly Uid[];
  /** The names of the servers whose current run is in the preview format. */
  readonly #previewServers = new Set<unknown>();
  /** All servers of the cluster, which events in the preview format do not list. */
  #cluster: readonly Uid[] = [];

  /** `findCluster` returns all servers of the cluster. It is called only for the preview format. */
  constructor(findCluster: () => readonly Uid[]) {
    this.#findCluster = findCluster;
  }

  /**
   * Decodes the parsed JSON of a line. Returns the event, or an error message. The caller puts the
   * line's location before the message.
   */
  read(line: unknown): TraceEvent | string {
    let event = line;
    if (isRecord(line) && (line['event'] === 'start' || line['event'] === 'resume')) {
      const { version = 1, ...fields } = line;
      if (!isIntegerBetween(1, TRACE_VERSION)(version)) {
        return NEWER_TRACE_MESSAGE;
      }
      event = fields;
      this.#previewServers.delete(line['server']);
      if (isPreviewStartEvent(fields)) {
        this.#previewServers.add(line['server']);
        this.#cluster = this.#findCluster();
      }
    }
    if (isRecord(event) && this.#previewServers.has(event['server']))
      event = upgradePreviewEvent(event, this.#cluster);
    const problem = validateTraceEvent(event);
    return problem === null ? (event as TraceEvent) : `is not an event of a trace: ${problem}`;
  }
}
