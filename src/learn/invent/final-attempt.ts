/**
 * Explains a liveness failure: with one server down, works out the final round that a surviving
 * server attempts, and which servers refuse it.
 */
import type { ProposalId, Uid } from '../../composable-paxos.ts';
import type { Memory } from './checker.ts';
import type { Counterexample } from './trials.ts';

export interface FinalAttempt {
  readonly down: Uid;
  readonly up: readonly Uid[];
  /** The proposal id of the attempt, which is higher than all earlier ones. */
  readonly id: ProposalId;
  readonly promisedBy: readonly Uid[];
  /** The proposed value, or null if too few servers have promised. */
  readonly value: string | null;
  readonly acceptedBy: readonly Uid[];
}

export function simulateFinalAttempt({ world, schedule }: Counterexample, down: Uid): FinalAttempt {
  const up = world.servers.filter((uid) => uid !== down);
  const state = schedule.at(-1)?.state ?? world.initialState;
  const extendedWorld = world.withExtraRound(up[0] as Uid);
  const round = state.rounds.length;
  const id = extendedWorld.idOfRound(round);
  const promisedBy = up.filter((uid) => {
    return world.protocol.prepare(state.memories[uid] as Memory, id.number) !== null;
  });
  const withoutProposal = { down, up, id, promisedBy, value: null, acceptedBy: [] };
  if (promisedBy.length < world.prepareQuorum) return withoutProposal;
  const beforePrepare = { ...state, rounds: [...state.rounds, null] };
  const asked = promisedBy.slice(0, world.prepareQuorum);
  const afterPrepare = extendedWorld.applyStep(beforePrepare, { round, asked });
  if (afterPrepare === null) return withoutProposal;
  const acceptedBy = up.filter(
    (acceptor) => extendedWorld.applyStep(afterPrepare, { round, acceptor }) !== null,
  );
  return { ...withoutProposal, value: afterPrepare.rounds[round]?.value ?? null, acceptedBy };
}
