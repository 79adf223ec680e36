/** The results of the store benchmark: statistics of the measurements, and their table. */
import { median, quantile, type StorageMedium } from './report.ts';

/** The subjects, in the order of the table. */
export const STORE_SUBJECTS = [
  'floor',
  'store',
  'store http',
  'etcd',
  'read',
  'read http',
  'etcd read',
] as const;
export type StoreSubject = (typeof STORE_SUBJECTS)[number];

/** The numbers of clients that send requests at the same time. */
export const STORE_CONCURRENCY_LEVELS: readonly number[] = [1, 16, 64, 256];

/** The measurements at one concurrency level. */
export interface LevelMeasurement {
  /** The latency of each request. */
  readonly eachMs: readonly number[];
  readonly perSecond: number;
}

export type StoreRound = ReadonlyMap<
  StoreSubject,
  readonly (readonly [number, LevelMeasurement])[]
>;

/** A server that was killed, and how soon after its restart it answered. */
export interface Restart {
  readonly instanceNumber: number;
  readonly tookMs: number;
}

/** Samples of the master's memory use, taken during `updates` small updates. */
export interface MemorySamples {
  readonly updates: number;
  readonly megabytes: readonly number[];
}

/** Medians of all rounds. */
export interface StoreFigures {
  /** The number of concurrent clients. */
  readonly crowd: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly perSecond: number;
}

interface StoreRatio {
  readonly name: string;
  readonly ratio: number;
  /** The target, such as "at most 1.3". Only the JSON report shows it. */
  readonly wanted: string;
  readonly isReached: boolean;
}

export interface StoreReport {
  readonly place: StorageMedium;
  readonly directory: string;
  readonly subjects: Partial<Record<StoreSubject, readonly StoreFigures[]>>;
  readonly ratios: readonly StoreRatio[];
  readonly restart: Restart;
  readonly filled: MemorySamples;
}

export function buildStoreReport(
  place: StorageMedium,
  directory: string,
  rounds: readonly StoreRound[],
  restart: Restart,
  filled: MemorySamples,
): StoreReport {
  const measuredSubjects = STORE_SUBJECTS.filter((subject) => rounds[0]?.has(subject));
  const subjects = Object.fromEntries(
    measuredSubjects.map((subject) => [
      subject,
      STORE_CONCURRENCY_LEVELS.map((concurrency) =>
        summarize(
          rounds.map((round) => findMeasurement(round, subject, concurrency)),
          concurrency,
        ),
      ),
    ]),
  );
  return { place, directory, subjects, ratios: computeRatios(rounds), restart, filled };
}

function findMeasurement(
  round: StoreRound,
  subject: StoreSubject,
  concurrency: number,
): LevelMeasurement {
  const [, measurement] = round.get(subject)?.find(([size]) => size === concurrency) ?? [];
  return measurement ?? { eachMs: [], perSecond: 0 };
}

function summarize(measurements: readonly LevelMeasurement[], concurrency: number): StoreFigures {
  const quantiles = (fraction: number) =>
    measurements.map((measurement) => latencyQuantile(measurement, fraction));
  return {
    crowd: concurrency,
    p50Ms: median(quantiles(0.5)),
    p99Ms: median(quantiles(0.99)),
    perSecond: median(measurements.map(({ perSecond }) => perSecond)),
  };
}

function latencyQuantile({ eachMs }: LevelMeasurement, fraction: number): number {
  return quantile(
    eachMs.toSorted((a, b) => a - b),
    fraction,
  );
}

/**
 * Computes each ratio per round, where both subjects ran under similar load, and takes the median.
 */
function computeRatios(rounds: readonly StoreRound[]): StoreRatio[] {
  const latencyRatio = (subject: StoreSubject, baseline: StoreSubject) =>
    median(
      rounds.map(
        (round) =>
          latencyQuantile(findMeasurement(round, subject, 1), 0.5) /
          latencyQuantile(findMeasurement(round, baseline, 1), 0.5),
      ),
    );
  const throughputVsEtcd = (subject: StoreSubject, concurrency: number) =>
    median(
      rounds.map(
        (round) =>
          findMeasurement(round, subject, concurrency).perSecond /
          findMeasurement(round, 'etcd', concurrency).perSecond,
      ),
    );
  const atMost = (name: string, ratio: number, max: number) => {
    return { name, ratio, wanted: `at most ${max}`, isReached: ratio <= max };
  };
  const atLeast = (name: string, ratio: number, min: number) => {
    return { name, ratio, wanted: `at least ${min}`, isReached: ratio >= min };
  };
  const floor = atMost('time of an update / floor', latencyRatio('store', 'floor'), 1.3);
  if (!rounds[0]?.has('etcd')) return [floor];
  return [
    floor,
    atMost('time of an update / etcd', latencyRatio('store', 'etcd'), 0.7),
    atLeast('updates of 64 clients / etcd', throughputVsEtcd('store', 64), 2.5),
    atLeast('updates of 256 clients / etcd', throughputVsEtcd('store', 256), 3),
    atMost('time of an update, HTTP / etcd', latencyRatio('store http', 'etcd'), 0.85),
    atLeast('updates of 64, HTTP / etcd', throughputVsEtcd('store http', 64), 1.4),
    atLeast('updates of 256, HTTP / etcd', throughputVsEtcd('store http', 256), 1.3),
  ];
}

const SUBJECT_LABELS: Readonly<Record<StoreSubject, string>> = {
  floor: 'floor: append and fdatasync',
  store: 'update of a store',
  'store http': 'update of a store, HTTP',
  etcd: 'update of etcd, HTTP',
  read: 'read at the master',
  'read http': 'read at the master, HTTP',
  'etcd read': 'read of etcd, HTTP',
};

/** Formats a report as the lines of a table, at most 100 columns wide. */
export function formatStoreTable({
  place,
  directory,
  subjects,
  ratios,
  restart,
  filled,
}: StoreReport): string[] {
  const formatCells = (figures: readonly StoreFigures[]) =>
    figures.map(({ p50Ms, p99Ms, perSecond }) => {
      const times = `${p50Ms.toFixed(1)}/${p99Ms.toFixed(1)}`;
      return `${times.padStart(11)} ${perSecond.toFixed(0).padStart(5)}`;
    });
  const formatRow = (name: string, columns: readonly string[]) =>
    name.padEnd(28) + columns.join(' ');
  const headings = STORE_CONCURRENCY_LEVELS.map((concurrency) =>
    `${concurrency} waiting`.padStart(17),
  );
  return [
    `State on ${place === 'disk' ? 'the disk' : 'a memory file system'} (${directory})`,
    formatRow('p50/p99 in ms, and a second:', headings),
    ...STORE_SUBJECTS.flatMap((subject) => {
      const figures = subjects[subject];
      return figures === undefined
        ? []
        : [formatRow(SUBJECT_LABELS[subject], formatCells(figures))];
    }),
    ...ratios.map(({ name, ratio }) => `${name.padEnd(32)}${ratio.toFixed(2)}`),
    formatMemoryUsage(filled),
    formatRestart(restart),
  ];
}

function formatMemoryUsage({ updates, megabytes }: MemorySamples): string {
  const sizes = megabytes.map((size) => size.toFixed(0)).join(', ');
  return `memory of the master while it made ${updates} more updates: ${sizes} MB`;
}

function formatRestart({ instanceNumber, tookMs }: Restart): string {
  const serverText = `a store killed at instance ${instanceNumber}`;
  return `${serverText} has answered ${tookMs.toFixed(0)} ms after its start`;
}
