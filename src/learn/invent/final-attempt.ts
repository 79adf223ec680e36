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
 * Simulates one more round, without `crashedServer`, after the steps of a counterexample that the
 * model checker has found.
 */
export function simulateFinalAttempt(
  { world, schedule }: Counterexample,
  crashedServer: Uid,
): FinalAttempt {
  const survivors = world.servers.filter((uid) => uid !== crashedServer);
  const state = schedule.at(-1)?.state ?? world.initialState;
  const extendedModel = world.withExtraRound(survivors[0] as Uid);
  const round = state.rounds.length;
  const id = extendedModel.idOfRound(round);
  // `memories` holds each acceptor's state. `prepare` returns null if the acceptor refuses.
  const promisedBy = survivors.filter((uid) => {
    return world.protocol.prepare(state.memories[uid] as AcceptorMemory, id.number) !== null;
  });
  const phase1Result = {
    down: crashedServer,
    up: survivors,
    id,
    promisedBy,
    value: null,
    acceptedBy: [],
  };
  if (promisedBy.length < world.prepareQuorum) return phase1Result;
  // Add the extra round as null, which marks a round that has not begun.
  const beforePrepare = { ...state, rounds: [...state.rounds, null] };
  const promiseQuorum = promisedBy.slice(0, world.prepareQuorum);
  // Run phase 1. `asked` lists the servers whose promises the proposer receives.
  const afterPrepare = extendedModel.applyStep(beforePrepare, { round, asked: promiseQuorum });
  if (afterPrepare === null) return phase1Result;
  const acceptedBy = survivors.filter(
    // `applyStep` returns null if the server refuses.
    (acceptor) => extendedModel.applyStep(afterPrepare, { round, acceptor }) !== null,
  );
  return { ...phase1Result, value: afterPrepare.rounds[round]?.value ?? null, acceptedBy };
}
