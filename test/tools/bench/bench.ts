/**
 * `npm run bench`: measures latency and throughput, relative to what this machine can do.
 *
 * Absolute times mean little on another machine. So each result is compared with a baseline, or
 * *floor*, from the same run: processes that send and save the same data without a protocol (see
 * `floor.ts`), and a UDP echo for reads. The measurements are interleaved, so that background load
 * slows all of them alike. Each result is the median of the rounds' ratios, with its spread.
 */
import { existsSync, writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { resolve } from 'node:path';
import { Command } from 'commander';
import { DEFAULT_STATE_DIR } from '../../../config.ts';
import { describeError, Failure, UsageError } from '../../../src/io/cli/failure.ts';
import { parseArguments, parseWholeNumber, runProgram } from '../../../src/io/cli/program.ts';
import { benchCatchUp } from './catch-up.ts';
import type { BenchClients, Measurement, RequestBuilder } from './client.ts';
import { benchDelayed } from './delayed.ts';
import { etcdVersion } from './etcd.ts';
import { leaderlessTables } from './leaderless.ts';
import { benchLeaderlessThroughput } from './leaderless-processes.ts';
import { benchLongLog } from './long-log.ts';
import { benchLoss } from './loss.ts';
import { enterNamespace } from './lossy-network.ts';
import { BenchProcesses, CAN_PIN_TO_CORE, KINDS, type Kind } from './processes.ts';
import { progress } from './progress.ts';
import {
  buildReport,
  CONCURRENCY_LEVELS,
  computeFigures,
  type Figures,
  formatReportTable,
  type MeasurementsByConcurrency,
  type Report,
  type Round,
  type StorageMedium,
  type Subject,
} from './report.ts';
import { benchRestarts } from './restart.ts';
import { benchSaves } from './saves.ts';
import { benchStores, type StoreSettings } from './store-bench.ts';
import { formatStoreTable, type StoreReport } from './store-report.ts';
import { benchTextbook } from './textbook.ts';
import { thriftyTables } from './thrifty.ts';
import { measureTurns, type TurnsSettings } from './turns.ts';

const MEMORY_DIRECTORY = '/dev/shm';
/** Reads are much faster, so more of them fit into the same time. */
const READS_PER_UPDATE = 50;
const SLICES = 10;
/** The warm-up makes this many times as many requests as one measurement. */
const WARM_UP_FACTOR = 10;

interface Settings {
  /** If set, only the duration of turns is measured. */
  readonly turns: TurnsSettings | null;
  readonly catchUp: TurnsSettings | null;
  readonly rounds: number;
  readonly updates: number;
  readonly stateDirectory: string;
  readonly hasMemory: boolean;
  readonly outputFile: string;
  /** If set, only this is measured. */
  readonly only: 'saves' | 'restart' | 'long run' | 'leaderless' | 'textbook' | 'loss' | null;
  /** The number of links for `--restart` and `--long-run`. */
  readonly links: number;
  /** The delay of datagrams between servers; null: delay is not measured. */
  readonly delayMs: number | null;
  /** The settings of `--store` and `--loss`, or null without those flags. */
  readonly storeSettings: StoreSettings | null;
}

/** The requests with which one subject is measured. */
interface Job {
  readonly clients: BenchClients;
  readonly count: number;
  readonly buildRequest: RequestBuilder;
}

type Jobs = readonly (readonly [Subject, Job])[];
type Targets = Readonly<Record<'floor' | 'master' | 'plain' | 'echo', BenchClients>>;

const buildUpdate: RequestBuilder = (requestId) => ({
  type: 'request',
  requestId,
  value: `value of ${requestId}`,
});
const buildRead: RequestBuilder = (requestId) => ({ type: 'read', requestId, isLocal: false });

function readSettings(args: readonly string[]): Settings {
  const command = new Command('npm run bench --')
    .description('Measures latency and speed, in proportion to what this machine can do.')
    .option('--rounds <N>', 'interleaved rounds; a ratio needs six for its spread', '20')
    .option('--updates <N>', 'updates in each measurement (default: 200)')
    .option('--seconds <N>', 'with --store, --loss: length of each measurement', '1')
    .option('--state-dir <DIR>', 'a directory on the disk to measure', DEFAULT_STATE_DIR)
    .option('--no-memory', `leave out the state on a memory file system, ${MEMORY_DIRECTORY}`)
    .option('--saves', 'measure only what a save costs, as a file and in a journal')
    .option('--turns', 'measure only how long the turns of a store with many keys are')
    .option('--journal', 'with --turns: the stores keep journals')
    .option('--catch-up', 'how fast a store catches up, by links and by a snapshot')
    .option('--keys <N>', 'with --turns, --catch-up: number of keys', '100000')
    .option('--value-length <N>', 'with these: characters in each value', '20')
    .option('--restart', 'how long a store with --links links, or that many keys, takes to restart')
    .option('--long-run', 'what an update costs after --links links, compared with a thousand')
    .option('--delay <MS>', 'with --store (64 clients) or --catch-up: delay of each datagram')
    .option('--leaderless', 'measure only what a leader costs, and what it saves')
    .option('--textbook', 'measure only the textbook log, beside the chain')
    .option('--store', 'stores instead, with up to 256 clients')
    .option('--loss', 'measure only what lost packets cost, in a network namespace of its own')
    .option('--links <N>', 'length of the log whose cost is measured', '100000')
    .option('--against <OTHER>', 'with --store, --loss: compare with etcd, if it is installed')
    .option('--etcd <PROGRAM>', 'with --against: the program, if not in the PATH', 'etcd')
    .option('--fill <N>', 'with --store: updates before a server is restarted', '300000')
    .option('--out <FILE>', 'file for the figures, as JSON', 'bench.json')
    .addHelpText('after', '\nExamples:\n  npm run bench\n  npm run bench -- --store --rounds 6');
  parseArguments(command, args);
  const options = command.opts();
  const rounds = parseWholeNumber('--rounds', options['rounds'], 1, 1_000);
  const updates = parseWholeNumber('--updates', options['updates'] ?? '200', 1, 100_000);
  const links = parseWholeNumber('--links', options['links'], 1_000, 10_000_000);
  const storeSettings = parseStoreSettings(options, { rounds, links });
  return {
    rounds,
    updates,
    storeSettings,
    turns: options['turns'] === true ? parseTurnsSettings(options) : null,
    stateDirectory: options['stateDir'],
    // The comparison with etcd is made on disk only.
    hasMemory: options['memory'] === true && existsSync(MEMORY_DIRECTORY) && !storeSettings?.etcd,
    outputFile: options['out'],
    only: parseOnly(options),
    links,
    catchUp: options['catchUp'] === true ? parseTurnsSettings(options) : null,
    delayMs: parseDelay(options['delay'], options['store'] === true || options['catchUp'] === true),
  };
}

function parseOnly(options: Readonly<Record<string, unknown>>): Settings['only'] {
  if (options['loss'] === true) return 'loss';
  if (options['leaderless'] === true) return 'leaderless';
  if (options['textbook'] === true) return 'textbook';
  if (options['saves'] === true) return 'saves';
  if (options['restart'] === true) return 'restart';
  return options['longRun'] === true ? 'long run' : null;
}

function parseDelay(delay: string | undefined, isAllowed: boolean): number | null {
  if (delay === undefined) return null;
  if (!isAllowed) throw new UsageError('--delay requires --store or --catch-up');
  return parseWholeNumber('--delay', delay, 1, 1_000, 'milliseconds');
}

function parseTurnsSettings(options: Readonly<Record<string, unknown>>): TurnsSettings {
  const { keys, valueLength, journal } = options;
  return {
    hasJournals: journal === true,
    keys: parseWholeNumber('--keys', `${keys}`, 1_000, 1_000_000),
    valueLength: parseWholeNumber('--value-length', `${valueLength}`, 1, 10_000, 'characters'),
  };
}

function parseStoreSettings(
  options: Readonly<Record<string, string | boolean | undefined>>,
  { rounds, links }: Pick<StoreSettings, 'rounds' | 'links'>,
): StoreSettings | null {
  const { against, etcd, updates, seconds, fill } = options;
  const store = options['store'] ?? options['loss'];
  if (against !== undefined && (against !== 'etcd' || store !== true)) {
    throw new UsageError('--against supports only etcd, and requires --store or --loss');
  }
  if (store !== true) return null;
  if (against !== undefined && etcdVersion(`${etcd}`) === null) {
    throw new Failure('etcd is not installed here, or not in the PATH: give its path with --etcd');
  }
  return {
    rounds,
    links,
    updates: updates === undefined ? null : parseWholeNumber('--updates', `${updates}`, 1, 100_000),
    seconds: parseWholeNumber('--seconds', `${seconds}`, 1, 60, 'seconds'),
    fill: parseWholeNumber('--fill', `${fill}`, 1, 10_000_000),
    etcd: against === undefined ? null : `${etcd}`,
  };
}

async function runBenchmark(
  medium: StorageMedium,
  directory: string,
  settings: Settings,
): Promise<Report> {
  const processes = new BenchProcesses(directory);
  try {
    progress(
      `starting the clusters; their state is ${medium === 'disk' ? 'on disk' : 'in memory'}`,
    );
    const targets = await startTargets(processes);
    processes.placeOnCores(Object.values(targets));
    progress('warming up');
    await warmUp(targets, WARM_UP_FACTOR * settings.updates);
    const rounds: Round[] = [];
    for (let round = 0; round < settings.rounds; round += 1) {
      progress(`round ${round + 1} of ${settings.rounds}`);
      rounds.push(await measureRound(targets, settings.updates));
    }
    return buildReport(medium, resolve(directory), CAN_PIN_TO_CORE, rounds);
  } finally {
    await processes.end();
  }
}

async function benchAllStores(settings: Settings, storeSettings: StoreSettings): Promise<void> {
  const reports: StoreReport[] = [];
  if (storeSettings.etcd !== null) console.log(etcdVersion(storeSettings.etcd));
  const media = [['disk', settings.stateDirectory] as const, ['memory', MEMORY_DIRECTORY] as const];
  for (const [medium, directory] of settings.hasMemory ? media : media.slice(0, 1)) {
    reports.push(await benchStores(medium, directory, storeSettings));
  }
  for (const line of benchLongLog(storeSettings.links)) console.log(line);
  for (const report of reports) console.log(`\n${formatStoreTable(report).join('\n')}\n`);
  writeResults(settings.outputFile, settings, reports);
}

async function startTargets(processes: BenchProcesses): Promise<Targets> {
  const clusters = new Map<Kind, BenchClients>();
  // Start them one at a time, so that two clusters cannot pick the same free port.
  for (const kind of KINDS) clusters.set(kind, await processes.startCluster(kind));
  const echo = await processes.startEcho();
  return { ...Object.fromEntries(clusters), echo } as Targets;
}

/** Sends unmeasured requests, so that the JIT compiler has optimised the servers' code. */
async function warmUp({ floor, master, plain, echo }: Targets, count: number): Promise<void> {
  for (const clients of [floor, master, plain]) await clients.measure(16, count, buildUpdate);
  for (const clients of [echo, master]) await clients.measure(1, count, buildRead);
}

/** Measures one round: updates from one client and from many concurrent ones, and then reads. */
async function measureRound(
  { floor, master, plain, echo }: Targets,
  count: number,
): Promise<Round> {
  const updates: Jobs = [
    ['floor', { clients: floor, count, buildRequest: buildUpdate }],
    ['master', { clients: master, count, buildRequest: buildUpdate }],
    ['plain', { clients: plain, count, buildRequest: buildUpdate }],
  ];
  const reads: Jobs = [
    ['echo', { clients: echo, count: count * READS_PER_UPDATE, buildRequest: buildRead }],
    ['read', { clients: master, count: count * READS_PER_UPDATE, buildRequest: buildRead }],
  ];
  const singleClientResults = await measureInterleaved(updates);
  const round = new Map<Subject, Figures>();
  for (const [subject, job] of updates) {
    round.set(
      subject,
      computeFigures([
        ...(singleClientResults.get(subject) ?? []),
        ...(await measureConcurrent(job)),
      ]),
    );
  }
  for (const [subject, measurements] of await measureInterleaved(reads))
    round.set(subject, computeFigures(measurements));
  return Object.fromEntries(round) as unknown as Round;
}

/** Measures each job with a single client, interleaving the jobs in slices. */
async function measureInterleaved(
  jobs: Jobs,
): Promise<ReadonlyMap<Subject, MeasurementsByConcurrency>> {
  const slices = new Map(jobs.map(([subject]) => [subject, [] as Measurement[]]));
  for (let slice = 0; slice < SLICES; slice += 1) {
    for (const [subject, { clients, count, buildRequest }] of jobs) {
      slices.get(subject)?.push(await clients.measure(1, Math.ceil(count / SLICES), buildRequest));
    }
  }
  return new Map(
    [...slices].map(([subject, measurements]) => [subject, [[1, mergeSlices(measurements)]]]),
  );
}

async function measureConcurrent({
  clients,
  count,
  buildRequest,
}: Job): Promise<MeasurementsByConcurrency> {
  const measurements: [number, Measurement][] = [];
  for (const concurrency of CONCURRENCY_LEVELS.filter((size) => size > 1)) {
    measurements.push([
      concurrency,
      await clients.measure(concurrency, Math.max(count, concurrency), buildRequest),
    ]);
  }
  return measurements;
}

function mergeSlices(slices: readonly Measurement[]): Measurement {
  const eachMs = slices.flatMap((slice) => slice.eachMs);
  return { eachMs, allMs: slices.reduce((sum, { allMs }) => sum + allMs, 0) };
}

function writeResults(
  file: string,
  settings: Settings,
  reports: readonly (Report | StoreReport)[],
): void {
  const { rounds, updates } = settings;
  const machine = { cpus: cpus().length, model: cpus()[0]?.model ?? '', node: process.version };
  try {
    const text = JSON.stringify({ machine, rounds, updates, reports }, null, 2);
    writeFileSync(file, `${text}\n`);
  } catch (error) {
    throw new Failure(`${file} cannot be written: ${describeError(error)}`);
  }
}

function showSaves({ stateDirectory, hasMemory, updates }: Settings): void {
  const directories = hasMemory ? [stateDirectory, MEMORY_DIRECTORY] : [stateDirectory];
  for (const directory of directories) {
    console.log([`State in ${directory}`, ...benchSaves(directory, updates), ''].join('\n'));
  }
}

/** Prints tables once they are complete, so that no progress line comes between their lines. */
async function printTables(tables: Iterable<string> | AsyncIterable<string>): Promise<void> {
  const lines: string[] = [];
  for await (const line of tables) lines.push(line);
  console.log(lines.join('\n'));
}

async function showLeaderless(stateDirectory: string): Promise<void> {
  await printTables([...leaderlessTables(), ...thriftyTables()]);
  await printTables(benchLeaderlessThroughput(stateDirectory));
}

/** Runs a measurement that needs no cluster, and prints its results. */
function showOnly(benchmark: 'saves' | 'restart' | 'long run', settings: Settings): void {
  const { links, stateDirectory } = settings;
  if (benchmark === 'saves') return showSaves(settings);
  const lines =
    benchmark === 'restart' ? benchRestarts(stateDirectory, links) : benchLongLog(links);
  for (const line of lines) console.log(line);
}

/** Estimates the duration of a run, roughly. Ignores sizes such as `--keys` and `--links`. */
function estimateSeconds(settings: Settings): number {
  const { only, turns, catchUp, delayMs, storeSettings, rounds, hasMemory } = settings;
  const media = hasMemory ? 2 : 1;
  if (only !== null)
    return {
      saves: 8 * media,
      restart: 30,
      'long run': 30,
      leaderless: 140,
      textbook: 40,
      loss: 900,
    }[only];
  if (turns !== null) return turns.hasJournals ? 20 : 10;
  if (catchUp !== null) return 30 + 3 * (delayMs ?? 0);
  if (delayMs !== null) return 5 + (rounds + 1) * (0.5 + 0.18 * delayMs);
  if (storeSettings === null) return media * (30 + 6 * rounds);
  return storeSettings.etcd === null ? 30 + media * (350 + 24 * rounds) : 500 + 32 * rounds;
}

function formatDuration(seconds: number): string {
  if (seconds < 90) return `${10 * Math.round(seconds / 10)} seconds`;
  return `${Math.round(seconds / 60)} minutes`;
}

await runProgram(async (args) => {
  const settings = readSettings(args);
  const { turns, catchUp, only, delayMs, rounds, stateDirectory } = settings;
  if (only === 'loss' && !enterNamespace()) return;
  const duration = formatDuration(estimateSeconds(settings));
  console.log(`With the default sizes, this takes about ${duration} on two idle cores.`);
  if (only === 'leaderless') return showLeaderless(stateDirectory);
  if (only === 'textbook') return printTables(benchTextbook(stateDirectory));
  if (only === 'loss')
    return printTables(benchLoss(stateDirectory, settings.storeSettings as StoreSettings));
  if (only !== null) return showOnly(only, settings);
  if (turns !== null) return measureTurns(turns, (line) => console.log(line));
  if (catchUp !== null) return printTables(benchCatchUp({ ...catchUp, delayMs: delayMs ?? 0 }));
  if (delayMs !== null) return printTables(benchDelayed(stateDirectory, { delayMs, rounds }));
  if (settings.storeSettings !== null) {
    await benchAllStores(settings, settings.storeSettings);
    console.log(`All figures are in ${settings.outputFile}.`);
    return;
  }
  const reports = [await runBenchmark('disk', settings.stateDirectory, settings)];
  if (settings.hasMemory) reports.push(await runBenchmark('memory', MEMORY_DIRECTORY, settings));
  for (const result of reports) console.log(`${formatReportTable(result).join('\n')}\n`);
  writeResults(settings.outputFile, settings, reports);
  console.log(`All figures are in ${settings.outputFile}.`);
});
