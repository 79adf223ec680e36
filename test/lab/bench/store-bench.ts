/**
 * `npm run bench -- --store`: compares a store that has a master with the baseline
 * (`append-floor.ts`) and, optionally, with etcd. All clusters run throughout, and are measured in
 * turn at each concurrency level, so that background load slows them alike.
 */
import { resolve } from 'node:path';
import type { Measurement } from './client.ts';
import { etcdGet, etcdPut } from './etcd.ts';
import { BenchProcesses } from './processes.ts';
import type { StorageMedium } from './report.ts';
import {
  buildStoreReport,
  type LevelMeasurement,
  type MemorySamples,
  STORE_CONCURRENCY_LEVELS,
  type StoreReport,
  type StoreRound,
  type StoreSubject,
} from './store-report.ts';

/** The number of keys. Each holds a value of the same length. */
const KEYS = 1_000;
const VALUE = 'x'.repeat(64);
/** The number of updates or reads in the first slice. */
const FIRST_SLICE_REQUESTS = 500;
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

/** Makes `count` requests from `clients` concurrent clients. */
type Measure = (clients: number, count: number) => Promise<Measurement>;
type Subjects = ReadonlyMap<StoreSubject, Measure>;
/** Like `Measure`, but chooses the number of requests itself. */
type MeasureSlice = (clients: number) => Promise<Measurement>;

export async function benchStores(
  medium: StorageMedium,
  directory: string,
  settings: StoreSettings,
): Promise<StoreReport> {
  const processes = new BenchProcesses(directory);
  try {
    const subjects = await startSubjects(processes, settings);
    // All keys must be there before they are read.
    for (const subject of ['store', 'etcd'] as const) await subjects.get(subject)?.(50, KEYS);
    const slices = new Map(
      [...subjects].map(([name, measure]) => [name, withAdaptiveCount(measure, settings)]),
    );
    // Code that runs for the first time is slow, so the first round does not count.
    const rounds: StoreRound[] = [];
    for (let round = 0; round <= settings.rounds; round += 1) {
      const order = round % 2 === 0 ? [...slices] : [...slices].reverse();
      rounds.push(await measureRound(order));
    }
    const memoryUsage = await fillStore(processes, subjects, settings.fill);
    const restart = await processes.restartStore();
    return buildStoreReport(medium, resolve(directory), rounds.slice(1), restart, memoryUsage);
  } finally {
    await processes.end();
  }
}

/** Sizes each slice from the previous one's throughput, so that it lasts about `seconds`. */
function withAdaptiveCount(measure: Measure, { updates, seconds }: StoreSettings): MeasureSlice {
  const counts = new Map<number, number>();
  return async (clients) => {
    const count = Math.max(clients, updates ?? counts.get(clients) ?? FIRST_SLICE_REQUESTS);
    const measurement = await measure(clients, count);
    const { eachMs, allMs } = measurement;
    counts.set(clients, Math.round((1_000 * seconds * eachMs.length) / allMs));
    return measurement;
  };
}

/** Makes many small updates, and measures the memory of the master after each step. */
async function fillStore(
  processes: BenchProcesses,
  subjects: Subjects,
  updates: number,
): Promise<MemorySamples> {
  const megabytes: number[] = [];
  for (let step = 0; step < FILLING_STEPS; step += 1) {
    await subjects.get('store')?.(FILLING_CLIENTS, Math.ceil(updates / FILLING_STEPS));
    megabytes.push(processes.megabytesOfStore());
  }
  return { updates, megabytes };
}

async function startSubjects(
  processes: BenchProcesses,
  settings: StoreSettings,
): Promise<Subjects> {
  const floor = await processes.startCluster('append');
  const store = await processes.startCluster('store');
  let requestCount = 0;
  const nextKey = () => {
    requestCount += 1;
    return `key-${requestCount % KEYS}`;
  };
  const subjects = new Map<StoreSubject, Measure>();
  for (const [subject, clients] of [
    ['floor', floor],
    ['store', store],
  ] as const) {
    subjects.set(subject, (concurrency, count) =>
      clients.measure(concurrency, count, (requestId) => {
        return { type: 'request', requestId, value: `set ${nextKey()} ${VALUE}` };
      }),
    );
  }
  subjects.set('read', (concurrency, count) =>
    store.measure(concurrency, count, (requestId) => {
      return { type: 'query', requestId, query: `get ${nextKey()}`, isLocal: false };
    }),
  );
  const http = processes.httpOf(store);
  subjects.set('store http', (concurrency, count) =>
    http.measure(concurrency, count, () => ({
      method: 'PUT',
      path: `/kv/${nextKey()}`,
      body: VALUE,
    })),
  );
  subjects.set('read http', (concurrency, count) =>
    http.measure(concurrency, count, () => ({ method: 'GET', path: `/kv/${nextKey()}` })),
  );
  if (settings.etcd === null) return subjects;
  const etcd = await processes.startEtcd(settings.etcd);
  subjects.set('etcd', (concurrency, count) =>
    etcd.measure(concurrency, count, () => etcdPut(nextKey(), VALUE)),
  );
  subjects.set('etcd read', (concurrency, count) =>
    etcd.measure(concurrency, count, () => etcdGet(nextKey())),
  );
  return subjects;
}

async function measureRound(slices: readonly [StoreSubject, MeasureSlice][]): Promise<StoreRound> {
  const round = new Map<StoreSubject, [number, LevelMeasurement][]>();
  for (const concurrency of STORE_CONCURRENCY_LEVELS) {
    for (const [subject, measure] of slices) {
      const { eachMs, allMs } = await measure(concurrency);
      const figures = { eachMs, perSecond: (1_000 * eachMs.length) / allMs };
      round.set(subject, [...(round.get(subject) ?? []), [concurrency, figures]]);
    }
  }
  return round;
}
