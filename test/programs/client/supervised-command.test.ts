/** Tests that the command of `--hold` is stopped as a whole, and in time. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createReadStream, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { suite, type TestContext, test } from 'node:test';
import { ProcessGroups } from '../../../src/io/processes/process-groups.ts';
import { startUnderLock } from '../../../src/programs/client/hold.ts';
import { MAX_GRACE_MS, suspendAwareNow } from '../../../src/programs/client/supervised-command.ts';
import { longTest } from '../../support/extent.ts';
import { NEEDS_SH } from '../../support/platform.ts';
import { startCluster, startProgram, temporaryDirectory } from '../../support/processes.ts';

/** Unlike `sh`, this shell has job control without a terminal. */
const BASH = ['bash', '--norc', '-c'];
/** A job that says "ready", and "went on" unless it is killed. */
const JOB = 'trap "" TERM; echo ready; sleep 30 && echo went on';

/** Returns a script that runs `script` in a new process group, as `timeout` does. */
function inOtherGroup(script: string): string {
  return `set -m; (set +m; ${script}) & wait`;
}

/**
 * Starts a script, and waits for its first output. `output` resolves when all its processes have
 * ended: only then does a named pipe report its end.
 */
async function start(t: TestContext, script: string) {
  const pipe = join(temporaryDirectory(t), 'output');
  execFileSync('mkfifo', [pipe]);
  const command = [...BASH, `exec > "$0" 2> /dev/null; ${script}`, pipe];
  const child = startUnderLock({ name: 'job', forMs: 30_000, command }, 1);
  t.after(() => child.abort('the test is over')); // a failed test may leave it suspended
  let text = '';
  const reader = createReadStream(pipe, 'utf8').on('data', (part) => {
    text += part;
  });
  const output = Promise.all([once(reader, 'end'), child.exitCode]).then(() => text);
  const [firstOutput] = await once(reader, 'data');
  return { child, output, firstOutput, reader };
}

/**
 * Stops the client's clocks, and gives the real `ps` all the time that it needs, so that the
 * machine's speed does not matter. Returns the controls of the imitated time.
 */
function stopTime(t: TestContext) {
  const [startMs, wallStartMs] = [performance.now(), Date.now()];
  let elapsedMs = 0;
  t.mock.method(performance, 'now', () => startMs + elapsedMs);
  t.mock.method(Date, 'now', () => wallStartMs + elapsedMs);
  const { search } = ProcessGroups.prototype;
  const time = {
    advance: (ms: number) => {
      elapsedMs += ms;
    },
    /** The time limit that each search was given. */
    searchLimitsMs: [] as number[],
    /** How long each search seems to take. One that exceeds its limit fails. */
    psMs: 0,
  };
  t.mock.method(ProcessGroups.prototype, 'search', function (this: ProcessGroups, limitMs: number) {
    time.searchLimitsMs.push(Math.round(limitMs));
    time.advance(Math.min(time.psMs, limitMs));
    return time.psMs <= limitMs && search.call(this, 60_000);
  });
  return time;
}

/** Returns a function that lists the signals since its last call, such as `STOP TERM`. */
function recordSignals(t: TestContext): () => string {
  const { mock } = t.mock.method(process, 'kill');
  return () => {
    const signals = mock.calls.map((call) => call.arguments[1]).filter((signal) => signal !== 0);
    mock.resetCalls();
    return signals.join(' ').replaceAll('SIG', '');
  };
}

/** Returns a `PATH` in which these programs run these scripts. */
function pathWith(t: TestContext, scripts: Record<string, string>): string {
  const directory = temporaryDirectory(t);
  for (const [name, script] of Object.entries(scripts)) {
    const text = `#!/bin/sh\nPATH=\${PATH#*:}\n${script}\n`;
    writeFileSync(join(directory, name), text, { mode: 0o755 });
  }
  return [directory, process.env['PATH']].join(delimiter);
}

function replacePs(t: TestContext, script: string): void {
  const { PATH } = process.env;
  t.after(() => Object.assign(process.env, { PATH }));
  process.env['PATH'] = pathWith(t, { ps: script });
}

suite('SupervisedCommand', NEEDS_SH, () => {
  test('kills descendants in other groups, although SIGTERM ends their parents', async (t) => {
    stopTime(t);
    const { child, output } = await start(t, inOtherGroup(inOtherGroup(JOB)));
    child.abort('lost');
    assert.equal(await output, 'ready\n');
  });

  test('lets a descendant in another group clean up after SIGTERM', async (t) => {
    stopTime(t);
    const job = 'trap "echo cleaned up; exit" TERM; (echo ready; sleep 30) & wait';
    const { child, output } = await start(t, `trap wait TERM; ${inOtherGroup(job)}`);
    child.abort('lost');
    assert.equal(await output, 'ready\ncleaned up\n');
  });

  for (const [how, trap, cleanupMs] of [
    ['dies of a forwarded signal', '', 0],
    ['exits with 0 soon after a forwarded signal', 'trap "exit 0" HUP;', 0],
    ['exits with 129 long after a forwarded signal', 'trap "exit 129" HUP;', 2 * MAX_GRACE_MS],
  ] as const) {
    const declare = trap === '' ? test : longTest;
    declare(`kills the other groups of a command that ${how}`, async (t) => {
      const time = stopTime(t);
      const { output } = await start(t, `${trap} ${inOtherGroup(JOB)}`);
      process.emit('SIGHUP');
      time.advance(cleanupMs);
      assert.equal(await output, 'ready\n');
      assert.deepEqual(time.searchLimitsMs, [250]);
    });
  }

  for (const isSignalled of [false, true]) {
    const when = isSignalled ? 'long after a forwarded signal' : 'by itself';
    test(`leaves the other groups of a command alone if it exits ${when}`, async (t) => {
      const time = stopTime(t);
      const job = 'trap "echo survived; kill 0" USR1; (echo $PPID $$; sleep 30) & wait';
      const script = `trap "" HUP; trap "exit 1" USR1; set -m; sh -c '${job}' & wait`;
      const { child, output, firstOutput } = await start(t, script);
      const [commandId, jobId] = firstOutput.split(' ').map(Number);
      if (isSignalled) process.emit('SIGHUP');
      time.advance(2 * MAX_GRACE_MS);
      process.kill(commandId, 'SIGUSR1');
      await child.exitCode;
      process.kill(jobId, 'SIGUSR1');
      assert.match(await output, /survived/);
    });
  }

  test('sends SIGKILL before the deadline, and without waiting for a poll', async (t) => {
    t.mock.timers.enable({ apis: ['setInterval'] });
    const time = stopTime(t);
    const { child, output } = await start(t, JOB);
    child.setKillDeadline(suspendAwareNow() + 250);
    time.advance(100);
    assert.equal(await output, 'ready\n');
  });

  /** Starts a job, with a slow `ps`. `signalsAfter` lets time pass, and lists the new signals. */
  async function startWithSlowPs(t: TestContext, psMs: number, leftMs: number) {
    t.mock.timers.enable({ apis: ['setInterval'] });
    const time = Object.assign(stopTime(t), { psMs });
    const { child, output } = await start(t, JOB);
    const warnings = t.mock.method(console, 'error', () => {}).mock;
    const signals = recordSignals(t);
    child.setKillDeadline(suspendAwareNow() + leftMs);
    const signalsAfter = (ms: number) => {
      time.advance(ms);
      t.mock.timers.tick(100); // one poll
      return signals();
    };
    return { child, output, time, warnings, signalsAfter };
  }

  test('grants the whole grace period after an abort, although ps is slow', async (t) => {
    const { child, output, signalsAfter } = await startWithSlowPs(t, 800, 30_000);
    child.abort('lost');
    assert.equal(signalsAfter(child.graceMs - 10), 'STOP TERM CONT');
    assert.equal(signalsAfter(20), 'STOP KILL');
    await output;
  });

  test('searches before SIGTERM is due, and is silent if a later search fails', async (t) => {
    const { child, output, warnings, signalsAfter } = await startWithSlowPs(t, 800, 3_195);
    assert.equal(signalsAfter(190), 'STOP');
    assert.equal(signalsAfter(10), 'TERM CONT');
    assert.equal(signalsAfter(child.graceMs - 10), '');
    assert.equal(signalsAfter(10), 'STOP KILL');
    await output;
    assert.equal(warnings.callCount(), 0);
  });

  longTest('resumes the command if the lock is renewed after the search', async (t) => {
    const { child, output, signalsAfter } = await startWithSlowPs(t, 800, 3_195);
    child.setKillDeadline(suspendAwareNow() + 30_000);
    assert.deepEqual([signalsAfter(0), child.abortReason], ['STOP CONT CONT', null]);
    // `script` stops itself when it learns that its child was stopped.
    assert.deepEqual([signalsAfter(1_900), signalsAfter(200)], ['CONT', '']);
    signalsAfter(30_000);
    await output;
  });

  test('gives up on ps before a deadline that is near', async (t) => {
    const { output, time, warnings, signalsAfter } = await startWithSlowPs(t, 60_000, 300);
    assert.deepEqual([signalsAfter(0), time.searchLimitsMs], ['STOP TERM KILL KILL', [150]]);
    await output;
    assert.equal(warnings.callCount(), 1);
  });

  longTest('kills the other groups although the client has slept past the deadline', async (t) => {
    stopTime(t);
    const { child, output } = await start(t, inOtherGroup(JOB));
    child.setKillDeadline(suspendAwareNow() - 1_000);
    assert.equal(await output, 'ready\n');
  });

  test('kills the first group, and warns, if ps fails', async (t) => {
    const warn = t.mock.method(console, 'error', () => {});
    const { child, output } = await start(t, JOB);
    replacePs(t, 'exit 127');
    child.setKillDeadline(suspendAwareNow());
    assert.equal(await output, 'ready\n');
    assert.match(warn.mock.calls[0]?.arguments[0], /^warning: ps is missing or too slow/);
  });

  longTest('kills a descendant that the command has started after SIGTERM', async (t) => {
    const time = stopTime(t);
    const script = `trap '${inOtherGroup(JOB)}' TERM; (echo ready; sleep 30) & wait`;
    const { child, output, reader } = await start(t, script);
    child.abort('lost');
    await once(reader, 'data');
    time.advance(child.graceMs + 1);
    assert.equal(await output, 'ready\nready\n');
  });

  longTest('gives up on a ps that hangs, and does not ask it again before SIGKILL', async (t) => {
    t.mock.method(console, 'error', () => {});
    const { child, output } = await start(t, JOB);
    const log = join(temporaryDirectory(t), 'log');
    writeFileSync(log, '');
    replacePs(t, `echo >> '${log}'; exec sleep 60`);
    child.abort('lost');
    assert.equal(await output, 'ready\n');
    assert.ok(readFileSync(log).length <= 1);
  });
});

suite('When the client of --hold is killed, its watchdog', NEEDS_SH, () => {
  /** Returns a script for `sleep`, with which the watchdog's timer runs `wait` instead. */
  function sleepWithTimer(wait: string): string {
    return `[ "$1" = ${MAX_GRACE_MS / 2 / 1_000} ] || exec sleep "$1"; ${wait}`;
  }

  /** Returns all output of the script, which ends when its last process does. */
  async function outputAfterKill(t: TestContext, script: string, PATH: string) {
    const cluster = await startCluster(t, { uids: ['A'], flags: ['--store'] });
    const flags = ['A', '--hold', 'job', '--cluster', cluster.clusterFile];
    const node = ['env', `PATH=${PATH}`, process.execPath];
    const client = startProgram(t, 'client.ts', [...flags, '--', ...BASH, script], { node });
    await client.waitForOutput(/ready/);
    client.signal('SIGKILL');
    return (await client.end()).stdout;
  }

  test('kills the command, and its descendants in other groups', async (t) => {
    const script = inOtherGroup(inOtherGroup(`trap "" HUP; ${JOB}`));
    const PATH = pathWith(t, { sleep: sleepWithTimer('sleep 60') });
    assert.equal(await outputAfterKill(t, script, PATH), 'ready\n');
  });

  longTest('kills the groups that it has found, although a later ps hangs', async (t) => {
    // The watchdog's timer fires as soon as the second `ps` has begun.
    const file = join(temporaryDirectory(t), 'ps');
    const PATH = pathWith(t, {
      ps: `[ -e '${file}1' ] && : > '${file}2' && exec sleep 60; : > '${file}1'; exec ps "$@"`,
      sleep: sleepWithTimer(`until [ -e '${file}2' ]; do sleep 0.1; done`),
    });
    assert.equal(await outputAfterKill(t, inOtherGroup(`trap "" HUP; ${JOB}`), PATH), 'ready\n');
  });

  longTest('kills the command although ps hangs', async (t) => {
    const file = join(temporaryDirectory(t), 'ps-has-ended');
    const PATH = pathWith(t, { ps: `sleep 30; touch '${file}'` });
    assert.equal(await outputAfterKill(t, JOB, PATH), 'ready\n');
    assert.equal(existsSync(file), false);
  });
});
