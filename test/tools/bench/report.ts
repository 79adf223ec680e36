/** The results of the benchmark: statistics of the measurements, and their table. */
import type { Measurement } from './client.ts';

/** What is measured, in the order of the table. `floor` is the baseline without a protocol. */
export const SUBJECTS = ['floor', 'master', 'plain', 'echo', 'read'] as const;
export type Subject = (typeof SUBJECTS)[number];

/** The numbers of clients that send requests at the same time. */
export const CONCURRENCY_LEVELS: readonly number[] = [1, 16, 64];

/** The results of one subject in one round. `perSecond` is keyed by the number of clients. */
export interface Figures {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly perSecond: Readonly<Record<string, number>>;
}

export type Round = Readonly<Record<Subject, Figures>>;

/** The ratio of two subjects' p50 latencies, and a target that only the JSON report shows. */
interface Ratio {
  readonly name: string;
  /** The numerator. */
  readonly of: Subject;
  /** The denominator. */
  readonly to: Subject;
  readonly atMost: number | null;
}

/** The result of dividing one subject's figure by another's in each round. */
export interface RatioOfRounds {
  /** The median of the rounds' ratios. */
  readonly ratio: number;
  /** The 95 % confidence interval of that median; null with fewer than six rounds. */
  readonly spread: readonly [low: number, high: number] | null;
}

export interface MeasuredRatio extends Ratio, RatioOfRounds {
  /** Whether the target is met; null if there is no target. */
  readonly isReached: boolean | null;
}

/** Where the state was kept, and the results: for each subject the medians of all rounds. */
export interface Report {
  readonly place: string;
  readonly directory: string;
  /** Whether a reading client and its server were pinned to separate cores. */
  readonly isPinned: boolean;
  readonly subjects: Round;
  readonly ratios: readonly MeasuredRatio[];
  readonly rounds: readonly Round[];
}

/** Where the servers keep their state. */
export type StorageMedium = 'disk' | 'memory';

const RATIOS: Readonly<Record<StorageMedium, readonly Ratio[]>> = {
  disk: [
    { name: 'update with a master / floor', of: 'master', to: 'floor', atMost: 1.3 },
    { name: 'update without one / floor', of: 'plain', to: 'floor', atMost: 3 },
    { name: 'lease read / echo', of: 'read', to: 'echo', atMost: 1.3 },
  ],
  memory: [
    { name: 'update with a master / floor', of: 'master', to: 'floor', atMost: 1.6 },
    { name: 'update without one / floor', of: 'plain', to: 'floor', atMost: null },
    { name: 'lease read / echo', of: 'read', to: 'echo', atMost: 1.3 },
  ],
};

/** Measurements, each with its number of concurrent clients. */
export type MeasurementsByConcurrency = readonly (readonly [number, Measurement])[];

/** Computes the latency of a single client, and the throughput at each concurrency level. */
export function computeFigures(measurements: MeasurementsByConcurrency): Figures {
  const singleClient = measurements.find(([size]) => size === 1);
  const sorted = (singleClient?.[1].eachMs ?? []).toSorted((a, b) => a - b);
  const throughputs = measurements.map(([concurrency, { eachMs, allMs }]) => {
    return [`${concurrency}`, (1_000 * eachMs.length) / allMs] as const;
  });
  return {
    p50Ms: quantile(sorted, 0.5),
    p99Ms: quantile(sorted, 0.99),
    perSecond: Object.fromEntries(throughputs),
  };
}

export function buildReport(
  place: StorageMedium,
  directory: string,
  isPinned: boolean,
  rounds: readonly Round[],
): Report {
  const subjects = Object.fromEntries(
    SUBJECTS.map((subject) => [subject, medianFigures(rounds.map((round) => round[subject]))]),
  ) as unknown as Round;
  const ratios = RATIOS[place].map((ratio) => {
    // Within a round both were measured one right after the other, under the same load.
    const roundRatios = rounds.map((round) => round[ratio.of].p50Ms / round[ratio.to].p50Ms);
    const measured = summarizeRatios(roundRatios);
    const isReached = ratio.atMost === null ? null : measured.ratio <= ratio.atMost;
    return { ...ratio, ...measured, isReached };
  });
  return { place, directory, isPinned, subjects, ratios, rounds };
}

const SUBJECT_LABELS: Readonly<Record<Subject, string>> = {
  floor: 'floor: the same datagrams and saves, no protocol',
  master: 'update with a master',
  plain: 'update without one',
  echo: 'a bare UDP echo',
  read: 'lease read',
};

/** Formats a report as the lines of a table, about 80 columns wide. */
export function formatReportTable({
  place,
  directory,
  isPinned,
  subjects,
  ratios,
}: Report): string[] {
  const headings = ['p50 ms', 'p99 ms', ...CONCURRENCY_LEVELS.map(String)];
  const rows = SUBJECTS.map((subject) => {
    const { p50Ms, p99Ms, perSecond } = subjects[subject];
    const throughputs = CONCURRENCY_LEVELS.map(
      (concurrency) => perSecond[concurrency]?.toFixed(0) ?? '',
    );
    return formatRow(SUBJECT_LABELS[subject], [p50Ms.toFixed(3), p99Ms.toFixed(3), ...throughputs]);
  });
  return [
    `State on ${place === 'disk' ? 'the disk' : 'a memory file system'} (${directory})`,
    formatRow('one client waiting; how many a second, clients:', headings),
    ...rows,
    'ratios of p50, with their 95 % confidence intervals:',
    ...ratios.map((ratio) => `${ratio.name.padEnd(32)}${formatRatio(ratio)}`),
    ...(isPinned ? [] : ['without taskset: chance placed the processes on the cores']),
  ];
}

function formatRow(name: string, columns: readonly string[]): string {
  return (
    name.padEnd(50) +
    columns
      .map((column) => column.padStart(7))
      .join(' ')
      .trimEnd()
  );
}

function medianFigures(figures: readonly Figures[]): Figures {
  const levels = Object.keys(figures[0]?.perSecond ?? {});
  const throughputs = levels.map((concurrency) => {
    return [
      concurrency,
      median(figures.map(({ perSecond }) => perSecond[concurrency] ?? 0)),
    ] as const;
  });
  return {
    p50Ms: median(figures.map(({ p50Ms }) => p50Ms)),
    p99Ms: median(figures.map(({ p99Ms }) => p99Ms)),
    perSecond: Object.fromEntries(throughputs),
  };
}

/**
 * Summarises the ratios of all rounds. Each round lies below the true median with a chance of one
 * half, whatever the noise looks like. So the number that do is binomial, and stays within 1.96
 * standard deviations (√n / 2) of the middle in 95 % of runs.
 */
export function summarizeRatios(ratios: readonly number[]): RatioOfRounds {
  const sorted = ratios.toSorted((a, b) => a - b);
  const rank = Math.floor((sorted.length + 1 - 1.96 * Math.sqrt(sorted.length)) / 2);
  const [low, high] = [sorted[rank - 1], sorted[sorted.length - rank]];
  const spread = low === undefined || high === undefined ? null : ([low, high] as const);
  return { ratio: median(sorted), spread };
}

/** Formats a ratio like `0.83 (0.78 to 0.90)`. */
export function formatRatio({ ratio, spread }: RatioOfRounds): string {
  const range = spread?.map((bound) => bound.toFixed(2)).join(' to ') ?? 'too few rounds';
  return `${ratio.toFixed(2)} (${range})`;
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return ((sorted[(sorted.length - 1) >> 1] ?? 0) + (sorted[sorted.length >> 1] ?? 0)) / 2;
}

/** Returns a quantile by the nearest-rank method. `fraction` is from 0 to 1. */
export function quantile(sorted: readonly number[], fraction: number): number {
  return sorted[Math.max(0, Math.ceil(fraction * sorted.length) - 1)] ?? 0;
}
