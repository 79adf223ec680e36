/** Runs `npm run bench` with minimal sizes. Checks what it reports, not how fast anything is. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { MasterStoreReplica } from '../../../src/store/replicas.ts';
import { NEEDS_SIGNALS } from '../../support/platform.ts';
import { run, startProgram, temporaryDirectory } from '../../support/processes.ts';
import { BASE_SETTING, measureSimulated } from './leaderless.ts';
import { CONCURRENCY_LEVELS, type Report, SUBJECTS } from './report.ts';
import { STORE_CONCURRENCY_LEVELS, type StoreReport } from './store-report.ts';

const BENCH = 'test/tools/bench/bench.ts';
/** Matches the start of every mode's output: how long it takes, and its first step. */
const ESTIMATE_AND_STEP = /^With the default sizes, this takes about .+\.\n[0-9]+ s: .+\n/;

/**
 * Runs the benchmark, and returns its output and a function that reads its JSON report. Asserts
 * that it says how long it takes, and leaves no state files behind.
 */
async function runBenchmark(t: TestContext, flags: string) {
  const directory = temporaryDirectory(t);
  const stateDirectory = join(directory, 'state');
  const reportFile = join(directory, 'bench.json');
  const pathFlags = flags.includes('--rounds') ? ['--out', reportFile] : [];
  const keepsStates = /--(?:rounds|restart|saves)/.test(flags);
  if (keepsStates) pathFlags.push('--state-dir', stateDirectory);
  const { code, stdout, stderr } = await run(BENCH, ...flags.split(' '), ...pathFlags);
  assert.deepEqual([code, stderr], [0, '']);
  assert.match(stdout, ESTIMATE_AND_STEP);
  if (keepsStates) assert.deepEqual(readdirSync(stateDirectory), []);
  return { stdout, report: () => JSON.parse(readFileSync(reportFile, 'utf8')).reports[0] };
}

/** Benchmark modes: a description, the flags, and the lines that the output must contain. */
const MODES: readonly (readonly [what: string, flags: string, lines: readonly RegExp[]])[] = [
  [
    'catch-up, with one and with several datagrams in flight',
    '--catch-up --keys 1000 --value-length 100 --delay 5',
    ['links', 'a snapshot'].flatMap((method) => [
      new RegExp(`^by ${method}, one datagram at a time( +[0-9.]+){4} ms$`, 'm'),
      new RegExp(`^by ${method}( +[0-9.]+){4} times +[0-9.]+ ms$`, 'm'),
    ]),
  ],
  [
    'the restart time of a small store',
    '--restart --links 1000',
    [
      /^1,000 links kept, 1,000 keys +[0-9.]+ MB( +[0-9]+ ms){3}$/m,
      /^1,000 keys +[0-9.]+ MB( +[0-9]+ ms){3}$/m,
    ],
  ],
  [
    'the cost of an update with a long and with a short log',
    '--long-run --links 2000',
    [
      /^ +[0-9.]+ MB in use at +1000 links$/m,
      /^one update after +2000 links +[0-9.]+ µs of CPU time, 99 % within/m,
      /^CPU time after 2000 links \/ after 1000: [0-9.]+$/m,
    ],
  ],
  [
    'the cost of saves alone, for state files and for journals',
    '--saves --updates 10 --no-memory',
    [/^a store with 10,000 links +[0-9]+ +[0-9]+ +[0-9]+\.[0-9]$/m],
  ],
  [
    'throughput with network delay, and its theoretical bound',
    '--store --delay 1 --rounds 1',
    [
      /: round 1 of 1\n64 clients, .*:\n +updates\/s /,
      /^one update in a link \(part I\)( +[0-9.]+){5}$/m,
      /^as many as wait in a link( +[0-9.]+){5}$/m,
      /^the bound, with however many open +32000$/m,
    ],
  ],
];

for (const [description, flags, lines] of MODES) {
  test(`the benchmark measures ${description}`, async (t) => {
    const { stdout } = await runBenchmark(t, flags);
    for (const line of lines) assert.match(stdout, line);
  });
}

test('the benchmark measures how long a small store blocks the event loop', async (t) => {
  const { stdout } = await runBenchmark(t, '--turns --keys 1000 --value-length 10');
  assert.match(stdout, /^B catches up by 1000 links$/m);
  assert.match(stdout, /^C reads a snapshot, while A and B serve$/m);
  assert.equal(stdout.match(/( +[0-9]+\.[0-9]{2}){3}$/gm)?.length, 13);
});

test('the benchmark reports latency and throughput for each configuration it runs', async (t) => {
  const { stdout, report } = await runBenchmark(t, '--rounds 6 --updates 2 --no-memory');
  assert.equal(stdout.match(/ \/ (?:floor|echo) +[0-9.]+ \([0-9.]+ to [0-9.]+\)$/gm)?.length, 3);
  assert.match(stdout, /^[0-9]+ s: round 6 of 6$/m);
  const { subjects, ratios } = report() as Report;
  for (const subject of SUBJECTS) {
    const { p50Ms, p99Ms, perSecond } = subjects[subject];
    assert.ok(p50Ms > 0 && p99Ms >= p50Ms, subject);
    const clientCounts = subject === 'echo' || subject === 'read' ? [1] : CONCURRENCY_LEVELS;
    for (const clients of clientCounts) assert.ok((perSecond[clients] ?? 0) > 0, subject);
  }
  assert.ok(ratios.every(({ ratio }) => ratio > 0));
});

test('the store benchmark reports latency, throughput, memory and restart time', async (t) => {
  const flags = '--store --rounds 1 --updates 2 --no-memory --links 1000 --fill 300';
  const { stdout, report } = await runBenchmark(t, flags);
  for (const line of [
    /^memory of the master while it made 300 more updates: [0-9]+, [0-9]+, [0-9]+ MB$/m,
    /^a store killed at instance [0-9]+ has answered [0-9]+ ms after /m,
    /^Writes of 15 kB per second\n.*\n\| 1 +\| [1-9].*\n\| 64 +\| [1-9]/m,
    /^one update after +1000 links +[0-9.]+ µs of CPU time, /m,
    /^\| `propose` at all three +\| [0-9,]+ \(.+\) +\| [0-9.]+ \(too few rounds\) \| 33, 33, 34$/m,
  ]) {
    assert.match(stdout, line);
  }
  const { subjects, nodes = [] } = report() as StoreReport;
  for (const subject of [
    'floor',
    'store',
    'store http',
    'read',
    'read http',
    'lease read http',
  ] as const) {
    const figures = subjects[subject] ?? [];
    const clientCounts = figures.map(({ crowd }) => crowd);
    assert.deepEqual(clientCounts, STORE_CONCURRENCY_LEVELS);
    for (const { p50Ms, p99Ms, perSecond } of figures) {
      assert.ok(p50Ms > 0 && p99Ms >= p50Ms && perSecond > 0, subject);
    }
  }
  assert.equal(subjects.etcd, undefined);
  const nodesWithCallers = nodes.map(({ shares }) => shares.filter((share) => share > 0).length);
  assert.deepEqual(nodesWithCallers, [0, 1, 1, 3]);
});

test('the store benchmark removes all its clusters on Ctrl-C', NEEDS_SIGNALS, async (t) => {
  const directory = temporaryDirectory(t);
  const flags = ['--store', '--no-memory', '--rounds', '1', '--updates', '1'];
  const program = startProgram(t, BENCH, [...flags, '--state-dir', directory]);
  await program.waitForOutput(/round 1.*round 1/s); // the nodes now run beside the store
  program.signal('SIGINT');
  const { code, stderr } = await program.end();
  assert.deepEqual([code, stderr, readdirSync(directory)], [130, '', []]);
});

test('the leaderless benchmark says how long it takes before it measures', async (t) => {
  const program = startProgram(t, BENCH, ['--leaderless', '--state-dir', temporaryDirectory(t)]);
  await program.waitForOutput(/\n.*\n/);
  program.signal('SIGKILL');
  assert.match((await program.end()).stdout, ESTIMATE_AND_STEP);
});

test('the benchmark rejects incompatible flags', async () => {
  for (const [flags, message] of [
    ['--against etcd', '--against supports only etcd, and requires --store or --loss'],
    ['--store --against zookeeper', '--against supports only etcd, and requires --store or --loss'],
    ['--delay 20', '--delay requires --store or --catch-up'],
  ] as const) {
    const { code, stderr } = await run(BENCH, ...flags.split(' '));
    assert.deepEqual([code, stderr], [2, `error: ${message}\n`]);
  }
});

test('the simulated benchmark summarises a run of more than 130,000 updates', () => {
  const setting = { ...BASE_SETTING, wayMs: 0.1, saveMs: 1, clientsEach: 21 };
  const { aSecond, othersMs, slowestMs } = measureSimulated(MasterStoreReplica, setting);
  assert.ok(aSecond > 26_000, `${aSecond} updates in each of five seconds`);
  assert.ok(slowestMs >= othersMs, `slowest ${slowestMs} ms, mean ${othersMs} ms`);
});
