/// <reference lib="dom" />
/**
 * Model-checks a protocol in the browser. The small trials take a few milliseconds. The larger ones
 * run in a Web Worker, so that the page stays responsive.
 */
import { startWorker } from '../../playground/page/worker.ts';
import type { State, Step } from '../checker.ts';
import { ClusterModel } from '../checker.ts';
import { buildProtocol, type Design } from '../designs.ts';
import { type Counterexample, runTrial, TRIALS, type Trial, type TrialOutcome } from '../trials.ts';

/** The number of small trials. They come first in `TRIALS`, and run synchronously. */
const SYNCHRONOUS_TRIALS = 2;

/** The request to the worker. */
export interface TrialRequest {
  /** The protocol to check. It consists of the user's answers in the tutorial "Invent it". */
  readonly invent: Design;
}

/**
 * An outcome as the worker sends it: without the protocol, whose functions cannot be cloned. The
 * fields have the same names as in `TrialOutcome`.
 */
export interface SerializedOutcome {
  /** The trial's index in `TRIALS`. */
  readonly trial: number;
  /** The number of states that were searched. */
  readonly states: number;
  /** The counterexample, or null if the trial has passed. */
  readonly fault: {
    readonly schedule: readonly { readonly step: Step; readonly state: State }[];
    /** The two values that were chosen. Empty for a liveness failure. */
    readonly chosen: Counterexample['chosen'];
    /** The server whose crash blocks all progress, or null if two values were chosen. */
    readonly down: Counterexample['down'];
  } | null;
}

/**
 * Calls `onOutcome` with the outcome of each trial, up to the first failure. Returns a function
 * that cancels the remaining trials.
 */
export function startTrials(
  design: Design,
  onOutcome: (outcome: TrialOutcome) => void,
): () => void {
  const protocol = buildProtocol(design);
  for (const trial of TRIALS.slice(0, SYNCHRONOUS_TRIALS)) {
    const outcome = runTrial(protocol, trial);
    onOutcome(outcome);
    if (outcome.fault !== null) return () => {};
  }
  const onWorkerResult = (outcome: SerializedOutcome) => {
    const { states, fault } = outcome;
    const trial = TRIALS[outcome.trial] as Trial;
    // The worker cannot send the model, so it is rebuilt here.
    const world = new ClusterModel(protocol, trial.proposers);
    onOutcome({ trial, states, fault: fault === null ? null : { ...fault, world } });
  };
  const task: TrialRequest = { invent: design };
  // If workers are not allowed, run on the main thread, which blocks the page for about a second.
  const runOnMainThread = () => runLargeTrials(task, onWorkerResult);
  try {
    return startWorker(task, (data) => onWorkerResult(data as SerializedOutcome), runOnMainThread);
  } catch {
    const timer = setTimeout(runOnMainThread);
    return () => clearTimeout(timer);
  }
}

/** Runs the larger trials, normally inside the worker, up to the first failure. */
export function runLargeTrials(
  { invent }: TrialRequest,
  onResult: (outcome: SerializedOutcome) => void,
): void {
  const protocol = buildProtocol(invent);
  for (const [index, trial] of TRIALS.entries()) {
    if (index < SYNCHRONOUS_TRIALS) continue;
    const { states, fault } = runTrial(protocol, trial);
    const { schedule = [], chosen = [], down = null } = fault ?? {};
    const outcome: SerializedOutcome = {
      trial: index,
      states,
      fault: fault === null ? null : { schedule, chosen, down },
    };
    onResult(outcome);
    if (fault !== null) return;
  }
}
