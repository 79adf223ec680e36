/** End-to-end tests of server and client: bad input, failing disks, startup and shutdown. */

import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { isLease } from '../../src/chain.ts';
import { MAX_VALUE_BYTES } from '../../src/fields.ts';
import {
  type Cluster,
  client,
  type Exit,
  Program,
  prepareCluster,
  run,
  type Server,
  sendBytes,
  startCluster,
  temporaryDirectory,
} from '../support/processes.ts';
import { transpileText } from '../tools/transpile.ts';

suite('The client', () => {
  test('sends values with any characters, up to the size limit, intact', async (t) => {
    const cluster = await startCluster(t);
    const specialCharacters = '\u001b[2J\u0007\n\u202e "quoted" \\ 🦉 __proto__';
    await client(cluster, 'A', specialCharacters);
    await cluster.waitFor('agreement', () => cluster.agreesOn(specialCharacters));
    const longest = 'x'.repeat(MAX_VALUE_BYTES - 2);
    await client(cluster, 'A', longest);
    await cluster.waitFor('agreement', () => cluster.agreesOn(longest));
    const { stdout } = cluster.server('A').program;
    assert.match(stdout, /\\x1b/);
    for (const character of ['\u001b', '\u0007', '\u202e']) {
      assert.equal(stdout.includes(character), false);
    }
  });

  test('refuses a value that is one byte too long, and names the limit in its help', async () => {
    const exit = await run('client.ts', 'A', 'x'.repeat(MAX_VALUE_BYTES - 1));
    assertFails(exit, 2, /32769 bytes.* limit is 32768 bytes/);
    assert.match((await run('client.ts', '--help', 'all')).stdout, /32768 bytes/);
  });

  test('reports an error if no server is listening', async (t) => {
    const cluster = await prepareCluster(t);
    const exit = await client(cluster, 'A', 'hello', '--timeout', '100');
    assertFails(exit, 1, /the request was not sent; check that servers run at 127\.0\.0\.1:/);
  });

  test('lists the valid server names if it is given an unknown one', async () => {
    assertFails(
      await run('client.ts', 'X', 'hello'),
      1,
      /no server X .* none of the servers A, B, C has /,
    );
    assertFails(await run('client.ts', 'A'), 2, /no value was given/);
  });
});

suite('A server', () => {
  test('creates its state directory with mode 0700 and its file with mode 0600', async (t) => {
    const cluster = await startCluster(t, { uids: ['A'] });
    await cluster.propose('A', 'hello');
    await cluster.waitFor('agreement', () => cluster.agreesOn('hello'));
    assert.equal(statSync(cluster.stateDirectory).mode & 0o777, 0o700);
    assert.equal(statSync(cluster.server('A').stateFile).mode & 0o777, 0o600);
  });

  test('refuses wrong arguments with exit code 2', async () => {
    assertFails(await run('server.ts', 'X'), 2, /no server X .* only A, B, C/);
    assertFails(await run('server.ts', 'A', '--drop', '2'), 2, /--drop must be/);
    assertFails(await run('server.ts', 'A', '--cluster', 'nowhere'), 2, /nowhere cannot be used/);
    assertFails(await run('server.ts', 'A', '--nonsense'), 2, /unknown option '--nonsense'/);
  });

  test('refuses to start if already running, and leaves the state untouched', async (t) => {
    const cluster = await startCluster(t, { uids: ['A'] });
    const second = await run('server.ts', ...cluster.server('A').commandLine());
    assertFails(second, 1, /127\.0\.0\.1:[0-9]+ is in use: is this server running already\?/);
    await cluster.propose('A', 'hello');
    await cluster.waitFor('agreement', () => cluster.agreesOn('hello'));
  });

  test('refuses to listen on an address that is not local', async (t) => {
    const cluster = await prepareCluster(t, { uids: ['A'] });
    const foreignAddress = `192.0.2.1:${cluster.server('A').port}`; // reserved for examples
    writeFileSync(cluster.clusterFile, JSON.stringify({ A: foreignAddress }));
    const exit = await run('server.ts', ...cluster.server('A').commandLine('--trust-network'));
    assertFails(exit, 1, /192\.0\.2\.1:\d+ does not belong to this machine.* with --listen$/m);
  });
});

suite('A server exits and leaves its state file unchanged if the file is:', () => {
  const validState = {
    uid: 'A',
    instanceNumber: 5,
    currentValue: 'old',
    lease: null,
    latestUpdateIds: { A: 'A-00000000-4' },
    requests: [],
    forgottenUpTo: 0,
    promisedId: { number: 7, uid: 'C' },
    acceptedId: { number: 7, uid: 'C' },
    acceptedValue: { update: 'x', id: 'C-00000000-1' },
  };
  const invalidStates: [string, string, RegExp][] = [
    ['empty', '', /it is empty/],
    ['truncated', JSON.stringify(validState).slice(0, -20), /it is not JSON/],
    ['not JSON', 'hello', /it is not JSON/],
    ['the JSON value null', 'null', /does not hold a JSON object/],
    ['from another server', JSON.stringify({ ...validState, uid: 'B' }), /belongs to server "B"/],
    [
      'inconsistent: the promised id is below the accepted id',
      JSON.stringify({ ...validState, promisedId: { number: 6, uid: 'C' } }),
      /its promised id is lower than its accepted id/,
    ],
    [
      'from another cluster',
      JSON.stringify({ ...validState, members: ['A', 'B', 'C', 'D', 'E'] }),
      /its state belongs to cluster A B C D E, not A B C\nTo keep the data, list/,
    ],
    [
      'corrupt: wrong checksum',
      JSON.stringify({ checksum: '0123456789abcdef', ...validState, members: ['A', 'B', 'C'] }),
      /its checksum is wrong: the content changed after it was saved/,
    ],
    [
      'missing its accepted value',
      JSON.stringify({ ...validState, acceptedValue: null }),
      /without a value/,
    ],
    ['missing a field', JSON.stringify({ ...validState, lease: undefined }), /lease is missing/],
  ];
  for (const [title, text, pattern] of invalidStates) {
    test(title, async (t) => {
      const { server, exit } = await startWithState(await prepareCluster(t), (path) => {
        writeFileSync(path, text);
      });
      assertFails(exit, 1, pattern);
      assert.match(exit.stderr, /A\.json/);
      assert.equal(readFileSync(server.stateFile, 'utf8'), text);
    });
  }

  test('a symbolic link', async (t) => {
    const cluster = await prepareCluster(t);
    const target = join(cluster.directory, 'elsewhere.json');
    writeFileSync(target, JSON.stringify(validState));
    const { exit } = await startWithState(cluster, (path) => symlinkSync(target, path));
    assertFails(exit, 1, /it is a symbolic link/);
    assert.equal(readFileSync(target, 'utf8'), JSON.stringify(validState));
  });

  test('(control case: with a valid file, the server starts normally)', async (t) => {
    const cluster = await prepareCluster(t);
    mkdirSync(cluster.stateDirectory);
    writeFileSync(cluster.server('A').stateFile, JSON.stringify(validState));
    const server = cluster.server('A');
    await server.start();
    // The file is from an early version, without members or checksum. The server adds both.
    await cluster.waitFor('its members', () => String(server.state?.members) === 'A,B,C');
    assert.match(readFileSync(server.stateFile, 'utf8'), /^\{"checksum":"[0-9a-f]{16}"/);
  });
});

suite('Servers that were started with different cluster files', () => {
  test('reject each other, say why, and cannot be merged afterwards', async (t) => {
    const cluster = await prepareCluster(t);
    const [a, b, c] = cluster.servers;
    assert.ok(a && b && c);
    // This cluster file names only C, which is then a quorum of its own.
    const singleServerFile = join(cluster.directory, 'alone.json');
    writeFileSync(singleServerFile, JSON.stringify({ C: `127.0.0.1:${c.port}` }));
    await c.start('--cluster', singleServerFile);
    await cluster.propose('C', 'hallo');
    await c.waitFor('the value', () => c.state?.currentValue === 'hallo');

    await Promise.all([a.start(), b.start()]);
    await c.waitForEvent('the rejection of a message from A', (event) => {
      const isFromA = event.event === 'reject' && event.from === `127.0.0.1:${a.port}`;
      return isFromA && event.why === 'its cluster is A B C, ours is C';
    });
    await c.interrupt();
    const exit = await run('server.ts', ...c.commandLine());
    assertFails(
      exit,
      1,
      /C\.json cannot be used: its state belongs to cluster C, not A B C\nTo keep the data/,
    );
  });
});

suite('A server exits with an error if', () => {
  test('the state directory cannot be created', async (t) => {
    const cluster = await prepareCluster(t);
    writeFileSync(cluster.stateDirectory, 'a file, not a directory');
    const exit = await run('server.ts', ...cluster.server('A').commandLine());
    assertFails(
      exit,
      1,
      /state directory .* cannot be used: .*; only a new server may use another --state-dir/,
    );
    const inside = await run('server.ts', 'A', '--state-dir', join(cluster.stateDirectory, 'in'));
    assertFails(inside, 1, /not a directory/);
  });

  test('the trace file cannot be opened', async (t) => {
    const cluster = await prepareCluster(t);
    const exit = await run('server.ts', ...cluster.server('A').commandLine('--trace', '/no/such'));
    assertFails(exit, 1, /trace file \/no\/such cannot be written: no such file or directory/);
  });

  test('the trace file cannot grow', async (t) => {
    const cluster = await prepareCluster(t);
    const exit = await startOnFullDisk(cluster.server('A').commandLine()).end();
    assertFails(exit, 1, /trace file .*A\.ndjson cannot be written: file too large \(EFBIG\)/);
    assert.equal(cluster.server('A').state, null);
  });

  test('the state file cannot grow (and the server sends no unsaved proposal)', async (t) => {
    const cluster = await startCluster(t, { uids: ['A', 'B'] });
    const long = 'x'.repeat(2_000); // from now on, only the state file is above 1 KiB
    await cluster.propose('A', long);
    await cluster.waitFor('agreement', () => cluster.agreesOn(long));
    await cluster.server('A').interrupt();
    const states = cluster.states();
    const flags = ['--cluster', cluster.clusterFile, '--state-dir', cluster.stateDirectory];
    const program = startOnFullDisk(['A', ...flags], 1);
    await program.waitForOutput(/ start +#/);
    await cluster.propose('A', 'hello');
    const exit = await program.end();
    assertFails(exit, 1, /state file .*A\.json cannot be written: file too large \(EFBIG\)/);
    assert.doesNotMatch(exit.stdout, /prepare/);
    assert.deepEqual(cluster.states(), states);
  });
});

suite('Server shutdown', () => {
  test('exits with 0 on one Ctrl-C while the server is leaving the cluster', async (t) => {
    const cluster = await prepareCluster(t, { uids: ['A'] });
    const file = join(cluster.directory, 'leaving.mjs');
    const source = `
      import { PlainReplica } from "./src/simulator/world/replicas.ts";
      import { openReplica } from "./src/io/host/open-replica.ts";
      import { main, ProcessHost } from "./src/programs/server/main.ts";
      await main(async (options) => {
        const host = new ProcessHost(options);
        await openReplica(class extends PlainReplica { retire() {} }, options, host);
        host.leave();
      });`;
    await transpileText(source, file);
    const program = new Program(file, cluster.server('A').commandLine());
    await program.waitForOutput(/no longer a member/);
    program.signal('SIGINT');
    assert.equal((await program.end()).code, 0);
  });

  test('is immediate after a second Ctrl-C', async (t) => {
    const cluster = await startCluster(t, { uids: ['A', 'B'] });
    const server = cluster.server('A');
    await cluster.server('B').kill();
    await cluster.propose('A', 'waits for a quorum that is not there');
    await server.waitForEvent('the value to be queued', ({ event }) => event === 'update');
    server.program.signal('SIGINT');
    await server.waitFor('the shutdown notice', () =>
      server.program.stdout.includes('Ctrl-C again'),
    );
    const exit = await server.interrupt();
    assert.deepEqual([exit.code, exit.stderr], [130, '']);
  });

  test('is not delayed forever by a value that cannot be chosen', async (t) => {
    const cluster = await startCluster(t, { uids: ['A', 'B'] });
    const server = cluster.server('A');
    await cluster.server('B').kill();
    await cluster.propose('A', 'waits for a quorum that is not there');
    await server.waitForEvent('the value to be queued', ({ event }) => event === 'update');
    assert.equal((await server.interrupt()).code, 0);
    assert.ok(server.events.some((event) => event.event === 'update' && event.what === 'lost'));
  });

  test('releases the lease, so that another server can take over at once', async (t) => {
    const cluster = await startCluster(t, { master: true });
    const first = await cluster.waitFor('a master', () => cluster.servers.find(isMaster));
    await first.interrupt();
    const others = cluster.servers.filter((server) => server !== first);
    await cluster.waitFor('a successor', () => others.find(isMaster));
    const links = others.flatMap(({ events }) => {
      return events.flatMap((event) => (event.event === 'chosen' ? [event.value] : []));
    });
    assert.ok(links.some((link) => isLease(link) && link.lease === null));
  });

  test('is not triggered when the stdout pipe is closed', async (t) => {
    const cluster = await startCluster(t, { uids: ['A'] });
    const server = cluster.server('A');
    server.program.closeStdout();
    for (const value of ['hello', 'and', 'goodbye']) {
      await cluster.propose('A', value);
      await server.waitFor(value, () => server.state?.currentValue === value);
    }
    const exit = await server.interrupt();
    assert.deepEqual([exit.code, exit.stderr], [0, '']);
  });
});

test('a flood of rejected datagrams is rate-limited in the trace', async (t) => {
  const cluster = await startCluster(t, { uids: ['A'] });
  const server = cluster.server('A');
  for (let sent = 0; sent < 500; sent += 1) await sendBytes(server.port, 'noise');
  await server.waitForEvent('the count of suppressed rejections', (event) => {
    return event.event === 'reject' && /and [0-9]+ more/.test(event.why);
  });
  const rejects = server.events.filter(({ event }) => event === 'reject');
  assert.ok(rejects.length < 100, `${rejects.length} lines for 500 datagrams`);
});

test('simulate --break exits with 1 if the injected bug causes no violation', async () => {
  const { code, stdout } = await run(
    'src/programs/simulate/simulate.ts',
    '--break',
    'first-value',
    '--seed',
    '1',
  );
  assert.equal(code, 1);
  assert.match(stdout, /^1 seed, no violation/m);
  assert.match(stdout, /^the injected bug caused no violation: try more seeds/m);
});

test('simulate --break suggests the closest name for an unknown rule', async () => {
  const exit = await run('src/programs/simulate/simulate.ts', '--break', 'amnesa');
  assertFails(exit, 2, /^error: unknown --break name "amnesa"; --help lists the names$/m);
});

test('simulate refuses to start if its trace would overwrite an unrelated file', async (t) => {
  const cwd = temporaryDirectory(t);
  writeFileSync(join(cwd, 'violation.ndjson'), 'my notes\n');
  const exit = await new Program('src/programs/simulate/simulate.ts', ['--seed', '1'], {
    cwd,
  }).end();
  assertFails(exit, 1, /violation\.ndjson exists, and is not the trace of an earlier run/);
  assert.equal(exit.stdout, '');
});

test('a program terminates with SIGINT when its stdout pipe is closed', async () => {
  const program = new Program('src/programs/simulate/simulate.ts', ['--seeds', '1-5']);
  program.closeStdout();
  const { signal, stderr } = await program.end();
  assert.deepEqual([signal, stderr], ['SIGINT', '']);
});

function assertFails({ code, stdout, stderr }: Exit, exitCode: number, pattern: RegExp): void {
  assert.equal(code, exitCode, stderr);
  assert.match(stderr, pattern);
  assert.match(stderr, /^error: .+\n(?:To .*\n(?:.+\n)*)?$/, 'expected one error, then advice');
  assert.doesNotMatch(stdout, /\n {4}at /, 'no stack');
}

/** Starts a server that cannot write a byte into any file, even as root. */
function startOnFullDisk(args: readonly string[], maxKiB = 0): Program {
  const script = `trap "" XFSZ; ulimit -f ${maxKiB}; exec "$0" "$@"`;
  const node = ['bash', '-c', script, process.execPath];
  return new Program('server.ts', args, { node });
}

async function startWithState(cluster: Cluster, write: (path: string) => void) {
  const server = cluster.server('A');
  mkdirSync(cluster.stateDirectory);
  write(server.stateFile);
  return { server, exit: await run('server.ts', ...server.commandLine()) };
}

function isOwnLease(event: Server['events'][number]): boolean {
  return event.event === 'lease' && event.what === 'ours';
}

function isMaster({ events }: Server): boolean {
  return events.some(isOwnLease);
}
