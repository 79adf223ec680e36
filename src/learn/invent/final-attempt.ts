/**
 * Explains a liveness failure. One server is down, and a surviving server attempts one last round.
 * This module simulates that round, and reports which servers promise and accept.
 */
import type { ProposalId, Uid } from '../../composable-paxos.ts';
import type { AcceptorMemory } from './checker.ts';
import type { Counterexample } from './trials.ts';

export interface FinalAttempt {
  /** The server that has crashed. */
  readonly down: Uid;
  /** The surviving servers. */
  readonly up: readonly Uid[];
  /** The proposal id of the attempt, which is higher than all earlier ones. */
  readonly id: ProposalId;
  readonly promisedBy: readonly Uid[];
  /** The proposed value, or null if too few servers have promised. */
  readonly value: string | null;
  readonly acceptedBy: readonly Uid[];
}

/**
 * Simulates one more round, without `down`, after the steps of a counterexample that the model
 * checker has found.
 */
export function simulateFinalAttempt({ world, schedule }: Counterexample, down: Uid): FinalAttempt {
  const up = world.servers.filter((uid) => uid !== down);
  const state = schedule.at(-1)?.state ?? world.initialState;
  const extendedModel = world.withExtraRound(up[0] as Uid);
  const round = state.rounds.length;
  const id = extendedModel.idOfRound(round);
  const promisedBy = up.filter((uid) => {
    return world.protocol.prepare(state.memories[uid] as AcceptorMemory, id.number) !== null;
  });
  const phase1Result = { down, up, id, promisedBy, value: null, acceptedBy: [] };
  if (promisedBy.length < world.prepareQuorum) return phase1Result;
  const beforePrepare = { ...state, rounds: [...state.rounds, null] };
  const promiseQuorum = promisedBy.slice(0, world.prepareQuorum);
  const afterPrepare = extendedModel.applyStep(beforePrepare, { round, asked: promiseQuorum });
  if (afterPrepare === null) return phase1Result;
  const acceptedBy = up.filter(
    (acceptor) => extendedModel.applyStep(afterPrepare, { round, acceptor }) !== null,
  );
  return { ...phase1Result, value: afterPrepare.rounds[round]?.value ?? null, acceptedBy };
}
