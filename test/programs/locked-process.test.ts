/** Tests that the command of `--hold` is stopped as a whole, and in time. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createReadStream, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { suite, type TestContext, test } from 'node:test';
import { LockedProcess, suspendAwareNow } from '../../src/programs/client/locked-process.ts';
import { longTest } from '../support/extent.ts';
import { NEEDS_SH } from '../support/platform.ts';
import { startCluster, startProgram, temporaryDirectory } from '../support/processes.ts';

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
  const child = new LockedProcess({ name: 'job', forMs: 30_000, command }, 1);
  let text = '';
  const reader = createReadStream(pipe, 'utf8').on('data', (part) => {
    text += part;
  });
  const output = Promise.all([once(reader, 'end'), child.exitCode]).then(() => text);
  const [firstOutput] = await once(reader, 'data');
  return { child, output, firstOutput };
}

/** Returns a `PATH` whose `ps` runs this script. */
function pathWithPs(t: TestContext, script: string): string {
  const directory = temporaryDirectory(t);
  writeFileSync(join(directory, 'ps'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return [directory, process.env['PATH']].join(delimiter);
}

function replacePs(t: TestContext, script: string): void {
  const { PATH } = process.env;
  t.after(() => Object.assign(process.env, { PATH }));
  process.env['PATH'] = pathWithPs(t, script);
}

suite('LockedProcess', NEEDS_SH, () => {
  test('kills descendants in other groups, although SIGTERM ends their parents', async (t) => {
    const { child, output } = await start(t, inOtherGroup(inOtherGroup(JOB)));
    child.abort('lost');
    assert.equal(await output, 'ready\n');
  });

  test('lets a descendant in another group clean up after SIGTERM', async (t) => {
    const job = 'trap "echo cleaned up; exit" TERM; (echo ready; sleep 30) & wait';
    const { child, output } = await start(t, `trap wait TERM; ${inOtherGroup(job)}`);
    child.abort('lost');
    assert.equal(await output, 'ready\ncleaned up\n');
  });

  test('kills the other groups of a command that a forwarded signal has ended', async (t) => {
    const { output } = await start(t, inOtherGroup(JOB));
    process.emit('SIGHUP');
    assert.equal(await output, 'ready\n');
  });

  test('leaves the other groups of a command alone if it exits by itself', async (t) => {
    const job = 'trap "echo survived; kill 0" USR1; (echo $PPID $$; sleep 30) & wait';
    const script = `trap exit USR1; set -m; sh -c '${job}' & wait`;
    const { child, output, firstOutput } = await start(t, script);
    const [commandId, jobId] = firstOutput.split(' ').map(Number);
    process.kill(commandId, 'SIGUSR1');
    await child.exitCode;
    process.kill(jobId, 'SIGUSR1');
    assert.match(await output, /survived/);
  });

  test('sends SIGKILL before the deadline, and without waiting for a poll', async (t) => {
    t.mock.timers.enable({ apis: ['setInterval'] });
    t.mock.method(console, 'error', () => {}); // so little time may be too little for `ps`
    const [early, late] = [await start(t, JOB), await start(t, JOB)];
    const kill = t.mock.method(process, 'kill');
    early.child.setKillDeadline(suspendAwareNow() + 150);
    assert.equal(kill.mock.calls.at(-1)?.arguments[1], 'SIGKILL');
    late.child.setKillDeadline(suspendAwareNow() + 300);
    assert.deepEqual([await early.output, await late.output], ['ready\n', 'ready\n']);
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
    const script = `trap '${inOtherGroup('sleep 30 && echo went on')}' TERM; echo ready; sleep 30`;
    const { child, output } = await start(t, script);
    child.abort('lost');
    assert.equal(await output, 'ready\n');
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
  /** Returns all output of the script, which ends when its last process does. */
  async function outputAfterKill(t: TestContext, script: string, PATH = process.env['PATH']) {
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
    assert.equal(await outputAfterKill(t, script), 'ready\n');
  });

  longTest('kills the command although ps hangs', async (t) => {
    const file = join(temporaryDirectory(t), 'ps-has-ended');
    const PATH = pathWithPs(t, `sleep 30; touch '${file}'`);
    assert.equal(await outputAfterKill(t, JOB, PATH), 'ready\n');
    assert.equal(existsSync(file), false);
  });
});
