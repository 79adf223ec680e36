/** What a run can be turned into: a trace, a diagram, and the output of its servers. */
import type { TraceEvent } from '../../beyond/trace/events.ts';
import { encodeTraceLine } from '../../beyond/trace/format.ts';
import type { Violation } from '../../learn/checker/invariants/checker.ts';
import { buildDiagram } from '../../learn/diagram/diagram.ts';
import type { Machine } from '../../learn/simulation/machine.ts';
import { run, type Variant } from '../../learn/simulation/run.ts';
import type { Schedule } from '../../learn/simulation/schedule/actions.ts';
import { recordMasterStatus } from '../../learn/simulation/world.ts';
import { ConsoleLines } from '../../trace/console.ts';
import { withoutHeartbeats } from '../../trace/heartbeats.ts';
import { NO_COLOURS } from '../../trace/line.ts';
import { writeDiagram } from '../common/write-diagram.ts';
import { type OutputKind, writeOutput } from '../common/write-output.ts';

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
