/** The results of the store benchmark: statistics of the measurements, and their tables. */
import {
  formatRatio,
  median,
  quantile,
  type RatioOfRounds,
  type StorageMedium,
  summarizeRatios,
} from './report.ts';

/** The subjects, in the order of the table. */
export const STORE_SUBJECTS = [
  'floor',
  'store',
  'store http',
  'etcd',
  'read',
  'read http',
  'lease read http',
  'etcd read',
] as const;
/** The subjects that call `startNode`. They are compared with `store`, in rounds of their own. */
export const NODE_SUBJECTS = ['node master', 'node follower', 'node spread'] as const;
export type NodeSubject = (typeof NODE_SUBJECTS)[number];
export type StoreSubject = (typeof STORE_SUBJECTS)[number] | NodeSubject;

/** The numbers of clients that send requests at the same time. */
export const STORE_CONCURRENCY_LEVELS: readonly number[] = [1, 16, 64, 256];
/** The same, for the rounds of `NODE_SUBJECTS`. */
export const NODE_CALLERS = 100;

/** The length of the documents in `long-values.ts`. */
export const LONG_VALUE_BYTES = 15_000;

/** The processor time that one request costs each process, in µs; NaN if it is unknown. */
interface CpuMicros {
  readonly client: number;
  readonly leader: number;
  /** The mean of the two followers. */
  readonly follower: number;
}

/** The measurements at one concurrency level. */
export interface LevelMeasurement {
  /** The latency of each request. */
  readonly eachMs: readonly number[];
  readonly perSecond: number;
  readonly cpuMicros?: CpuMicros;
  /** The fraction of the requests that each node with callers made, the master's first. */
  readonly shares?: readonly number[];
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

/** The time from each kill of a leader to a confirmed write. */
export interface Failover {
  /** etcd, or the flag of the store's master strategy. */
  readonly subject: 'etcd' | '--heartbeats';
  readonly eachMs: readonly number[];
}

/** Medians of all rounds. */
export interface StoreFigures {
  /** The number of concurrent clients. */
  readonly crowd: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly perSecond: number;
  readonly cpuMicros?: CpuMicros;
}

/** Medians of the rounds of `NODE_SUBJECTS`. The ratio is that of throughput to the UDP store's. */
export interface NodeFigures extends StoreFigures, RatioOfRounds {
  readonly subject: StoreSubject;
  readonly shares: readonly number[];
}

interface StoreRatio extends RatioOfRounds {
  readonly name: string;
  /** The target, such as "at most 1.3". Only the JSON report shows it. */
  readonly wanted: string;
  readonly isReached: boolean;
}

/** The throughput of reads over HTTP, as a ratio to etcd's, with `crowd` concurrent clients. */
interface ReadRatio {
  readonly crowd: number;
  readonly byQuorum: RatioOfRounds;
  readonly byLease: RatioOfRounds;
}

/** The medians of `long-values.ts`, and the largest resident memory of the master. */
export interface LongValues {
  readonly rows: readonly {
    readonly crowd: number;
    readonly perSecond: number;
    /** The throughput of etcd, and the store's as a ratio to it. */
    readonly etcd?: RatioOfRounds & { readonly perSecond: number };
  }[];
  readonly megabytes: number;
}

export interface StoreReport {
  readonly place: StorageMedium;
  readonly directory: string;
  readonly subjects: Partial<Record<StoreSubject, readonly StoreFigures[]>>;
  /** The ratios of writes. */
  readonly ratios: readonly StoreRatio[];
  /** Empty without etcd. */
  readonly readRatios: readonly ReadRatio[];
  readonly restart: Restart;
  readonly filled: MemorySamples;
  readonly nodes?: readonly NodeFigures[];
  readonly longValues?: LongValues;
  /** Measured only in a comparison with etcd. */
  readonly failovers?: readonly Failover[];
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
  const [ratios, readRatios] = [computeRatios(rounds), computeReadRatios(rounds)];
  return { place, directory, subjects, ratios, readRatios, restart, filled };
}

export function summarizeNodes(rounds: readonly StoreRound[]): NodeFigures[] {
  return (['store', ...NODE_SUBJECTS] as const).map((subject) => {
    const measurements = rounds.map((round) => findMeasurement(round, subject, NODE_CALLERS));
    return {
      subject,
      ...summarize(measurements, NODE_CALLERS),
      ...throughputRatio(rounds, subject, 'store', NODE_CALLERS),
      shares: (measurements[0]?.shares ?? []).map((_, node) =>
        median(measurements.map(({ shares }) => shares?.[node] ?? 0)),
      ),
    };
  });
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
  const medianMicros = (role: keyof CpuMicros) =>
    median(measurements.map(({ cpuMicros }) => cpuMicros?.[role] ?? Number.NaN));
  return {
    crowd: concurrency,
    p50Ms: median(quantiles(0.5)),
    p99Ms: median(quantiles(0.99)),
    perSecond: median(measurements.map(({ perSecond }) => perSecond)),
    cpuMicros: {
      client: medianMicros('client'),
      leader: medianMicros('leader'),
      follower: medianMicros('follower'),
    },
  };
}

function latencyQuantile({ eachMs }: LevelMeasurement, fraction: number): number {
  return quantile(
    eachMs.toSorted((a, b) => a - b),
    fraction,
  );
}

/** Computes each ratio per round, where both subjects ran under similar load. */
function computeRatios(rounds: readonly StoreRound[]): StoreRatio[] {
  const latencyRatio = (subject: StoreSubject, baseline: StoreSubject) =>
    summarizeRatios(
      rounds.map(
        (round) =>
          latencyQuantile(findMeasurement(round, subject, 1), 0.5) /
          latencyQuantile(findMeasurement(round, baseline, 1), 0.5),
      ),
    );
  const throughputVsEtcd = (subject: StoreSubject, concurrency: number) =>
    throughputRatio(rounds, subject, 'etcd', concurrency);
  const atMost = (name: string, measured: RatioOfRounds, max: number) => {
    return { name, ...measured, wanted: `at most ${max}`, isReached: measured.ratio <= max };
  };
  const atLeast = (name: string, measured: RatioOfRounds, min: number) => {
    return { name, ...measured, wanted: `at least ${min}`, isReached: measured.ratio >= min };
  };
  const floor = atMost('UDP / floor: p50, 1 client', latencyRatio('store', 'floor'), 1.3);
  if (!rounds[0]?.has('etcd')) return [floor];
  return [
    floor,
    atMost('UDP / etcd: p50, 1 client', latencyRatio('store', 'etcd'), 1),
    atLeast('UDP / etcd: throughput, 64 clients', throughputVsEtcd('store', 64), 1),
    atLeast('UDP / etcd: throughput, 256 clients', throughputVsEtcd('store', 256), 1),
    atMost('HTTP / etcd: p50, 1 client', latencyRatio('store http', 'etcd'), 1),
    atLeast('HTTP / etcd: throughput, 1 client', throughputVsEtcd('store http', 1), 0.8),
    atLeast('HTTP / etcd: throughput, 64 clients', throughputVsEtcd('store http', 64), 1),
    atLeast('HTTP / etcd: throughput, 256 clients', throughputVsEtcd('store http', 256), 1),
  ];
}

function computeReadRatios(rounds: readonly StoreRound[]): ReadRatio[] {
  if (!rounds[0]?.has('etcd read')) return [];
  return STORE_CONCURRENCY_LEVELS.map((crowd) => ({
    crowd,
    byQuorum: throughputRatio(rounds, 'read http', 'etcd read', crowd),
    byLease: throughputRatio(rounds, 'lease read http', 'etcd read', crowd),
  }));
}

function throughputRatio(
  rounds: readonly StoreRound[],
  subject: StoreSubject,
  baseline: StoreSubject,
  concurrency: number,
): RatioOfRounds {
  return summarizeRatios(
    rounds.map(
      (round) =>
        findMeasurement(round, subject, concurrency).perSecond /
        findMeasurement(round, baseline, concurrency).perSecond,
    ),
  );
}

const SUBJECT_LABELS: Readonly<Record<StoreSubject, string>> = {
  floor: 'Floor',
  store: 'Write, UDP',
  'store http': 'Write, HTTP',
  etcd: 'Write, etcd',
  read: 'Read, UDP',
  'read http': 'Read, HTTP',
  'lease read http': 'Lease read, HTTP',
  'etcd read': 'Read, etcd',
  'node master': '`propose` at the master',
  'node follower': '`propose` at a follower',
  'node spread': '`propose` at all three',
};
/** The concurrency level at which the processor time is shown. The JSON report has all levels. */
const CPU_LEVEL = 64;

/** Formats a report as lines of text. The rows of its tables are valid AsciiDoc. */
export function formatStoreTable(report: StoreReport): string[] {
  const {
    place,
    directory,
    subjects,
    ratios,
    readRatios,
    restart,
    filled,
    nodes = [],
    longValues,
    failovers = [],
  } = report;
  const rowsOf = (formatCells: (figures: readonly StoreFigures[]) => string[]) =>
    STORE_SUBJECTS.flatMap((subject) => {
      const figures = subjects[subject];
      return figures === undefined ? [] : [[SUBJECT_LABELS[subject], ...formatCells(figures)]];
    });
  return [
    `State on ${place === 'disk' ? 'the disk' : 'a memory file system'} (${directory})`,
    formatMemoryUsage(filled),
    formatRestart(restart),
    ...formatTable(
      'Requests per second (p50 / p99 latency in ms)',
      ['Clients', ...STORE_CONCURRENCY_LEVELS.map(String)],
      rowsOf((figures) => figures.map(formatSpeed)),
    ),
    ...formatTable(
      `CPU time per request in µs, with ${CPU_LEVEL} clients`,
      ['Subject', 'Client', 'Leader', 'Each follower'],
      rowsOf((figures) => formatCpu(figures.find(({ crowd }) => crowd === CPU_LEVEL))),
    ),
    ...formatTable(
      `startNode and the store, with ${NODE_CALLERS} callers`,
      ['Subject', 'Per second (p50 / p99 in ms)', 'Ratio', 'Shares in %, master first'],
      nodes.map(formatNode),
    ),
    ...formatTable(
      'Seconds from the kill of the leader to a confirmed write',
      ['Subject', 'Kills', 'Median', 'Range'],
      failovers.map(formatFailover),
    ),
    ...formatTable(
      'Ratios of writes',
      ['Measure', 'Ratio (95 % confidence interval)'],
      ratios.map((ratio) => [ratio.name, formatRatio(ratio)]),
    ),
    ...(longValues === undefined ? [] : formatLongValues(longValues)),
    ...formatTable(
      'Reads over HTTP / reads of etcd: throughput (95 % confidence interval)',
      ['Clients', 'Default', '`--lease-reads`'],
      readRatios.map(({ crowd, byQuorum, byLease }) => [
        `${crowd}`,
        formatRatio(byQuorum),
        formatRatio(byLease),
      ]),
    ),
  ];
}

/** Aligns the columns of a table. Returns no lines if it has no rows. */
function formatTable(title: string, headings: string[], rows: readonly string[][]): string[] {
  if (rows.length === 0) return [];
  const widthOf = (column: number) =>
    Math.max(...[headings, ...rows].map((cells) => cells[column]?.length ?? 0));
  const formatRow = (cells: readonly string[]) =>
    cells.map((cell, column) => `| ${cell.padEnd(widthOf(column))}`).join(' ');
  return ['', title, ...[headings, ...rows].map((cells) => formatRow(cells).trimEnd())];
}

function formatSpeed({ perSecond, p50Ms, p99Ms }: StoreFigures): string {
  const throughput = Math.round(perSecond).toLocaleString('en-US');
  return `${throughput} (${p50Ms.toFixed(1)} / ${p99Ms.toFixed(1)})`;
}

function formatCpu(figures: StoreFigures | undefined): string[] {
  return Object.values(figures?.cpuMicros ?? {}).map((micros) =>
    Number.isNaN(micros) ? '-' : micros.toFixed(0),
  );
}

function formatNode(figures: NodeFigures): string[] {
  const { subject, shares } = figures;
  const percentages = shares.length > 1 ? shares.map((share) => Math.round(100 * share)) : [];
  const ratio = subject === 'store' ? '' : formatRatio(figures);
  return [SUBJECT_LABELS[subject], formatSpeed(figures), ratio, percentages.join(', ')];
}

function formatLongValues({ rows, megabytes }: LongValues): string[] {
  const format = (perSecond: number) => Math.round(perSecond).toLocaleString('en-US');
  const table = formatTable(
    `Writes of ${LONG_VALUE_BYTES / 1_000} kB per second`,
    ['Clients', 'HTTP', 'etcd', 'HTTP / etcd (95 % confidence interval)'],
    rows.map(({ crowd, perSecond, etcd }) => [
      `${crowd}`,
      format(perSecond),
      ...(etcd === undefined ? ['-', '-'] : [format(etcd.perSecond), formatRatio(etcd)]),
    ]),
  );
  return [...table, `memory of the master with these values: ${megabytes.toFixed(0)} MB`];
}

function formatFailover({ subject, eachMs }: Failover): string[] {
  const seconds = (ms: number) => (ms / 1_000).toFixed(2);
  const range = `${seconds(Math.min(...eachMs))} to ${seconds(Math.max(...eachMs))}`;
  const label = subject === 'etcd' ? subject : `Store, \`${subject}\``;
  return [label, `${eachMs.length}`, seconds(median(eachMs)), range];
}

function formatMemoryUsage({ updates, megabytes }: MemorySamples): string {
  const sizes = megabytes.map((size) => size.toFixed(0)).join(', ');
  return `memory of the master while it made ${updates} more updates: ${sizes} MB`;
}

function formatRestart({ instanceNumber, tookMs }: Restart): string {
  const serverText = `a store killed at instance ${instanceNumber}`;
  return `${serverText} has answered ${tookMs.toFixed(0)} ms after its start`;
}
