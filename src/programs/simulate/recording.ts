/** What a run can be turned into: a trace, a diagram, and the output of its servers. */

import { type OutputKind, writeOutput } from '../../io/cli/write-output.ts';
import { writeDiagram } from '../../io/trace-files/write-diagram.ts';
import { run, type Variant } from '../../simulator/run.ts';
import type { Schedule } from '../../simulator/schedules/actions.ts';
import type { Machine } from '../../simulator/world/machine.ts';
import { recordMasterStatus } from '../../simulator/world/world.ts';
import type { Violation } from '../../trace/checker/invariants/checker.ts';
import { ConsoleLines } from '../../trace/console.ts';
import { buildDiagram } from '../../trace/diagram/diagram.ts';
import type { TraceEvent } from '../../trace/events.ts';
import { encodeTraceLine } from '../../trace/format.ts';
import { withoutHeartbeats } from '../../trace/heartbeats.ts';
import { NO_COLOURS } from '../../trace/line.ts';

/** The default file for the trace of a violation. */
export const VIOLATION_FILE = 'violation.ndjson';
/** The file for the story of a violation. */
export const STORY_FILE = 'violation.txt';
/** The text by which an earlier trace is recognised as safe to overwrite. */
const TRACE_SIGNATURE = '{"at":';
export const TRACE: OutputKind = { name: 'the trace', sign: TRACE_SIGNATURE };

/** The recording of a run, for its trace and its diagram. */
export class Recording {
  readonly events: TraceEvent[];
  /**
   * Whether a server considered itself master after an event. It is recorded at the end of each
   * turn.
   */
  readonly wasMasterAfterEvent: Map<TraceEvent, boolean>;

  constructor(events: TraceEvent[] = [], wasMasterAfterEvent = new Map<TraceEvent, boolean>()) {
    this.events = events;
    this.wasMasterAfterEvent = wasMasterAfterEvent;
  }

  readonly observe = (event: TraceEvent): void => {
    this.events.push(event);
  };

  readonly onTurnEnded = (machine: Machine): void => {
    recordMasterStatus(this.wasMasterAfterEvent, this.events, machine);
  };

  /** Writes the events of all servers to one file. Returns a note if it replaced a file, or ''. */
  writeTrace(path: string): string {
    return writeOutput(TRACE, path, withoutHeartbeats(this.events).map(encodeTraceLine).join(''));
  }

  /** Writes the diagram. Returns a line that says where it is. */
  writeDiagram(path: string, { uids }: Schedule, violations: readonly Violation[]): string {
    const beliefs = this.wasMasterAfterEvent;
    return writeDiagram(path, buildDiagram(this.events, { uids, violations, beliefs }));
  }
}

/** Runs a schedule, and returns the terminal output of all servers, interleaved. */
export function formatServerOutput(schedule: Schedule, variant: Variant): string[] {
  const lines: string[] = [];
  const write = (line: string) => lines.push(line);
  const { uids } = schedule;
  const terminal = new ConsoleLines({ uids, verbose: false, paint: NO_COLOURS, write });
  let turn = '';
  run(schedule, variant, (event) => {
    const eventTurn = `${event.server}${event.turn}`;
    if (turn !== eventTurn) terminal.endTurn();
    turn = eventTurn;
    terminal.show(event);
  });
  terminal.endTurn();
  return lines;
}
