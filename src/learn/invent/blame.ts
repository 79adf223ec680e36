/**
 * Finds the decision that caused a failure, and the step at which it did. The failing schedule is
 * replayed with one answer replaced by that of Paxos. If the replay diverges, the replaced answer
 * is to blame, at the step where it diverges.
 */
import { ClusterModel } from './checker.ts';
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
  /** One decision, or several that prevent the failure only if they are changed together. */
  readonly decisions: readonly DesignDecision[];
  /** The index of the step. The schedule's length stands for what happens after the last step. */
  readonly step: number;
}

export function findBlame(choice: Design, fault: Counterexample): Blame {
  const wrongDecisions = DESIGN_QUESTIONS.map(({ decision }) => decision).filter(
    (decision) => choice[decision] !== PAXOS_DESIGN[decision],
  );
  const pairs = wrongDecisions.flatMap((first, index) =>
    wrongDecisions.slice(index + 1).map((second) => [first, second]),
  );
  // Try the quorum size first: while it is wrong, no other change helps for long.
  const quorumFirst = wrongDecisions.toSorted(
    (a, b) => Number(b === 'quorum') - Number(a === 'quorum'),
  );
  for (const decisions of [
    ...quorumFirst.map((decision) => [decision]),
    ...pairs,
    wrongDecisions,
  ]) {
    const step = firstDivergence(choice, decisions, fault);
    if (step !== null) return { decisions, step };
  }
  throw new Error(`no design choice explains the failure of ${JSON.stringify(choice)}`);
}

/**
 * Replays the schedule with Paxos's answers to `decisions`. Returns the index of the first step
 * that differs, or null if the failure still occurs.
 */
function firstDivergence(
  choice: Design,
  decisions: readonly DesignDecision[],
  fault: Counterexample,
): number | null {
  const paxosAnswers = Object.fromEntries(
    decisions.map((decision) => [decision, PAXOS_DESIGN[decision]]),
  );
  const world = new ClusterModel(
    buildProtocol({ ...choice, ...paxosAnswers }),
    fault.world.proposers,
  );
  let state = world.initialState;
  for (const [index, { step, state: originalState }] of fault.schedule.entries()) {
    const hasQuorum = !('asked' in step) || step.asked.length >= world.acceptQuorum;
    const next = hasQuorum ? world.applyStep(state, step) : null;
    const value = originalState.rounds[step.round]?.value;
    if (next === null || next.rounds[step.round]?.value !== value) return index;
    state = next;
  }
  const stillFails =
    fault.down === null
      ? world.chosenValues(state).length > 1
      : world.findBlockingCrash(state) !== null;
  return stillFails ? null : fault.schedule.length;
}

/** Why each wrong answer fails. The answers of Paxos have no entry. */
const EXPLANATIONS: Readonly<Record<DesignDecision, Readonly<Record<string, string>>>> = {
  prepare: {
    yes: 'This yes costs nothing: the server goes on to accept what older proposals ask for.',
    first: 'If the first proposer goes down, nobody else may ever propose.',
  },
  accept: {
    always: 'The server said yes to a higher id, and accepts an older proposal all the same.',
    first: 'Each server sticks to its first value, and the votes can be split for ever.',
    unless:
      'A server that was never asked has promised nothing. It accepts under a high id, and then ' +
      'an older proposal overwrites that.',
  },
  quorum: {
    one: 'With one yes, a value is chosen before any other server has heard of it.',
    all: 'As soon as one server is down, the others wait for it for ever.',
  },
  propose: {
    own: 'The proposer has heard of another value, which may be chosen already, and ignores it.',
    accepted: 'The servers name two values, and the proposer continues with the older one.',
  },
};

/** Explains why the chosen answer to this question fails. Returns '' for Paxos's answer. */
export function explainWrongAnswer(choice: Design, decision: DesignDecision): string {
  return EXPLANATIONS[decision][answerOf(choice, decision).key] ?? '';
}
