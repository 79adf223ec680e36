/**
 * Explains a liveness failure: with one server down, works out the final round that a surviving
 * server attempts, and which servers refuse it.
 */
import type { ProposalId, Uid } from '../../composable-paxos.ts';
import type { Memory } from './checker.ts';
import type { Fault } from './trials.ts';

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

export function simulateFinalAttempt({ world, schedule }: Fault, down: Uid): FinalAttempt {
  const up = world.servers.filter((uid) => uid !== down);
  const state = schedule.at(-1)?.state ?? world.start;
  const extendedWorld = world.withRound(up[0] as Uid);
  const round = state.rounds.length;
  const id = extendedWorld.idOf(round);
  const promisedBy = up.filter((uid) => {
    return world.protocol.prepare(state.memories[uid] as Memory, id.number) !== null;
  });
  const withoutProposal = { down, up, id, promisedBy, value: null, acceptedBy: [] };
  if (promisedBy.length < world.prepareQuorum) return withoutProposal;
  const beforePrepare = { ...state, rounds: [...state.rounds, null] };
  const asked = promisedBy.slice(0, world.prepareQuorum);
  const afterPrepare = extendedWorld.after(beforePrepare, { round, asked });
  if (afterPrepare === null) return withoutProposal;
  const acceptedBy = up.filter(
    (acceptor) => extendedWorld.after(afterPrepare, { round, acceptor }) !== null,
  );
  return { ...withoutProposal, value: afterPrepare.rounds[round]?.value ?? null, acceptedBy };
}
