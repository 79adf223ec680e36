/** Tests `npm run cluster` with partitions, persistent directories, signals and a real terminal. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { readTraces } from '../../../src/io/trace-files/read-traces.ts';
import { checkTraces } from '../../../src/programs/check/traces.ts';
import { TraceReader } from '../../../src/programs/cluster/trace-reader.ts';
import { buildDiagram } from '../../../src/trace/diagram/diagram.ts';
import { statusWithA } from '../../support/cluster-status.ts';
import { PARENT_FIRST, SERVER_FIRST, SERVER_KILLED } from '../../support/early-ctrl-c.ts';
import {
  assertNoFilesLeft,
  type Program,
  run,
  startProgram,
  temporaryDirectory,
} from '../../support/processes.ts';
import { AS_JOB, NEEDS_TERMINAL, startInTerminal } from '../../support/pseudo-terminal.ts';

const CLUSTER = 'src/programs/cluster/cluster.ts';
const UIDS = ['A', 'B', 'C'];

function startCluster(t: TestContext, ...args: readonly string[]): Program {
  return startProgram(t, CLUSTER, args, { hasInput: true });
}

/** Waits for the program to exit with code 0, and returns its stdout. */
async function waitForOutput(cluster: Program): Promise<string> {
  const { code, stdout, stderr } = await cluster.end();
  assert.equal(code, 0, `${stdout}${stderr}`);
  return stdout;
}

/**
 * Restarts the cluster in `directory`, types `lines` and returns stdout. Retries if a port is busy.
 */
async function restartAndRun(t: TestContext, directory: string, lines: string): Promise<string> {
  for (;;) {
    const cluster = startCluster(t, '--directory', directory);
    cluster.type(lines);
    const { code, stdout, stderr } = await cluster.end();
    if (code === 0) return stdout;
    assert.match(stderr, /is in use/);
  }
}

/** Reads the traces in `directory`, and asserts that they violate no invariant. */
function readAndCheckTraces(directory: string) {
  const traces = readTraces(UIDS.map((uid) => join(directory, `${uid}.ndjson`)));
  assert.equal(checkTraces(traces, false).violation, null);
  return traces;
}

/** The last event that this server has traced in this directory. */
function readLastEvent(uid: string, directory: string) {
  return new TraceReader(join(directory, `${uid}.ndjson`)).read().at(-1);
}

suite('npm run cluster', { concurrency: true }, () => {
  test('isolates a server on the command "cut", and reconnects it on "heal"', async (t) => {
    const directory = temporaryDirectory(t);
    const cluster = startCluster(t, '--directory', directory);
    // The client may fail over from a slow server. With C stopped, every quorum includes A.
    cluster.type('cut A\nset B hello\nread A local\nheal\nstop C\nset A there\nquit\n');
    const output = await waitForOutput(cluster);
    assert.match(output, /^-- hello: chosen in instance 1, answered by [BC]$/m);
    assert.match(output, /^-- there is no value yet at A, in instance 1; it may be stale$/m);
    assert.match(output, /^-- there: chosen in instance \d, answered by [AB]$/m);
    readAndCheckTraces(directory);
  });

  test('sends a typed flag as a value only if it is in quotes', NEEDS_TERMINAL, async (t) => {
    const cluster = startInTerminal(t, CLUSTER, ['--servers', '1']);
    await cluster.waitForOutput(/cluster> /);
    cluster.type('set A —read\r');
    await cluster.waitForOutput(/—read was not sent/);
    cluster.type('set A "--read"\r');
    await cluster.waitForOutput(/--read: chosen in instance 1,/);
    cluster.type('quit\r');
    await cluster.waitForOutput(/ended with 0/);
  });

  test('fits "status" into 80 columns, but shows the whole value of one server', async (t) => {
    const cluster = startCluster(t, '--servers', '2');
    cluster.type(`set A ${'long'.repeat(30)}\n`);
    await cluster.waitForOutput(/^-- long.*\n/m);
    const status =
      (await statusWithA(cluster, 'status', /^B {2}.*\n/m)) +
      (await statusWithA(cluster, 'status A', /^-- ( {2}up |A {2}does).*\n/m));
    assert.match(status, /B {2}(#|does)/);
    assert.match(status, /^--.*(long){30}/m);
    assert.doesNotMatch(status.replace(/(long){30}/g, ''), /^--.{79}/m);
    assert.doesNotMatch(status, /^[AB] .{79}/m);
  });

  test('can pause a server, which stays silent until resumed and can be stopped', async (t) => {
    const cluster = startCluster(t);
    cluster.type('pause B\nstatus B\nset A hello\nresume B\nset B there\npause B\nstop B\n');
    cluster.type('pause B\npause C\nquit\n');
    const output = (await waitForOutput(cluster)).match(/^-- .*$/gm);
    assert.deepEqual(
      output?.map((line) => line.replace(/ by [ABC]$/, '')),
      [
        '-- server B is paused; "resume B" resumes it',
        '-- B  does not answer',
        '-- hello: chosen in instance 1, answered',
        '-- server B has resumed',
        '-- there: chosen in instance 2, answered',
        '-- server B is paused; "resume B" resumes it',
        '-- server B has stopped',
        '-- server B is not running; "start B" starts it',
        '-- server C is paused; "resume C" resumes it',
      ],
    );
  });

  test('does not delete its --directory on exit, and refuses one that is in use', async (t) => {
    const directory = join(temporaryDirectory(t), 'run');
    const first = startCluster(t, '--directory', directory, '--servers', '3');
    first.type('set A hello\n');
    await first.waitForOutput(/^-- hello: chosen/m);
    const concurrent = await run(CLUSTER, '--directory', directory);
    assert.equal(concurrent.code, 1);
    assert.match(concurrent.stderr, /^error: .* is in use: is this cluster already running\?\n$/);
    first.endInput();
    await waitForOutput(first);

    const restartOutput = await restartAndRun(t, directory, 'read B\nquit\n');
    assert.match(restartOutput, /^-- "hello" is the value, answered by [A-C]$/m);
    const larger = await run(CLUSTER, '--directory', directory, '-n', '5');
    assert.equal(larger.code, 2);
    assert.match(
      larger.stderr,
      /cluster of the servers A B C, not [A-Z ]+: choose another directory, or use --servers 3\n$/,
    );
    assert.ok(readdirSync(directory).includes('A.ndjson'));
  });

  test('records a crash in the trace as soon as a server is killed', async (t) => {
    const directory = temporaryDirectory(t);
    const cluster = startCluster(t, '--directory', directory);
    cluster.type('set A hello\nkill B\nstatus A\n');
    await cluster.waitForOutput(/^-- (server A|A {2}does not answer)$/m);
    const last = readLastEvent('B', directory);
    assert.deepEqual([last?.event, last?.server], ['crash', 'B']);
    cluster.type('start B\nset B there\nquit\n');
    await waitForOutput(cluster);
    const { events } = readAndCheckTraces(directory);
    assert.deepEqual(
      events.filter(({ event }) => event === 'crash'),
      [last],
    );
    const downPeriods = buildDiagram(events).stretches.filter(
      ({ condition }) => condition === 'down',
    );
    // B was killed once and stopped once.
    assert.equal(downPeriods.filter(({ uid }) => uid === 'B').length, 2);
  });

  test('stops its servers cleanly on Ctrl-C, even while a request is pending', async (t) => {
    const directory = temporaryDirectory(t);
    const cluster = startCluster(t, '--directory', directory, '-n', '3');
    cluster.type('cut A\nset A hello\n');
    await cluster.waitForOutput(/A ←cl +request/);
    cluster.signal('SIGINT');
    await waitForOutput(cluster);
    assert.equal(readLastEvent('A', directory)?.event, 'stop');
  });

  test('rejects invalid arguments with a one-line error', async () => {
    for (const [args, pattern] of [
      [['-n', '10'], /^error: --servers must be .*\n$/],
      [['-n', '0'], /^error: --servers must be .*\n$/],
      [['A'], /^error: too many arguments.*\n$/],
      [
        ['--directory', '/dev/null/x'],
        /^error: the directory \/dev\/null\/x cannot be used: .*\n$/,
      ],
    ] as const) {
      const { code, stderr } = await run(CLUSTER, ...args);
      assert.ok(code === 1 || code === 2);
      assert.match(stderr, pattern);
    }
    assert.match((await run(CLUSTER, '--help')).stdout, /Examples:\n {2}npm run cluster\n/);
  });
});

suite('npm run cluster in a terminal', { ...NEEDS_TERMINAL, concurrency: true }, () => {
  test('offers tab completion while a request is pending, and exits on Ctrl-C', async (t) => {
    const cluster = startInTerminal(t, CLUSTER);
    await cluster.waitForOutput(/cluster> /);
    cluster.type('cut A\nset A hello\n');
    await cluster.waitForOutput(/A .*←cl .*request/);
    cluster.type('hea\t');
    await cluster.waitForOutput(/cluster> heal/); // shown again below the lines of A
    cluster.type('\n');
    await cluster.waitForOutput(/-- all connections are restored/);
    await cluster.waitForOutput(/-- hello: chosen in instance 1/);
    cluster.type('\u0003');
    await cluster.waitForOutput(/ended with 0\r?\n/);
    assert.ok(cluster.stdout.includes('\u001b'), 'it is coloured');
    assertNoFilesLeft(cluster);
  });

  test('does not report the exit of its servers after an early Ctrl-C', async (t) => {
    for (const order of [SERVER_FIRST, PARENT_FIRST]) {
      const cluster = startInTerminal(t, CLUSTER, ['--servers', '1'], order);
      await cluster.waitForOutput(/ended with 0/);
      assert.doesNotMatch(cluster.stdout, /unexpected/);
    }
  });

  test('reports a server that dies of a signal other than SIGINT', async (t) => {
    const cluster = startInTerminal(t, CLUSTER, ['--servers', '1'], SERVER_KILLED);
    await cluster.waitForOutput(/cluster> /);
    cluster.type('\u0003');
    await cluster.waitForOutput(/ended with 0/);
    assert.match(cluster.stdout, /server A exited unexpectedly with signal SIGKILL/);
  });

  test('stops all its servers and exits when the terminal is closed', async (t) => {
    const directory = temporaryDirectory(t);
    const cluster = startInTerminal(t, CLUSTER, ['--directory', directory]);
    await cluster.waitForOutput(/cluster> /);
    cluster.type('status\n');
    await cluster.waitForOutput(/C {2}(#|does)/);
    cluster.endInput();
    await cluster.waitForOutput(/ended with -1\r?\n/); // SIGHUP, but after a clean shutdown
    for (const uid of UIDS) assert.equal(readLastEvent(uid, directory)?.event, 'stop');
  });
});

async function suspendAndResumeTwice(job: Program): Promise<void> {
  for (const count of [1, 2]) {
    job.type('\u001a');
    await job.waitForOutput(new RegExp(`(suspended.*\\w> .*){${count}}`, 's'));
  }
}

suite('Ctrl-Z at a prompt', NEEDS_TERMINAL, () => {
  test('of the cluster, followed by fg, leaves only the paused server suspended', async (t) => {
    const job = startInTerminal(t, CLUSTER, [], AS_JOB);
    await job.waitForOutput(/cluster> /);
    job.type('pause B\npause C\nkill C\nstart C\n');
    await job.waitForOutput(/C was killed.*server C listens/s);
    await suspendAndResumeTwice(job);
    job.type('set A hello\n');
    await job.waitForOutput(/-- hello: chosen/);
    job.type('status\n');
    const [line] = await job.waitForOutput(/B {2}(#|does).*\r/);
    assert.match(line, /does not answer/);
  });

  test('does nothing if no shell controls the job', async (t) => {
    const cluster = startInTerminal(t, CLUSTER, ['--servers', '1']);
    await cluster.waitForOutput(/cluster> /);
    cluster.type('\u001ahe');
    await cluster.waitForOutput(/cluster> he/);
    cluster.type('a\t');
    await cluster.waitForOutput(/cluster> he.*al /); // completion needs raw mode
  });
});
