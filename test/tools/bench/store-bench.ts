/**
 * `npm run bench -- --store`: compares a store that has a master with the baseline
 * (`append-floor.ts`) and, optionally, with etcd. All clusters run throughout, and are measured in
 * turn at each concurrency level, so that background load slows them alike.
 */
import { resolve } from 'node:path';
import { Failure } from '../../../src/io/cli/failure.ts';
import { cpuMicrosOf } from './cpu-time.ts';
import { measureFailovers } from './failover.ts';
import { measureLongValues } from './long-values.ts';
import { measureNodes } from './nodes.ts';
import { type BenchProcesses, withProcesses } from './processes.ts';
import { progress } from './progress.ts';
import type { StorageMedium } from './report.ts';
import {
  buildStoreReport,
  type Failover,
  type LevelMeasurement,
  type MemorySamples,
  NODE_CALLERS,
  NODE_SUBJECTS,
  type NodeFigures,
  STORE_CONCURRENCY_LEVELS,
  type StoreReport,
  type StoreRound,
  type StoreSubject,
  summarizeNodes,
} from './store-report.ts';
import { startEtcd, startFloor, startLeaseReads, startStore, type Workload } from './subjects.ts';

/**
 * Each subject first makes this many unmeasured requests. Code that runs for the first time is
 * slow, and a store is faster than usual until it has compacted its log, after some 60,000 writes.
 */
const WARM_UP_REQUESTS = 100_000;
/** The number of leaders to kill, in a run that is not meant to be short. */
const MAX_KILLS = 9;
/** The number of requests in the first slice. */
const FIRST_SLICE_REQUESTS = 200;
/** At the end this many clients fill the store, in this many steps. */
const FILLING_CLIENTS = 256;
const FILLING_STEPS = 3;

export interface StoreSettings {
  readonly rounds: number;
  /** The number of requests in each slice; null: as many as fit into `seconds`. */
  readonly updates: number | null;
  readonly seconds: number;
  /** The etcd program to compare with; null: none. */
  readonly etcd: string | null;
  /** The number of updates before a server is killed and restarted. */
  readonly fill: number;
  /** The length of the log whose cost is measured. */
  readonly links: number;
}

/** Measures one subject for a short time, with this many concurrent clients. */
type MeasureSlice = (clients: number) => Promise<LevelMeasurement>;
type Slices = readonly (readonly [StoreSubject, MeasureSlice])[];

/** Runs the benchmark, and prints its progress. */
export async function benchStores(
  medium: StorageMedium,
  directory: string,
  settings: StoreSettings,
): Promise<StoreReport> {
  const { etcd } = settings;
  // Heartbeats are how etcd keeps its leader too.
  const strategy = etcd === null ? '--master' : '--heartbeats';
  const shortValues = await withProcesses(directory, async (processes) => {
    progress(`starting the clusters; the store runs with ${strategy}`);
    const workloads = new Map([
      ...(await startFloor(processes)),
      ...(await startLeaseReads(processes, [strategy])),
      ...(await startStore(processes, [strategy])), // the last store is filled and restarted
      ...(etcd === null ? [] : await startEtcd(processes, etcd)),
    ]);
    const slices = new Map(
      [...workloads].map(([subject, workload]) => [subject, slicesOf(workload, settings)]),
    );
    const rounds = await measureRounds([...slices], STORE_CONCURRENCY_LEVELS, settings);
    const storeSlices = [...slices].filter(([subject]) => subject === 'store');
    const nodes = await compareNodes(directory, storeSlices, settings);
    // Every figure is meant to be measured at a leader.
    for (const [subject, workload] of etcd === null ? [] : workloads) {
      if (await workload.hasSameLeader()) continue;
      throw new Failure(`"${subject}" changed its leader: repeat the run on an idle machine`);
    }
    progress(`making ${settings.fill} more updates, and restarting a server`);
    const memoryUsage = await fillStore(processes, workloads.get('store'), settings.fill);
    const restart = await processes.restartStore();
    return { ...buildStoreReport(medium, resolve(directory), rounds, restart, memoryUsage), nodes };
  });
  const longValues = await withProcesses(directory, (processes) => {
    return measureLongValues(processes, [strategy], settings);
  });
  const report = { ...shortValues, longValues };
  if (etcd === null) return report;
  const kills = Math.min(2 * settings.rounds - 1, MAX_KILLS);
  return { ...report, failovers: await compareFailovers(directory, etcd, kills) };
}

/** Warms up each subject, and then measures all of them in each round. */
async function measureRounds(
  slices: Slices,
  levels: readonly number[],
  settings: StoreSettings,
): Promise<StoreRound[]> {
  // A run with a fixed number of updates is meant to be short.
  for (const [subject, measure] of settings.updates === null ? slices : []) {
    progress(`warming up: ${subject}`);
    await warmUp(measure, levels);
  }
  const rounds: StoreRound[] = [];
  for (let round = 1; round <= settings.rounds; round += 1) {
    progress(`round ${round} of ${settings.rounds}`);
    rounds.push(await measureRound(round % 2 === 0 ? slices : slices.toReversed(), levels));
  }
  return rounds;
}

async function warmUp(measure: MeasureSlice, levels: readonly number[]): Promise<void> {
  for (let slice = 0, requests = 0; requests < WARM_UP_REQUESTS; slice += 1) {
    const { eachMs } = await measure(levels[slice % levels.length] ?? 1);
    requests += eachMs.length;
  }
}

async function measureRound(slices: Slices, levels: readonly number[]): Promise<StoreRound> {
  const round = new Map<StoreSubject, [number, LevelMeasurement][]>();
  for (const concurrency of levels) {
    for (const [subject, measure] of slices) {
      const measurement = await measure(concurrency);
      round.set(subject, [...(round.get(subject) ?? []), [concurrency, measurement]]);
    }
  }
  return round;
}

/** Starts three nodes, and measures them in turn with the store. */
function compareNodes(
  directory: string,
  store: Slices,
  settings: StoreSettings,
): Promise<NodeFigures[]> {
  return withProcesses(directory, async (processes) => {
    const nodes = await processes.startServers('node');
    const durationMs = settings.updates === null ? 1_000 * settings.seconds : 0;
    const slices: Slices = NODE_SUBJECTS.map((subject) => {
      return [subject, (callers) => measureNodes(nodes, subject, { callers, durationMs })];
    });
    const rounds = await measureRounds([...store, ...slices], [NODE_CALLERS], settings);
    return summarizeNodes(rounds);
  });
}

/** Sizes each slice from the previous one's throughput, so that it lasts about `seconds`. */
function slicesOf(workload: Workload, { updates, seconds }: StoreSettings): MeasureSlice {
  const counts = new Map<number, number>();
  const pids = [process.pid, ...workload.servers.map(({ pid }) => pid)];
  return async (clients) => {
    const count = Math.max(clients, updates ?? counts.get(clients) ?? FIRST_SLICE_REQUESTS);
    if (updates === null) await workload.measure(clients, clients); // opens the connections
    const microsBefore = pids.map(cpuMicrosOf);
    const { eachMs, allMs } = await workload.measure(clients, count);
    const [client = 0, leader = 0, ...followers] = pids.map(
      (pid, index) => (cpuMicrosOf(pid) - (microsBefore[index] ?? 0)) / eachMs.length,
    );
    const follower = followers.reduce((sum, micros) => sum + micros, 0) / followers.length;
    const perSecond = (1_000 * eachMs.length) / allMs;
    counts.set(clients, Math.round(seconds * perSecond));
    return { eachMs, perSecond, cpuMicros: { client, leader, follower } };
  };
}

/** Makes many small updates, and measures the memory of the master after each step. */
async function fillStore(
  processes: BenchProcesses,
  store: Workload | undefined,
  updates: number,
): Promise<MemorySamples> {
  const megabytes: number[] = [];
  for (let step = 0; step < FILLING_STEPS; step += 1) {
    await store?.measure(FILLING_CLIENTS, Math.ceil(updates / FILLING_STEPS));
    megabytes.push(processes.megabytesOfStore());
  }
  return { updates, megabytes };
}

/** Measures the failover of each kind of cluster, in a new cluster that runs alone. */
async function compareFailovers(
  directory: string,
  etcd: string,
  kills: number,
): Promise<Failover[]> {
  const failovers: Failover[] = [];
  for (const subject of ['--heartbeats', 'etcd'] as const) {
    progress(`killing the leader ${kills} times: ${subject}`);
    const eachMs = await withProcesses(directory, async (processes) => {
      const members =
        subject === 'etcd'
          ? await processes.startEtcd(etcd)
          : processes.membersOf(await processes.startCluster('store', [subject]));
      return measureFailovers(members, kills);
    });
    failovers.push({ subject, eachMs });
  }
  return failovers;
}
