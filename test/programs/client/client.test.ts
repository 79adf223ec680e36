/** Tests `client.ts`: its arguments, prompt and output, and its use with real server processes. */

import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { suite, test } from 'node:test';
import type { Uid } from '../../../src/composable-paxos.ts';
import { MAX_VALUE_BYTES } from '../../../src/fields.ts';
import { UsageError } from '../../../src/io/cli/failure.ts';
import { LOOPBACK } from '../../../src/io/processes/free-port.ts';
import { openSocket } from '../../../src/io/udp/open-socket.ts';
import type { Reply } from '../../../src/messages.ts';
import {
  formatClientReply,
  formatReplyJson,
  formatStatusLine,
  formatStatusReport,
  type ServerStatus,
} from '../../../src/programs/client/format.ts';
import { readClientOptions } from '../../../src/programs/client/options.ts';
import { promptForValues } from '../../../src/programs/client/prompt.ts';
import { WaitIndicator } from '../../../src/programs/client/wait-indicator.ts';
import { watchStatus } from '../../../src/programs/client/watch.ts';
import type { StatusReply } from '../../../src/store/messages/messages.ts';
import { NEEDS_SIGNALS } from '../../support/platform.ts';
import {
  assertPrints,
  type Cluster,
  Program,
  run,
  client as runClient,
  startCluster,
} from '../../support/processes.ts';
import { readBufferedText } from '../../support/read-stream.ts';

const UIDS = ['A', 'B', 'C'];
const requestId = '0123456789abcdef-1-1';

test('A client writes and reads a long value although large datagrams are dropped', async (t) => {
  const cluster = await startCluster(t, { uids: ['A'], flags: ['--store'] });
  const { port } = cluster.server('A');
  const relay = await openSocket({ host: LOOPBACK, port: 0 });
  t.after(() => relay.close());
  let clientPort = 0;
  relay.on('message', (bytes, from) => {
    if (from.port !== port) clientPort = from.port;
    if (bytes.length <= 1_472) relay.send(bytes, from.port === port ? clientPort : port, LOOPBACK);
  });
  const relayClusterFile = join(cluster.directory, 'behind.json');
  writeFileSync(relayClusterFile, JSON.stringify({ A: `${LOOPBACK}:${relay.address().port}` }));
  const value = 'x'.repeat(20_000);
  const set = await run('client.ts', '--cluster', relayClusterFile, 'A', `set long ${value}`);
  assertPrints(set, /^"ok", chosen in instance 1, answered by A\n$/);
  const read = await run('client.ts', '--cluster', relayClusterFile, 'A', '--read', 'get long');
  assertPrints(read, /^"x{20000}", answered by A\n$/);
});

test('A client that talks to a cluster without a master', async (t) => {
  const cluster = await startCluster(t);
  const client = (...args: string[]) => runClient(cluster, ...args);

  await t.test('waits until its value is chosen, and says in which instance', async () => {
    const result = await client('A', 'hello');
    assertPrints(result, /^chosen in instance 1, answered by [ABC]\n$/);
  });

  await t.test('reads the current value, and the value that one server has', async () => {
    assertPrints(await client('C', '--read'), /^"hello" is the value, answered by [ABC]\n$/);
    const local = /^"hello" is the value at B, in instance [0-9]+; it may be stale\n$/;
    assertPrints(await client('B', '--read', '--local'), local);
  });

  await t.test('prints the status of a server, as text and as JSON', async () => {
    await cluster.waitFor('B to be idle', () => cluster.server('B').state?.promisedId === null);
    const textStatus = await client('B', '--status');
    assertPrints(textStatus, /^server B\n(.*\n)* +value +"hello"\n(.*\n)* +heard +A /);
    const jsonStatus = await client('B', '--status', '--json');
    assertPrints(jsonStatus, /^\{.*\}\n$/);
    const { uptimeMs, heardMs, instanceNumber, ...rest } = JSON.parse(jsonStatus.stdout);
    assert.deepEqual(rest, {
      server: 'B',
      isAnswered: true,
      value: 'hello',
      promisedId: null,
      acceptedId: null,
      hasLeases: false,
      master: null,
      leaseLeftMs: 0,
      reign: null,
      waiting: 0,
      log: null,
    });
    assert.ok(instanceNumber >= 2 && uptimeMs > 0);
    assert.deepEqual(Object.keys(heardMs), ['A', 'C']);
  });

  await t.test('picks a server itself', async () => {
    const answered = /^chosen in instance [0-9]+, answered by [ABC]\n$/;
    assertPrints(await client('--any', 'any'), answered);
  });

  await t.test('escapes control characters in a value', async () => {
    const controlCharacters = '\u001b[2J\u009b\u202e\u2028';
    await cluster.propose('A', controlCharacters);
    await cluster.waitFor('agreement', () => cluster.agreesOn(controlCharacters));
    for (const args of [['--read'], ['--status', '--json']]) {
      const exit = await client('A', ...args);
      assertPrints(exit, /\\(x1b|u001b)\[2J/);
      assert.doesNotMatch(exit.stdout, /[^\n -~]/);
    }
  });

  await t.test('watches all servers, or one, until Ctrl-C', NEEDS_SIGNALS, async () => {
    const allServersPattern = /^A #[0-9]+ "[^|]+" \| B #[0-9]+ [^|]+ \| C #[0-9]+ [^|]+\n/m;
    await watchUntil(allServersPattern, cluster);
    await watchUntil(/^B #[0-9]+ "[^|]+\n/m, cluster, 'B');
  });

  await t.test('asks the next server when one is down', async () => {
    await cluster.server('B').kill();
    assertPrints(await client('B', 'without B'), /^chosen in .*, answered by [AC]\n$/);
    await cluster.server('B').start();
  });
});

test('The client names the version in a leaderless answer only if the key has got it', () => {
  const cases = [
    ['set a 1', 'ok', '"ok", version 6'],
    ['swap a 1 2', 'ok', '"ok", version 6'],
    ['set a 1', 'ok, as 6.2', '"ok, as 6.2"'],
    ['set a 1 if 1', 'it was changed in 5', '"it was changed in 5" (a failure)'],
    ['add a 1', '2', '"2"'], // in a batch, the key may have got version 6.2
    ['delete a', 'ok', '"ok"'],
    ['unlock job 5', 'ok', '"ok"'],
  ];
  for (const [value = '', answer = '', expected] of cases) {
    const reply: Reply = {
      type: 'answered',
      requestId,
      instanceNumber: 6,
      isVersion: true,
      answer,
    };
    const text = formatClientReply('A', reply, { type: 'request', value });
    assert.equal(text, `${expected}, answered by A`);
  }
});

test('The client calls the result of a store command a failure only if it is one', () => {
  const cases = [
    ['set a 1', 'ok', ''],
    ['set a 1', 'ok, as 6.2', ''],
    ['add a -1', '-1', ''],
    ['lock job bob 100', 'token 6', ''],
    ['lock job bob 100', 'held by alice, token 5', ' (a failure)'],
    ['lock job bob 100', '1000 locks are held already', ' (a failure)'],
    ['unlock job 5', 'the lock is not held', ' (a failure)'],
    ['delete a', 'there is no such key', ' (a failure)'],
    ['set a 1 if 1', 'it was changed in 5', ' (a failure)'],
    ['all "delete a"', 'part 1: there is no such key', ' (a failure)'],
    ['add a 1', 'the sum would be too large', ' (a failure)'],
    ['add a 1', 'what it holds is no whole number', ' (a failure)'],
    ['swap a 1 2', 'it is something else by now', ' (a failure)'],
    // Other state machines:
    ['pop', 'there is no such key', ''],
    ['set a 1', 'stored', ''],
  ] as const;
  for (const [value, answer, note] of cases) {
    const reply: Reply = { type: 'answered', requestId, instanceNumber: 6, answer };
    const text = formatClientReply('A', reply, { type: 'request', value });
    assert.equal(text, `"${answer}"${note}, chosen in instance 6, answered by A`);
    const json = `{"server":"A","instanceNumber":6,"answer":"${answer}"}`;
    assert.equal(formatReplyJson('A', reply), json);
  }
});

test('The client does not call a value a failure because it reads like one', () => {
  const value = 'it is something else by now';
  const fields = { requestId, instanceNumber: 6, isCurrent: true };
  const texts = [
    formatClientReply('A', { type: 'found', ...fields, found: value }),
    formatClientReply('A', { type: 'value', ...fields, value }),
    formatClientReply('A', { type: 'chosen', ...fields }, { type: 'request', value }),
  ];
  for (const text of texts) assert.doesNotMatch(text, /failure/);
});

test('The client escapes special characters of a value in both text and JSON output', () => {
  const value = 'say "hi" \\ to\u2028all';
  const reply: Reply = { type: 'value', requestId, instanceNumber: 3, value, isCurrent: true };
  const escaped = 'say \\"hi\\" \\\\ to\\u2028all';
  assert.equal(formatClientReply('A', reply), `"${escaped}" is the value, answered by A`);
  assert.equal(
    formatReplyJson('A', reply),
    `{"server":"A","instanceNumber":3,"value":"${escaped}","isCurrent":true}`,
  );
});

test('On a terminal, the client shows which server it awaits, then erases the notice', () => {
  const screen = Object.assign(new PassThrough({ encoding: 'utf8' }), { isTTY: true });
  const line = new WaitIndicator(screen);
  line.clear();
  line.show('A', { type: 'reach', requestId });
  line.show('B', { type: 'request', requestId, value: 'x' });
  line.clear();
  line.clear();
  const eraseLine = '\u001b[1G\u001b[2K';
  const shown = `asking for the latest instance …${eraseLine}waiting for B …${eraseLine}`;
  assert.equal(readBufferedText(screen), shown);
});

test('Without a terminal, the client prints one notice that it is still waiting', () => {
  const file = new PassThrough({ encoding: 'utf8' });
  let nowMs = 0;
  const line = new WaitIndicator(file, () => nowMs);
  const showRequest = () => line.show('B', { type: 'reach', requestId });
  showRequest();
  nowMs = 2_900;
  showRequest();
  line.clear();
  nowMs = 5_000;
  showRequest();
  assert.equal(file.read(), null, 'an answer restarts the wait, so no notice is due');
  nowMs = 8_000;
  showRequest();
  showRequest();
  assert.equal(readBufferedText(file), 'still waiting for an answer, now from B …\n');
});

suite('The command line of the client', () => {
  test('is rejected with advice if arguments are missing, misplaced or in conflict', () => {
    const invalidCases: [string[], RegExp][] = [
      [['A'], /there is no value/],
      [['A'], /there is no value/],
      [['A', 'x', '--local'], /--local requires --read/],
      [['A', 'x', '--no-wait', '--json'], /--no-wait expects no answer/],
      [['A', 'x', '--no-wait', '--timeout', '5'], /--no-wait expects no answer/],
      [['--any', 'x', '--no-wait'], /--no-wait sends one value to one server/],
      [['A', '-', '--no-wait'], /--no-wait sends one value to one server/],
      [['D', 'x', '--no-wait'], /there is no server D in config.ts: name one of A, B, C/],
      [['A', '--read', '--timeout', '1.5'], /--timeout must be a whole number/],
      [['A', 'x', '--any'], /--any picks the server/],
      [['A', '--status', '--any'], /--any picks the server itself.*: leave out "A"/],
      [['A', 'x', '--read', '--any'], /--any picks the server/],
      [['--watch', '--any'], /--watch shows all servers.*: leave out --any/],
      [['--read'], /no server is named/],
      [['--transfer', 'A'], /no server is named/],
      [['A', '--transfer', 'xy'], /a server name must be like D or D2, not "xy"/],
      [['hello'], /name must be like D or D2, not "hello"; name a server first, as in "A hello"/],
      [['A', 'set', 'color', 'blue'], /"color" "blue"; expected UID VALUE .* needs quotes/],
      [['A', 'hello', 'wait'], /too many arguments: "wait"/],
      [['hello', 'b'], /name a server first/],
      [['status'], /name a server first/],
      [['A', '--foo'], /unknown option '--foo'/],
      [['A', '--', '--foo', '--json'], /too many arguments: "--json"/],
      [['A', '-param'], /unknown option '-param': if this is the value, put it last, after --;/],
      [['A', '--raed'], /unknown option '--raed' \(Did you mean --read\?\); see --help$/],
      [['A', '--hold', 'x', '--fro', '5', '--', 'ls', '-l'], /unknown option '--fro'/],
      [['A', '--hold', 'x', '--timout', '5', '--', 'ls'], /Did you mean --timeout\?/],
      [['A', '--read', '--no-wait'], /--no-wait sends one value/],
      [['A', '--transfer', 'B', '--read'], /--transfer cannot be combined with --read/],
      [['A', 'x', '--transfer', 'B'], /a value cannot be combined with another action/],
      [['X02', '--read'], /a server name must be like D or D2, not "X02"/],
      [['A', 'x'.repeat(MAX_VALUE_BYTES)], /the limit is 32768 bytes/],
    ];
    for (const [args, pattern] of invalidCases) {
      assert.throws(
        () => readClientOptions(args, 'unseen keys'),
        (error) => error instanceof UsageError && pattern.test(error.message),
        args.join(' '),
      );
    }
  });

  test('is parsed into the right action, also with --any or a lower-case server name', () => {
    const lines = { kind: 'lines' };
    for (const [args, input, task] of [
      [['A'], 'keys', { kind: 'prompt' }],
      [['A'], 'lines', lines],
      [['A', '-'], 'keys', lines],
      [['--any', '-'], 'keys', lines],
      [['A', 'x', '--no-wait'], 'keys', { kind: 'fire', to: 'A', value: 'x' }],
      [['A', '-5'], 'keys', { kind: 'set', value: '-5' }],
      [['A', '--', '--foo'], 'keys', { kind: 'set', value: '--foo' }],
      [['a ', ' x '], 'keys', { kind: 'set', value: ' x ' }],
      [['--any', 'B'], 'keys', { kind: 'set', value: 'B' }],
      [['--any', '--', 'B'], 'keys', { kind: 'set', value: 'B' }],
      [['a', '--transfer', 'b2'], 'keys', { kind: 'transfer', to: 'B2' }],
    ] as const) {
      assert.deepEqual(readClientOptions(args, input).task, task);
    }
    assert.equal(readClientOptions(['a', 'x'], 'keys').server, 'A');
  });

  test('is explained with examples by --help all', async () => {
    const { stdout, code } = await run('client.ts', '--help', 'all');
    assert.match(stdout.replaceAll(/\s+/g, ' '), / 3 a store's command has failed/);
    assert.equal(code, 0);
    const queryFlags = ['--read', '--local', '--status', '--watch', '--json', '--transfer'];
    for (const flag of ['--no-wait', '--any', ...queryFlags]) {
      assert.match(stdout, new RegExp(`node --import tsx client.ts .*${flag}`), flag);
    }
  });
});

test("At the client's prompt, help prints help, and exit and quit end the session", async () => {
  for (const word of ['exit', 'quit']) {
    const input = new PassThrough();
    const output = new PassThrough({ encoding: 'utf8' });
    const values: string[] = [];
    input.write(`one\nhelp\n${word}\n`); // the input stays open
    await promptForValues(input, output, async (value) => {
      values.push(value);
      return 'chosen';
    });
    assert.deepEqual(values, ['one']);
    assert.match(readBufferedText(output), /chosen\n[^\n]*Each line is a value\. Ctrl-D, exit/);
  }
});

test("The client's prompt sends no flag as a value", async () => {
  const output = new PassThrough();
  const input = new PassThrough().end('--read\n—status \n— a quotation\n');
  await promptForValues(input, output, async (value) => `chosen: ${value}`);
  const text = readBufferedText(output);
  assert.deepEqual(text.match(/chosen.*/g), ['chosen: — a quotation']);
  assert.match(text, /"--read" was not sent.*\n.*"—status" was not sent/);
});

test("The client's prompt prints the outcome of each value until end of input", async () => {
  const input = new PassThrough();
  const output = new PassThrough();
  input.end(`hello\n\n${'x'.repeat(MAX_VALUE_BYTES)}\ntwo words\n`);
  const values: string[] = [];
  await promptForValues(input, output, async (value) => {
    values.push(value);
    return `chosen in instance ${values.length}`;
  });
  assert.deepEqual(values, ['hello', 'two words']);
  const shown = readBufferedText(output).replaceAll('value> ', '').trim().split('\n');
  assert.match(shown[1] ?? '', /the limit is 32768 bytes/);
  assert.deepEqual([shown[0], shown[2]], ['chosen in instance 1', 'chosen in instance 2']);
});

test('On a terminal, --watch updates the list of servers in place', async () => {
  const noReplies: readonly ServerStatus[] = UIDS.map((uid) => [uid, null]);
  const frame = `Press Ctrl-C to stop\n${UIDS.map((uid) => `${uid}  does not answer\n`).join('')}`;
  const shown = await runWatch({ columns: 60 }, noReplies, 2);
  assert.equal(shown, `${frame}\u001b[4A\u001b[1G\u001b[0J${frame}`);
});

test('--watch works on a terminal that does not report its width', async () => {
  for (const size of [{ columns: 0 }, {}]) {
    const shown = await runWatch(size, [['A', STATUS]], 1);
    assert.match(shown, /^Press Ctrl-C to stop\nA {2}#7 .{50,75}\n$/);
  }
});

const STATUS: StatusReply = {
  type: 'status_report',
  requestId,
  instanceNumber: 7,
  value: 'hello',
  promisedId: null,
  acceptedId: null,
  hasLeases: true,
  master: null,
  leaseLeftMs: 0,
  reign: null,
  waiting: 0,
  uptimeMs: 1_000,
  heardMs: {},
  log: null,
};

/** Runs `watch` for `rounds` refreshes on a fake terminal of this size, and returns its output. */
async function runWatch(
  size: { readonly columns?: number },
  reports: readonly ServerStatus[],
  rounds: number,
): Promise<string> {
  const screen = Object.assign(new PassThrough(), { isTTY: true, ...size });
  const controller = new AbortController();
  let round = 0;
  const fetchReports = async () => {
    round += 1;
    assert.ok(getEventListeners(controller.signal, 'abort').length <= 2, 'abort listeners leak');
    if (round === rounds) setImmediate(() => controller.abort());
    return reports;
  };
  await watchStatus(fetchReports, screen, false, controller.signal);
  return readBufferedText(screen);
}

/** Watches until the output matches, and then presses Ctrl-C. */
async function watchUntil(pattern: RegExp, { clusterFile }: Cluster, ...uids: readonly Uid[]) {
  const program = new Program('client.ts', [...uids, '--watch', '--cluster', clusterFile]);
  program.onText(() => pattern.test(program.stdout) && program.signal('SIGINT'));
  assertPrints(await program.end(), pattern);
}

test('a status claims neither that a master is alive, nor that a server is stuck for good', () => {
  const follower = { ...STATUS, hasLeases: true, master: 'B' };
  assert.match(formatStatusReport('A', follower), /master +B, as far as it knows/);
  assert.match(formatStatusLine(['A', follower], 80), /follows B/);
  const stuck = { ...STATUS, rejoin: { votesFrom: 7, isStuck: true } };
  assert.match(formatStatusReport('A', stuck), /unless the chain reaches instance 7/);
  assert.match(formatStatusLine(['A', stuck], 100), /may be stuck/);
});

test('formatStatusReport wraps long rows at 80 columns, but never the value', () => {
  const heardMs = Object.fromEntries([...'BCDEFGHI'].map((uid) => [uid, 400]));
  const rejoin = { votesFrom: null, isStuck: true };
  const text = formatStatusReport('A', { ...STATUS, heardMs, rejoin });
  assert.doesNotMatch(text, /.{81}/);
  assert.match(text, /F 0\.4 s ago,\n {12}G 0\.4 s ago/);
  const value = 'one, '.repeat(30);
  assert.ok(formatStatusReport('A', { ...STATUS, value }).includes(value));
});
