/**
 * Finds the wrong answer that made a protocol fail.
 *
 * The counterexample is replayed with one of the user's answers replaced by the answer that Paxos
 * gives. If the replay then differs from the original, the replaced answer is to blame. The first
 * step that differs is where the protocol went wrong.
 */
import { ClusterModel, isPrepareStep } from './checker.ts';
import {
  answerOf,
  buildProtocol,
  DESIGN_QUESTIONS,
  type Design,
  type DesignDecision,
  PAXOS_DESIGN,
} from './designs.ts';
import type { Counterexample } from './trials.ts';

export interface Blame {
  /** One design decision, or several that prevent the failure only if they are changed together. */
  readonly decisions: readonly DesignDecision[];
  /**
   * The index of the step that goes wrong. Equals the schedule's length if the runs differ only
   * after the last step.
   */
  readonly step: number;
}

export function findBlame(design: Design, counterexample: Counterexample): Blame {
  const wrongDecisions = DESIGN_QUESTIONS.map(({ decision }) => decision).filter(
    (decision) => design[decision] !== PAXOS_DESIGN[decision],
  );
  const pairs = wrongDecisions.flatMap((first, index) =>
    wrongDecisions.slice(index + 1).map((second) => [first, second]),
  );
  // Try the quorum size first: with a wrong size, fixing another answer only postpones the failure.
  const quorumFirst = wrongDecisions.toSorted(
    (a, b) => Number(b === 'quorum') - Number(a === 'quorum'),
  );
  for (const decisions of [
    ...quorumFirst.map((decision) => [decision]),
    ...pairs,
    wrongDecisions,
  ]) {
    const step = firstDivergence(design, decisions, counterexample);
    if (step !== null) return { decisions, step };
  }
  throw new Error(`no design choice explains the failure of ${JSON.stringify(design)}`);
}

/**
 * Replays the schedule with Paxos's answers to `decisions`. Returns the index of the first step
 * that differs, or null if the failure still occurs.
 */
function firstDivergence(
  design: Design,
  decisions: readonly DesignDecision[],
  { world, schedule, down }: Counterexample,
): number | null {
  const paxosAnswers = Object.fromEntries(
    decisions.map((decision) => [decision, PAXOS_DESIGN[decision]]),
  );
  const model = new ClusterModel(buildProtocol({ ...design, ...paxosAnswers }), world.proposers);
  let state = model.initialState;
  for (const [index, original] of schedule.entries()) {
    const { step } = original;
    // A design has one quorum size for both phases.
    const hasQuorum = !isPrepareStep(step) || step.asked.length >= model.acceptQuorum;
    const next = hasQuorum ? model.applyStep(state, step) : null;
    const value = original.state.rounds[step.round]?.value;
    if (next === null || next.rounds[step.round]?.value !== value) return index;
    state = next;
  }
  const stillFails =
    down === null ? model.chosenValues(state).length > 1 : model.findBlockingCrash(state) !== null;
  return stillFails ? null : schedule.length;
}

/** Why each wrong answer fails, by the answer's key in `designs.ts`. */
const EXPLANATIONS: Readonly<Record<DesignDecision, Readonly<Record<string, string>>>> = {
  // When does a server say yes to a prepare?
  prepare: {
    // "Always yes."
    yes: 'This yes is not a promise: the server goes on to accept what older proposals ask for.',
    // "Yes to the first attempt, no to all others."
    first: 'If the first proposer goes down, nobody else may ever propose.',
  },
  // When does a server accept a proposal?
  accept: {
    always: 'The server said yes to a higher id, and accepts an older proposal all the same.',
    // "Yes to my first value, no to any other value."
    first: 'Each server sticks to its first value, and the votes can be split for ever.',
    // "Yes, unless I promised a higher id."
    unless:
      'A server that was never asked has promised nothing. It accepts under a high id, and then ' +
      'an older proposal overwrites that.',
  },
  // How many servers must say yes?
  quorum: {
    one: 'With one yes, a value is chosen before any other server has heard of it.',
    all: 'As soon as one server is down, the others wait for it for ever.',
  },
  // Which value does the proposer propose?
  propose: {
    own: 'The proposer has heard of another value, which may be chosen already, and ignores it.',
    // "Any value that a server has accepted."
    accepted:
      'The servers report two accepted values, and the proposer continues with the older one.',
  },
};

/** Explains why the user's answer to this question fails. Returns '' for Paxos's answer. */
export function explainWrongAnswer(design: Design, decision: DesignDecision): string {
  return EXPLANATIONS[decision][answerOf(design, decision).key] ?? '';
}
