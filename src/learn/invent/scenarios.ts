/**
 * Model-checks a consensus protocol that a user has written for `npm run invent`. Such a protocol
 * is arbitrary code: its acceptor may keep extra fields, and it may fail only with more servers or
 * with larger proposal ids.
 */
import type { Uid } from '../../composable-paxos.ts';
import {
  type AcceptorMemory,
  ClusterModel,
  isPrepareStep,
  type ModelOptions,
  type Protocol,
  type State,
  type Step,
  search,
} from './checker.ts';
import type { Counterexample, Trial } from './trials.ts';

/** One configuration of the model checker. */
export type Scenario = Trial & ModelOptions;

export interface ScenarioOutcome {
  readonly stateCount: number;
  /** False if the search gave up at its limit. */
  readonly isComplete: boolean;
  readonly counterexample: Counterexample | null;
}

/** Bounds each search, because a protocol's own fields can multiply the number of states. */
export const MAX_STATES = 100_000;

/** Returns the names of a cluster of up to nine servers. */
export function serverNames(count: number): Uid[] {
  return [...'ABCDEFGHI'].slice(0, count);
}

/** Catches a protocol that compares ids as strings: "10" sorts before "9". */
export const TWO_DIGIT_IDS: Scenario = {
  name: 'ids 9 to 11',
  proposers: 'ABA',
  isOneDown: true,
  firstId: 9,
};

/**
 * Scenarios with larger ids or more servers. Only a protocol that differs from Paxos needs them.
 */
export const LARGER_SCENARIOS: readonly Scenario[] = [
  { name: 'ids 99 to 101', proposers: 'ABA', isOneDown: true, firstId: 99 },
  { name: 'four servers', proposers: 'ABC', isOneDown: false, servers: serverNames(4) },
  { name: 'five servers', proposers: 'ABC', isOneDown: false, servers: serverNames(5) },
];

/**
 * A model in which the promises of a quorum arrive in every order. `ClusterModel` delivers them
 * only in the order of the servers' names. That is not enough for a search that treats the servers
 * as interchangeable (see `createStateKey`).
 */
class AnyOrderModel extends ClusterModel {
  override possibleSteps(state: State): Step[] {
    const reportOf = (uid: Uid) => JSON.stringify(state.memories[uid]?.accepted);
    return super.possibleSteps(state).flatMap((step): Step[] => {
      if (!isPrepareStep(step)) return [step];
      // `asked` is in the order in which the promises arrive. The user's function `propose` sees
      // only the promises that report a value, so only their order matters.
      const withoutValue = step.asked.filter((uid) => state.memories[uid]?.accepted === null);
      const withValue = step.asked.filter((uid) => !withoutValue.includes(uid));
      const orders = distinctOrders(withValue, reportOf);
      if (orders.length === 1) return [step];
      return orders.map((order) => ({ ...step, asked: [...order, ...withoutValue] }));
    });
  }
}

/** Returns every order of `servers`, treating servers with the same key as interchangeable. */
function distinctOrders(servers: readonly Uid[], keyOf: (uid: Uid) => string): Uid[][] {
  if (servers.length === 0) return [[]];
  const keys = servers.map(keyOf);
  return servers.flatMap((first, index) => {
    if (keys.indexOf(keyOf(first)) < index) return [];
    return distinctOrders(servers.toSpliced(index, 1), keyOf).map((rest) => [first, ...rest]);
  });
}

/** Searches one scenario for a shortest counterexample. */
export function runScenario(protocol: Protocol, scenario: Scenario): ScenarioOutcome {
  const isLargerCluster = scenario.servers !== undefined;
  const Model = isLargerCluster ? AnyOrderModel : ClusterModel;
  const model = new Model(protocol, scenario.proposers, scenario);
  const hasTwoChosen = (state: State) => model.chosenValues(state).length > 1;
  const isViolation = (state: State) =>
    hasTwoChosen(state) || (scenario.isOneDown && model.findBlockingCrash(state) !== null);
  const keyOf = createStateKey(model, isLargerCluster);
  const { states, schedule } = search(model, isViolation, {
    keyOf,
    maxStates: MAX_STATES,
  });
  const isComplete = states < MAX_STATES;
  if (schedule === null) return { stateCount: states, isComplete, counterexample: null };

  const state = schedule.at(-1)?.state ?? model.initialState;
  const chosen = [...new Set(schedule.flatMap((entry) => model.chosenValues(entry.state)))];
  const down = hasTwoChosen(state) ? null : model.findBlockingCrash(state);
  return {
    stateCount: states,
    isComplete,
    counterexample: { world: model, schedule, chosen, down },
  };
}

/**
 * Returns a function that serialises states. With `usesSymmetry`, states that differ only in the
 * names of the servers get the same key, which makes five servers small enough to search.
 */
function createStateKey(model: ClusterModel, usesSymmetry: boolean): (state: State) => string {
  // Numbers each distinct acceptor state, to keep the keys short.
  const acceptorStateNumbers = new Map<string, number>();
  return ({ memories, rounds }) => {
    const servers = model.servers.map((uid) => {
      const key = memoryKey(memories[uid] as AcceptorMemory);
      if (!acceptorStateNumbers.has(key)) acceptorStateNumbers.set(key, acceptorStateNumbers.size);
      const votes = rounds.map((round) => (round?.acceptedBy.includes(uid) ? 'y' : 'n'));
      return `${acceptorStateNumbers.get(key)}${votes.join('')}`;
    });
    if (usesSymmetry) servers.sort();
    return `${servers.join('')} ${rounds.map((round) => round?.value).join()}`;
  };
}

const memoryKeys = new WeakMap<AcceptorMemory, string>();

/**
 * Serialises an acceptor's state with all its fields. The result is cached, so do not mutate
 * `memory` afterwards.
 */
export function memoryKey(memory: AcceptorMemory): string {
  let key = memoryKeys.get(memory);
  if (key === undefined) {
    // `promised` is added separately, because JSON turns both `Infinity` and `NaN` into null.
    key = `${memory.promised} ${JSON.stringify(memory)}`;
    memoryKeys.set(memory, key);
  }
  return key;
}
