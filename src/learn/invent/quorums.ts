/**
 * Checks quorum sizes by arithmetic, for clusters that are too large to search. A proposer hears of
 * a chosen value only if its phase 1 quorum shares a server with the phase 2 quorum that chose the
 * value. That is guaranteed if and only if the two sizes add up to more than the number of servers.
 */
import {
  ACCEPT_PHASE,
  ClusterModel,
  PREPARE_PHASE,
  type Protocol,
  type State,
  type Step,
} from './checker.ts';
import { serverNames } from './scenarios.ts';
import { formatNameList } from './transcript.ts';
import type { Counterexample } from './trials.ts';

/** The number of servers in a cluster, and how many of them each phase needs. */
export interface QuorumSizes {
  readonly servers: number;
  readonly prepare: number;
  readonly accept: number;
}

export interface QuorumProblem {
  readonly description: string;
  readonly explanation: readonly string[];
  /** A schedule that chooses two values; null if none was found. */
  readonly counterexample: Counterexample | null;
}

/**
 * The cluster sizes to check, in order. The smallest come last, because a failure in a larger one
 * teaches more.
 */
export const CLUSTER_SIZES: readonly number[] = [3, 4, 5, 6, 7, 8, 9, 2, 1];
/** Smaller clusters are not expected to tolerate a crash. */
const MIN_FAULT_TOLERANT_SIZE = 3;
/** The proposers of two rounds: first A, then B. */
const TWO_PROPOSERS = 'AB';

export function quorumSizes(protocol: Protocol, servers: number): QuorumSizes {
  return {
    servers,
    prepare: protocol.quorum(servers, PREPARE_PHASE),
    accept: protocol.quorum(servers, ACCEPT_PHASE),
  };
}

export function quorumsIntersect({ servers, prepare, accept }: QuorumSizes): boolean {
  return prepare + accept > servers;
}

/**
 * Returns the first safety problem in any cluster size. If there is none, returns the first
 * liveness problem, or null.
 */
export function findQuorumProblem(protocol: Protocol): QuorumProblem | null {
  for (const servers of CLUSTER_SIZES) {
    const sizes = quorumSizes(protocol, servers);
    if (!quorumsIntersect(sizes)) return describeDisjointQuorums(protocol, sizes);
  }
  for (const servers of CLUSTER_SIZES.filter((size) => size >= MIN_FAULT_TOLERANT_SIZE)) {
    const { prepare, accept } = quorumSizes(protocol, servers);
    if (prepare < servers && accept < servers) continue;
    const phase = prepare === servers ? PREPARE_PHASE : ACCEPT_PHASE;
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
    counterexample: chooseWithDisjointQuorums(
      new ClusterModel(protocol, TWO_PROPOSERS, { servers: uids }),
    ),
  };
}

/**
 * Runs one round with the first servers of the cluster, and one with the last servers. Returns null
 * unless the rounds choose different values.
 */
function chooseWithDisjointQuorums(model: ClusterModel): Counterexample | null {
  const { servers, prepareQuorum, acceptQuorum } = model;
  const steps: Step[] = [
    { round: 0, asked: servers.slice(0, prepareQuorum) },
    ...servers.slice(0, acceptQuorum).map((acceptor) => ({ round: 0, acceptor })),
    { round: 1, asked: servers.slice(-prepareQuorum) },
    ...servers.slice(-acceptQuorum).map((acceptor) => ({ round: 1, acceptor })),
  ];
  const schedule: { step: Step; state: State }[] = [];
  let state = model.initialState;
  for (const step of steps) {
    const next = model.applyStep(state, step);
    if (next === null) return null;
    state = next;
    schedule.push({ step, state });
  }
  const chosen = model.chosenValues(state);
  return chosen.length > 1 ? { world: model, schedule, chosen, down: null } : null;
}
