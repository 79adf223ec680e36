/**
 * Model-checks a single-value consensus protocol, such as a user's attempt to invent Paxos, in five
 * *trials*: small models that differ in their rounds and proposers. The trials run from the
 * smallest to the largest, until one fails. Passing them is not a proof: it covers only the states
 * that were explored.
 */
import type { Uid } from '../../composable-paxos.ts';
import { ClusterModel, type Protocol, type State, type Step, search } from './checker.ts';

/** One model to check, and the properties to check in it. */
export interface Trial {
  readonly name: string;
  /** One letter per round, which names its proposer: `ABA` means A, then B, then A again. */
  readonly proposers: string;
  /** Whether to check, too, that a value can still be chosen with any one server down. */
  readonly isOneDown: boolean;
}

export const TRIALS: readonly Trial[] = [
  { name: 'two rounds', proposers: 'AB', isOneDown: false },
  { name: 'a server is down', proposers: 'AB', isOneDown: true },
  { name: 'three rounds', proposers: 'ABA', isOneDown: true },
  { name: 'three proposers', proposers: 'ABC', isOneDown: true },
  { name: 'four rounds', proposers: 'ABAB', isOneDown: true },
];

/** A run in which two values are chosen (a safety failure), or none can be (a liveness failure). */
export interface Counterexample {
  /** The model in which the run takes place. */
  readonly world: ClusterModel;
  /** A shortest path to the failure: each step, and the state after it. */
  readonly schedule: readonly { readonly step: Step; readonly state: State }[];
  /** The two chosen values, in the order they were chosen. Empty for a liveness failure. */
  readonly chosen: readonly string[];
  /** The server whose crash blocks all progress, or null if two values are chosen. */
  readonly down: Uid | null;
}

export interface TrialOutcome {
  readonly trial: Trial;
  /** The number of distinct states that the search has seen. */
  readonly states: number;
  /** The counterexample, or null if the trial has passed. */
  readonly fault: Counterexample | null;
}

/** Model-checks the protocol in one trial. */
export function runTrial(protocol: Protocol, trial: Trial): TrialOutcome {
  const model = new ClusterModel(protocol, trial.proposers);
  const hasTwoChosen = (state: State) => model.chosenValues(state).length > 1;
  const isViolation = (state: State) =>
    hasTwoChosen(state) || (trial.isOneDown && model.findBlockingCrash(state) !== null);
  const { states, schedule } = search(model, isViolation);
  if (schedule === null) return { trial, states, fault: null };

  const state = schedule.at(-1)?.state ?? model.initialState;
  const chosen = [...new Set(schedule.flatMap((entry) => model.chosenValues(entry.state)))];
  const down = hasTwoChosen(state) ? null : model.findBlockingCrash(state);
  return { trial, states, fault: { world: model, schedule, chosen, down } };
}

/** Runs the trials in order, and stops after the first failure. */
export function* runAllTrials(protocol: Protocol): Generator<TrialOutcome> {
  for (const trial of TRIALS) {
    const outcome = runTrial(protocol, trial);
    yield outcome;
    if (outcome.fault !== null) return;
  }
}
