/**
 * Events as lines of a file, in this version of the format and in earlier ones.
 *
 * The event that begins a run names the version, and not the file: a server goes on in the same
 * file after an upgrade. Version 1 did not name itself. Version 2 does, and knows more events.
 * Version 3 adds forwarded values.
 */
import type { Uid } from '../composable-paxos.ts';
import { isRecord, isWhole } from '../wire/shapes.ts';
import { beginsEarly, upgraded } from './early-events.ts';
import { type TraceEvent, wrongInEvent } from './events.ts';

const VERSION = 3;
/** Said of a line, behind the name of its place. */
export const IS_NEWER = 'is of a newer version of this program: read it with that one';

export function lineOf(event: TraceEvent): string {
  const isBeginning = event.event === 'start' || event.event === 'resume';
  return `${JSON.stringify(isBeginning ? { ...event, version: VERSION } : event)}\n`;
}

/** Reads the lines of one file, which may be of several versions. */
export class EventReader {
  readonly #findCluster: () => readonly Uid[];
  /** Servers whose present run is told as before version 1, and the cluster of these runs. */
  readonly #early = new Set<unknown>();
  #cluster: readonly Uid[] = [];

  /** `findCluster` looks for all servers in a file whose events do not name them. */
  constructor(findCluster: () => readonly Uid[]) {
    this.#findCluster = findCluster;
  }

  /** The event, or what is wrong with the line, to be said behind the name of its place. */
  read(line: unknown): TraceEvent | string {
    let told = line;
    if (isRecord(line) && (line['event'] === 'start' || line['event'] === 'resume')) {
      const { version = 1, ...others } = line;
      if (!isWhole(1, VERSION)(version)) {
        return IS_NEWER;
      }
      told = others;
      this.#early.delete(line['server']);
      if (beginsEarly(others)) {
        this.#early.add(line['server']);
        this.#cluster = this.#findCluster();
      }
    }
    if (isRecord(told) && this.#early.has(told['server'])) told = upgraded(told, this.#cluster);
    const wrong = wrongInEvent(told);
    return wrong === null ? (told as TraceEvent) : `is not an event of a trace: ${wrong}`;
  }
}
