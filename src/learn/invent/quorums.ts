/**
 * Checks quorum sizes by arithmetic, for clusters that are too large to search. A proposer hears of
 * a chosen value only if its phase 1 quorum shares a server with the phase 2 quorum that chose the
 * value. That is guaranteed exactly if the two sizes add up to more than the number of servers.
 */
import { ClusterModel, type Protocol, SERVERS, type State, type Step } from './checker.ts';
import { serverNames } from './scenarios.ts';
import { formatNameList } from './transcript.ts';
import type { Counterexample } from './trials.ts';

export interface QuorumSizes {
  readonly servers: number;
  readonly prepare: number;
  readonly accept: number;
}

export interface QuorumProblem {
  readonly description: string;
  readonly explanation: readonly string[];
  /** A schedule in which two values are chosen, if the direct attempt to build one succeeds. */
  readonly counterexample: Counterexample | null;
}

/** The smallest clusters come last, because a failure in a larger one teaches more. */
export const CLUSTER_SIZES: readonly number[] = [3, 4, 5, 6, 7, 8, 9, 2, 1];

export function quorumSizes(protocol: Protocol, servers: number): QuorumSizes {
  return { servers, prepare: protocol.quorum(servers, 1), accept: protocol.quorum(servers, 2) };
}

export function quorumsIntersect({ servers, prepare, accept }: QuorumSizes): boolean {
  return prepare + accept > servers;
}

/** Returns the first cluster size's problem with safety, else one with liveness, else null. */
export function findQuorumProblem(protocol: Protocol): QuorumProblem | null {
  for (const servers of CLUSTER_SIZES) {
    const sizes = quorumSizes(protocol, servers);
    if (!quorumsIntersect(sizes)) return describeDisjointQuorums(protocol, sizes);
  }
  for (const servers of CLUSTER_SIZES.filter((size) => size >= SERVERS.length)) {
    const { prepare, accept } = quorumSizes(protocol, servers);
    if (prepare < servers && accept < servers) continue;
    const phase = prepare === servers ? 1 : 2;
    return {
      description: `with ${servers} servers, one crash blocks the others`,
      explanation: [`The quorums intersect, but phase ${phase} needs all ${servers} servers.`],
      counterexample: null,
    };
  }
  return null;
}

function describeDisjointQuorums(protocol: Protocol, sizes: QuorumSizes): QuorumProblem {
  const { servers, prepare, accept } = sizes;
  const uids = serverNames(servers);
  const acceptors = formatNameList(uids.slice(0, accept));
  const promisers = formatNameList(uids.slice(-prepare));
  return {
    description: `with ${servers} servers, two quorums need not intersect`,
    explanation: [
      `Phase 1 needs ${prepare} of ${servers} servers, and phase 2 needs ${accept}.`,
      `A proposer that asks only ${promisers} does not hear of a value chosen by ${acceptors}.`,
    ],
    counterexample: chooseAtBothEnds(new ClusterModel(protocol, 'AB', { servers: uids })),
  };
}

/** Runs one round with the first servers and one with the last. Returns null if both agree. */
function chooseAtBothEnds(world: ClusterModel): Counterexample | null {
  const { servers, prepareQuorum, acceptQuorum: quorum } = world;
  const steps: Step[] = [
    { round: 0, asked: servers.slice(0, prepareQuorum) },
    ...servers.slice(0, quorum).map((acceptor) => ({ round: 0, acceptor })),
    { round: 1, asked: servers.slice(-prepareQuorum) },
    ...servers.slice(-quorum).map((acceptor) => ({ round: 1, acceptor })),
  ];
  const schedule: { step: Step; state: State }[] = [];
  let state = world.initialState;
  for (const step of steps) {
    const next = world.applyStep(state, step);
    if (next === null) return null;
    state = next;
    schedule.push({ step, state });
  }
  const chosen = world.chosenValues(state);
  return chosen.length > 1 ? { world, schedule, chosen, down: null } : null;
}
