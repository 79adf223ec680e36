/**
 * Tests `npm run demo` with `--store` and `--leaderless`, and its handling of SIGINT and arguments.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  CLIENT_FIRST,
  CLIENT_KILLED,
  SERVER_FIRST,
  SERVER_KILLED,
} from '../../support/early-ctrl-c.ts';
import {
  assertNoFilesLeft,
  LONG_TEST_TIMEOUT_MS,
  run,
  startProgram,
} from '../../support/processes.ts';
import { NEEDS_TERMINAL, startInTerminal } from '../../support/pseudo-terminal.ts';
import { AS_IF_IN_TERMINAL, assertFitsTerminal } from '../../support/terminal-width.ts';

const DEMO = 'src/programs/demo/demo.ts';

test('the store demo fits a terminal, and ends with three equal logs and states', async (t) => {
  const { code, stdout, stderr } = await startProgram(t, DEMO, ['--store'], {
    node: AS_IF_IN_TERMINAL,
  }).end(LONG_TEST_TIMEOUT_MS);
  assert.deepEqual([code, stderr], [0, ''], stdout);
  assertFitsTerminal(stdout, (line) => /^ {2}\S+$/.test(line)); // the path of a state file
  assert.match(stdout, /\nA, B, C have the same log and the same state: .*\n.*[0-9a-f]{8}\.\n$/);
  assert.equal(stdout.match(/^== [0-9]+\. .* ==$/gm)?.length, 8);
  assert.match(stdout, /^-- \$ curl http:.*\/kv\/color\ndark blue$/m);
  assert.match(stdout, /^-- \$ curl http:.*\/kv\/color\ngreen$/m);
  assert.match(
    stdout,
    /^"it is something else by now" \(a failure\), chosen in instance [0-9]+, /m,
  );
  assert.match(
    stdout,
    /^-- C installed a snapshot from [AB] of the instances below [0-9]+, in [0-9]+ chunk/m,
  );
  assert.equal(stdout.match(/^-- C fetched and applied [0-9]+ log entries$/gm)?.length, 2);
  assert.equal(stdout.match(/^-- C caught up [0-9]+ ms after its start$/gm)?.length, 2);
});

test('the leaderless demo reports the round trips of each server', async (t) => {
  const { code, stdout, stderr } = await startProgram(t, DEMO, ['--leaderless']).end(
    LONG_TEST_TIMEOUT_MS,
  );
  assert.deepEqual([code, stderr], [0, ''], stdout);
  const last = stdout.trimEnd().split('\n').at(-1) ?? '';
  // A busy machine may let a client ask a second server, or a master lose its lease.
  assert.match(
    last,
    /^Round trips without a leader: A \d, B \d, C \d; with a master: A \d, B \d, C \d\.$/,
  );
  assert.match(stdout, /^-- the client of A had its answer after 1 round trip$/m);
  assert.match(stdout, /^"5", answered by [ABC]$/m);
});

test('the store and leaderless demos reject --diagram', async () => {
  for (const flag of ['--store', '--leaderless']) {
    const { code, stderr } = await run(DEMO, flag, '--diagram', 'demo.svg');
    assert.equal(code, 2);
    assert.ok(stderr.startsWith(`error: --diagram cannot be combined with ${flag}: `), stderr);
  }
});

test('the demo exits on SIGINT and removes its files', async (t) => {
  const demo = startProgram(t, DEMO, []);
  await demo.waitForOutput(/★ "hello"/);
  demo.signal('SIGINT');
  const { code, stderr } = await demo.end();
  assert.deepEqual([code, stderr], [130, 'error: the demo was interrupted by SIGINT\n']);
  assertNoFilesLeft(demo);
});

test('the demo blames no server or client for an early Ctrl-C', NEEDS_TERMINAL, async (t) => {
  for (const order of [SERVER_FIRST, CLIENT_FIRST]) {
    const demo = startInTerminal(t, DEMO, [], order);
    await demo.waitForOutput(/ended with \d+\r?\n/);
    assert.match(demo.stdout, /interrupted.*SIGINT.*ended with 130/s);
  }
});

test('the demo reports a server or client that dies of SIGKILL', NEEDS_TERMINAL, async (t) => {
  for (const [wrapper, error] of [
    [SERVER_KILLED, /error: server A exited unexpectedly/],
    [CLIENT_KILLED, /error: the client's request/],
  ] as const) {
    const demo = startInTerminal(t, DEMO, [], wrapper);
    await demo.waitForOutput(/ended with 1\r?\n/);
    assert.match(demo.stdout, error);
  }
});

test('the demo rejects unexpected arguments', async () => {
  const { code, stderr } = await run(DEMO, 'quickly');
  assert.equal(code, 2);
  assert.match(stderr, /^error: too many arguments/);
});
