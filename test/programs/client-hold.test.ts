/**
 * Tests `client.ts --hold`, which runs a command while holding a lock, mostly against a fake store.
 */
import assert from 'node:assert/strict';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { KeyValue } from '../../src/beyond/store/key-value.ts';
import type { Inquiry, Outcome } from '../../src/client/session.ts';
import { masterlessMs } from '../../src/learn/simulation/lost-master.ts';
import {
  type Ask,
  hold,
  LOST_EXIT_CODE,
  SURVIVES_MASTER_MS,
} from '../../src/programs/client/hold.ts';
import { readClientOptions } from '../../src/programs/client/options.ts';
import { NEEDS_SH } from '../support/platform.ts';
import { Program, startCluster } from '../support/processes.ts';

const UNKNOWN = { outcome: 'unknown', lastWord: 'no server has answered' } as const;

/** A fake store that answers immediately, but times out on the lines that `silent` selects. */
class FakeStore {
  readonly machine = new KeyValue();
  readonly lines: string[] = [];
  silent: (line: string) => boolean = () => false;

  /** Whether the store reports that it uses a master. */
  hasLeases = false;

  readonly ask: Ask = async (inquiry: Inquiry, timeoutMs: number): Promise<Outcome> => {
    if (inquiry.type === 'status') return this.#status;
    const line = inquiry.type === 'request' ? inquiry.value : 'query' in inquiry && inquiry.query;
    if (line === false) throw new Error('it asks for something else');
    if (line !== 'size') this.lines.push(line); // `size` only asks whether there is a store
    if (this.silent(line)) {
      await new Promise((later) => setTimeout(later, timeoutMs));
      return UNKNOWN;
    }
    const instanceNumber = this.lines.length;
    const of = { requestId: '0000000000000001-1-1', instanceNumber };
    if (inquiry.type !== 'request') {
      const found = this.machine.query(line);
      const reply = { type: 'found', ...of, found, isCurrent: false } as const;
      return { outcome: 'answered', server: 'A', reply };
    }
    const answer = this.machine.apply(line, instanceNumber);
    return { outcome: 'answered', server: 'A', reply: { type: 'answered', ...of, answer } };
  };

  get #status(): Outcome {
    const of = { requestId: '0000000000000001-1-1', instanceNumber: 1, value: null, waiting: 0 };
    const ids = { promisedId: null, acceptedId: null, master: null };
    const times = { leaseLeftMs: 0, uptimeMs: 0, heardMs: {} };
    const { hasLeases } = this;
    const reply = { type: 'status_report', ...of, ...ids, ...times, hasLeases, log: null } as const;
    return { outcome: 'answered', server: 'A', reply };
  }

  /** Counts the received lines that start with this verb. */
  count(verb: string): number {
    return this.lines.filter((line) => line.startsWith(`${verb} `)).length;
  }
}

function quiet(t: TestContext): string[] {
  const said: string[] = [];
  t.mock.method(console, 'error', (line: string) => said.push(line));
  return said;
}

const sh = (script: string) => ['sh', '-c', script];

test('hold passes the fencing token, renews, and returns the exit code', NEEDS_SH, async (t) => {
  const said = quiet(t);
  const directory = mkdtempSync(join(tmpdir(), 'hold-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const played = new FakeStore();
  const file = join(directory, 'out');
  const command = sh(`echo "$LOCK_NAME $LOCK_TOKEN" > ${file}; sleep 1.5; exit 7`);
  assert.equal(await hold(played.ask, { name: 'job', forMs: 3_000, command }, 5_000), 7);
  assert.equal(readFileSync(file, 'utf8'), 'job 1\n');
  assert.ok(played.count('renew') >= 1);
  assert.equal(played.machine.query('lock job'), null);
  assert.deepEqual(said, ['holds job with token 1']);
});

test('hold ends the command and its children if the lock is lost', NEEDS_SH, async (t) => {
  const said = quiet(t);
  const played = new FakeStore();
  played.silent = (line) => {
    if (line.startsWith('renew')) played.machine.apply(`unlock job 1`, 100);
    return false;
  };
  const holding = { name: 'job', forMs: 3_000, command: sh('sleep 60 & wait') };
  assert.equal(await hold(played.ask, holding, 5_000), LOST_EXIT_CODE);
  assert.equal(said.at(-1), 'error: job is lost: the lock is not held');
  assert.equal(played.count('unlock'), 0);
});

test('hold kills a command that ignores SIGTERM if no server answers', NEEDS_SH, async (t) => {
  const said = quiet(t);
  const played = new FakeStore();
  played.silent = (line) => line.startsWith('renew');
  const beganMs = performance.now();
  const holding = {
    name: 'job',
    forMs: 1_000,
    command: sh('trap "" TERM; sleep 60 & wait; sleep 60'),
  };
  assert.equal(await hold(played.ask, holding, 5_000), LOST_EXIT_CODE);
  const tookMs = performance.now() - beganMs;
  assert.ok(tookMs > 700, `${tookMs}`);
  assert.match(`${said.at(-1)}`, /it was not renewed in time$/);
});

test('hold acquires its lock although the first reply is lost', NEEDS_SH, async (t) => {
  quiet(t);
  const played = new FakeStore();
  played.silent = (line) => {
    const isFirst = line.startsWith('lock') && played.count('lock') === 1;
    if (isFirst) played.machine.apply(line, 1); // the lock is taken, but the answer is lost
    return isFirst;
  };
  const holding = { name: 'job', forMs: 3_000, command: sh('exit 0') };
  assert.equal(await hold(played.ask, holding, 5_000), 0);
  assert.equal(played.count('lock'), 2);
  assert.equal(played.machine.query('lock job'), null);
});

test('hold requests the lock again if the reply comes too late', NEEDS_SH, async (t) => {
  quiet(t);
  const played = new FakeStore();
  played.silent = (line) => {
    const isFirst = line.startsWith('lock') && played.count('lock') === 1;
    const untilMs = performance.now() + (isFirst ? 1_100 : 0);
    while (performance.now() < untilMs); // blocks the event loop
    return false;
  };
  const holding = { name: 'job', forMs: 3_000, command: sh('exit 0') };
  assert.equal(await hold(played.ask, holding, 5_000), 0);
  assert.equal(played.count('lock'), 2);
});

test('hold ends the processes that a command leaves behind', NEEDS_SH, async (t) => {
  quiet(t);
  const directory = mkdtempSync(join(tmpdir(), 'hold-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'left behind');
  const command = sh(`(sleep 1; touch '${file}') &`);
  assert.equal(await hold(new FakeStore().ask, { name: 'job', forMs: 1_000, command }, 1_000), 0);
  await new Promise((later) => setTimeout(later, 1_200));
  assert.equal(existsSync(file), false);
});

test('hold waits for a taken lock, and fails if it stays taken', NEEDS_SH, async (t) => {
  const said = quiet(t);
  const played = new FakeStore();
  played.machine.apply('lock job bob 5000', 1);
  const command = sh('exit 0');
  const never = hold(played.ask, { name: 'job', forMs: 1_000, command }, 400);
  await assert.rejects(never, {
    exitCode: 125,
    message: /did not get job in time: held by bob, token 1/,
  });
  assert.equal(said[0], 'waiting for job: held by bob, token 1');
  setTimeout(() => played.machine.apply('unlock job 1', 1_000), 300);
  assert.equal(await hold(played.ask, { name: 'job', forMs: 1_000, command }, 5_000), 0);
});

test('hold releases its lock if the command cannot be started', NEEDS_SH, async (t) => {
  quiet(t);
  const played = new FakeStore();
  const holding = { name: 'job', forMs: 1_000, command: ['/there/is/no/such/command'] };
  assert.equal(await hold(played.ask, holding, 5_000), 127);
  assert.equal(played.machine.query('lock job'), null);
});

test('a command does not outlive a client that is killed', NEEDS_SH, async (t) => {
  const cluster = await startCluster(t, { uids: ['A'], flags: ['--store'] });
  const client = new Program('client.ts', [
    ...['A', '--hold', 'job', '--cluster', cluster.clusterFile],
    ...['--', 'sh', '-c', 'trap "" TERM HUP; echo began; sleep 30; echo went on'],
  ]);
  const begun = new Promise((begin) => {
    client.onText(() => client.stdout.includes('began') && begin(null));
  });
  await Promise.race([begun, client.exited]);
  client.signal('SIGKILL');
  // `end` also waits until the command closes its output: long before it would end by itself.
  const { signal } = await client.end(60_000);
  assert.deepEqual([signal, client.stdout], ['SIGKILL', 'began\n']);
});

test('hold warns if --for is too short to survive a master failover', NEEDS_SH, async (t) => {
  const said = quiet(t);
  const played = new FakeStore();
  const command = sh('exit 0');
  const warning = /^warning: with --for 10000, .*master is lost.*--for 30000 outlasts that$/;
  for (const [hasLeases, forMs, isWarned] of [
    [true, 10_000, true],
    [true, SURVIVES_MASTER_MS, false],
    [false, 10_000, false],
  ] as const) {
    played.hasLeases = hasLeases;
    assert.equal(await hold(played.ask, { name: 'job', forMs, command }, 1_000), 0);
    assert.equal(
      said.splice(0).some((line) => warning.test(line)),
      isWarned,
    );
  }
});

test('the recommended --for outlasts a worst-case master failover', () => {
  const [renewedAfterMs, graceMs] = [SURVIVES_MASTER_MS / 3, 2_000];
  const leftMs = SURVIVES_MASTER_MS - renewedAfterMs - graceMs;
  for (let seed = 1; seed <= 10; seed += 1) {
    const withoutMs = masterlessMs('it is killed when half of its renewal is sent', 3, seed);
    assert.ok(withoutMs < leftMs, `${withoutMs}`);
  }
});

test('hold sends no lock command to a server without a store', async () => {
  const asked: Inquiry[] = [];
  const ask: Ask = async (inquiry) => {
    asked.push(inquiry);
    return { outcome: 'refused', lastWord: 'A says: this server is not a store' };
  };
  const holding = { name: 'job', forMs: 30_000, command: sh('exit 0') };
  const why = /^refused permanently: A says: this server is not a store$/;
  await assert.rejects(hold(ask, holding, 5_000), { exitCode: 125, message: why });
  assert.ok(asked.every(({ type }) => type !== 'request'));
});

test('the client parses the options of --hold, and rejects invalid ones', () => {
  const read = (...args: string[]) => readClientOptions(args, 'keys').task;
  assert.deepEqual(read('A', '--hold', 'job', '--', 'echo', '--', '--wait'), {
    kind: 'hold',
    name: 'job',
    forMs: 30_000,
    command: ['echo', '--', '--wait'],
  });
  assert.deepEqual(read('--any', '--hold=job', '--for', '2000', '--', 'true'), {
    kind: 'hold',
    name: 'job',
    forMs: 2_000,
    command: ['true'],
  });
  const wrong: readonly [RegExp, ...string[]][] = [
    [/needs a command/, 'A', '--hold', 'job'],
    [/needs a command/, 'A', '--hold', 'job', '--'],
    [/takes no value/, 'A', 'value', '--hold', 'job', '--', 'true'],
    [/takes no value/, 'A', '--hold', 'job', '--read', '--', 'true'],
    [/1 to 64/, 'A', '--hold', 'a b', '--', 'true'],
    [/1 to 64/, 'A', '--hold', 'x'.repeat(65), '--', 'true'],
    [/from 1000 to 86400000/, 'A', '--hold', 'job', '--for', '0', '--', 'true'],
    [/from 1000 to 86400000/, 'A', '--hold', 'job', '--for', '31536000000', '--', 'true'],
    [/--for requires --hold/, 'A', 'value', '--for', '5000'],
    [/no server is named/, '--hold', 'job', '--', 'true'],
  ];
  for (const [why, ...args] of wrong) assert.throws(() => read(...args), why);
});
