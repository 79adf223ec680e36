/**
 * Compares strategies for retrying and for catching up, in the simulator: how long a scenario takes
 * with each, and how many messages it needs.
 */
import type { Uid } from '../../composable-paxos.ts';
import type { Resolution } from '../../contracts.ts';
import type { Constructor } from '../../replicated-value.ts';
import { HIGH_LATENCY_NETWORK, RELIABLE_NETWORK } from '../../simulator/world/network.ts';
import { Random } from '../../simulator/world/random.ts';
import { World } from '../../simulator/world/world.ts';
import { addRemainingLayers } from './replicas.ts';

const UIDS: readonly Uid[] = ['A', 'B', 'C'];
/** Enough time for the servers to start, and to elect a master. */
const WARM_UP_MS = 5_000;
/**
 * The maximum random delay after the warm-up. The delay keeps a scenario from always starting at
 * the same phase of the servers' periodic timers.
 */
const START_SPREAD_MS = 10_000;
const TIME_LIMIT_MS = 600_000;

/** A situation to measure, in a cluster of three idle servers. */
export interface Scenario {
  readonly name: string;
  /** Whether the cluster elects a master. */
  readonly hasLeases?: boolean;
  /** Creates the situation. The measurement begins when this returns. */
  setUp(world: World): void;
  /** Runs the part that is measured. */
  run(world: World): void;
}

/** The simulated duration of a scenario, and the datagrams that servers sent to each other. */
export interface Cost {
  readonly durationMs: number;
  readonly messages: number;
}

export const SCENARIOS: readonly Scenario[] = [
  {
    name: 'one value',
    setUp: (world) => world.submit('A', 'apple'),
    run: (world) => runUntilLearned(world, 1),
  },
  {
    name: 'one value, at a master',
    hasLeases: true,
    setUp: (world) => world.submit(masterOf(world), 'apple'),
    run: (world) => runUntilLearned(world, 1),
  },
  {
    name: 'three values at once',
    setUp: submitToAll,
    run: (world) => runUntilLearned(world, UIDS.length),
  },
  {
    name: 'three values, slow network',
    setUp(world) {
      submitToAll(world);
      world.network.conditions = HIGH_LATENCY_NETWORK;
    },
    run: (world) => runUntilLearned(world, UIDS.length),
  },
  {
    name: 'three values, 20 % loss',
    setUp(world) {
      submitToAll(world); // first, so that no value is lost on its way from the client
      world.network.conditions = { ...RELIABLE_NETWORK, drop: 0.2 };
    },
    run: (world) => runUntilLearned(world, UIDS.length),
  },
  {
    name: 'catch up after a restart',
    setUp(world) {
      world.machine('C').crash('now', /* isPowerCut */ false);
      chooseValue(world);
      world.machine('C').start();
    },
    run: (world) => runUntilLearned(world, 1),
  },
  {
    name: 'catch up after a partition',
    setUp(world) {
      world.network.setCuts([
        ['A', 'C'],
        ['B', 'C'],
      ]);
      chooseValue(world);
      world.network.setCuts([]); // heals the partition
    },
    run: (world) => runUntilLearned(world, 1),
  },
  {
    name: 'an idle minute',
    setUp: chooseValue,
    run: (world) => world.runUntil(world.nowMs + 60_000),
  },
];

/**
 * Returns the mean duration and the mean number of messages over the seeds 1 to `runs`.
 * `ReplicaWithStrategies` is `ReplicatedValue` with the strategies to measure. One of them must
 * implement `Resolution`.
 */
export function meanCost(
  scenario: Scenario,
  ReplicaWithStrategies: Constructor<Resolution>,
  runs: number,
): Cost {
  const costs = Array.from({ length: runs }, (_, index) =>
    measureCost(scenario, ReplicaWithStrategies, index + 1),
  );
  return {
    durationMs: mean(costs.map(({ durationMs }) => durationMs)),
    messages: mean(costs.map(({ messages }) => messages)),
  };
}

function measureCost(
  scenario: Scenario,
  ReplicaWithStrategies: Constructor<Resolution>,
  seed: number,
): Cost {
  const sends: { readonly atMs: number; readonly datagrams: number }[] = [];
  const world: World = new World({
    uids: UIDS,
    replicaClass: addRemainingLayers(ReplicaWithStrategies, scenario.hasLeases ?? false),
    checksLinks: true,
    seed,
    trace(event) {
      if (event.event === 'send') sends.push({ atMs: world.nowMs, datagrams: event.to.length });
    },
    wrong(invariant, why) {
      throw new Error(`invariant ${invariant} does not hold: ${why}`);
    },
  });
  for (const uid of UIDS) world.machine(uid).start();
  world.runUntil(WARM_UP_MS + new Random(seed, 'start').between(0, START_SPREAD_MS));
  scenario.setUp(world);
  const startMs = world.nowMs;
  scenario.run(world);
  const measuredSends = sends.filter(({ atMs }) => atMs >= startMs);
  const messages = measuredSends.reduce((sum, { datagrams }) => sum + datagrams, 0);
  return { durationMs: world.nowMs - startMs, messages };
}

function submitToAll(world: World): void {
  for (const uid of UIDS) world.submit(uid, `value of ${uid}`);
}

/** Gets a value chosen at A, and lets the last messages arrive. */
function chooseValue(world: World): void {
  world.submit('A', 'apple');
  world.runUntil(world.nowMs + 1_000);
}

function masterOf(world: World): Uid {
  const master = UIDS.find((uid) => world.machine(uid).replica?.isMaster);
  if (master === undefined) throw new Error(`no master was elected within ${WARM_UP_MS} ms`);
  return master;
}

/** Runs until every server has learned values from `proposerCount` servers. Throws on timeout. */
function runUntilLearned(world: World, proposerCount: number): void {
  const hasLearned = (uid: Uid) => {
    // `latestUpdateIds` has one entry for each server that has got a value into the chain.
    const latestIds = world.machine(uid).replica?.chain.latestUpdateIds ?? {};
    return Object.keys(latestIds).length === proposerCount;
  };
  const deadlineMs = world.nowMs + TIME_LIMIT_MS;
  while (!UIDS.every(hasLearned)) {
    if (!world.step(deadlineMs)) {
      const lagging = UIDS.filter((uid) => !hasLearned(uid)).join(', ');
      throw new Error(
        `the scenario timed out after ${TIME_LIMIT_MS} simulated ms: ` +
          `${lagging} did not learn all submitted values`,
      );
    }
  }
}

function mean(numbers: readonly number[]): number {
  return numbers.reduce((sum, number) => sum + number, 0) / numbers.length;
}
