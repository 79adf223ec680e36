/**
 * An invariant: a sentence that must hold in every run, and the events at which to check it.
 *
 * `ObservedRun` is the shared record of what has really happened in the run: see `observed-run.ts`.
 */
import type { EventOf, TraceEvent } from '../../../beyond/trace/events.ts';
import type { ChosenLink, ObservedRun, Server } from './observed-run.ts';

/**
 * The checks of an invariant, by kind of event. Each runs after `ObservedRun` has recorded the event,
 * and returns a description of the violation, or null.
 */
export type InvariantChecks = {
  readonly [Name in TraceEvent['event']]?: (event: EventOf<Name>, server: Server) => string | null;
} & {
  /** A link was chosen. That is not an event of one server: a quorum has accepted the link. */
  readonly choose?: (choice: ChosenLink) => string | null;
  /** The run is over, all faults ended long ago, and these servers are running. */
  readonly end?: (running: readonly Server[]) => string | null;
};

export interface Invariant {
  readonly number: number;
  readonly name: string;
  readonly sentence: string;
  /** The paper that describes it. */
  readonly paper: string;
  /** Creates the checks for one run. */
  readonly watch: (evidence: ObservedRun) => InvariantChecks;
}
