/** Defines an invariant: a rule that must hold in every run, and the checks that enforce it. */
import type { EventOf, TraceEvent } from '../../events.ts';
import type { ChosenLink, ObservedRun, Server } from './observed-run.ts';

/**
 * The checks of an invariant, by kind of event. A check runs after the event has been recorded in
 * the shared `ObservedRun`, and returns a description of the violation, or null.
 */
export type InvariantChecks = {
  readonly [Name in TraceEvent['event']]?: (event: EventOf<Name>, server: Server) => string | null;
} & {
  /** Runs when a quorum has accepted a link. The checker infers this: it is not a trace event. */
  readonly choose?: (chosenLink: ChosenLink) => string | null;
  /** Runs at the end of the run, long after the last fault, with the servers that are running. */
  readonly end?: (running: readonly Server[]) => string | null;
};

export interface Invariant {
  readonly number: number;
  readonly name: string;
  /** What the invariant requires, in one sentence. */
  readonly sentence: string;
  /** The paper and section that describe the invariant. */
  readonly paper: string;
  /** Creates the checks for one run. */
  readonly watch: (run: ObservedRun) => InvariantChecks;
}

/** Which invariant is violated, and how. */
export type Breach = readonly [invariant: number, why: string];
