/** Tests the parsing and validation of cluster files and server options. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { DEFAULT_CLUSTER } from '../../config.ts';
import { UsageError } from '../../src/io/cli/failure.ts';
import { findByName } from '../../src/io/cli/find-by-name.ts';
import { addressOf, parseCluster } from '../../src/io/cluster.ts';
import { readClusterFile } from '../../src/io/cluster-file.ts';
import { wantsColour } from '../../src/io/host/terminal.ts';
import { describeBindError } from '../../src/io/udp/open-socket.ts';
import { describeKind, findTraitConflict, type Kind, TRAITS } from '../../src/store/modes.ts';
import { temporaryDirectory } from '../support/processes.ts';
import { readServerOptions } from '../support/server-options.ts';

suite('A cluster configuration', () => {
  test('from config.ts is valid', () => {
    assert.doesNotThrow(() => parseCluster(DEFAULT_CLUSTER));
  });

  test('may have one server or nine, with names, IPv4 and IPv6 addresses', () => {
    assert.equal(parseCluster({ Q: 'three.example:1' }).get('Q')?.host, 'three.example');
    assert.deepEqual(parseCluster({ Q: '[0:0::1]:65535' }).get('Q'), { host: '::1', port: 65_535 });
    assert.equal(parseCluster(servers(9)).size, 9);
    const linkLocal = parseCluster({ Q: '[FE80::0:1%eth0]:1234' }).get('Q');
    assert.deepEqual(linkLocal, { host: 'fe80::1%eth0', port: 1_234 });
  });

  test('lists its servers in the order of their names, however it is written', () => {
    assert.deepEqual([...parseCluster({ B: 'b:1', A: 'a:1' }).keys()], ['A', 'B']);
  });

  test('may have lower-case names and stray whitespace', () => {
    const cluster = parseCluster({ 'b ': ' b.example: 2 ', a: 'a:1' });
    assert.deepEqual([...cluster], [...parseCluster({ A: 'a:1', B: 'b.example:2' })]);
  });

  const invalidCases: [string, unknown, RegExp][] = [
    ['is not an object', ['127.0.0.1:1234'], /must be an object/],
    ['is null', null, /must be an object/],
    ['is empty', {}, /names no server/],
    ['has ten servers', servers(10), /10 servers, but the maximum is 9/],
    ['has a two-letter server name', { AB: 'a:1' }, /invalid server name "AB"/],
    ['names a server twice', { A: 'a:1', a: 'a:2' }, /names server A twice/],
    ['has a string as its version', { version: '1.0', A: 'a:1' }, /must be a whole number/],
    [
      'has a server named __proto__',
      JSON.parse('{"__proto__": "a:1"}'),
      /invalid server name "__proto__"/,
    ],
    ['has a number for an address', { A: 1234 }, /address of A must be .* not 1234/],
    ['has an address without a port', { A: '10.0.0.1' }, /address of A/],
    ['has port 0', { A: '10.0.0.1:0' }, /address of A/],
    ['has a port above 65535', { A: '10.0.0.1:65536' }, /address of A/],
    ['has an IPv6 address without brackets', { A: '::1:1234' }, /address of A/],
    ['has a malformed IPv6 address', { A: '[1::2::3]:1234' }, /address of A/],
    ['has an empty IPv6 zone id', { A: '[fe80::1%]:1234' }, /address of A/],
    ['has a wildcard address', { A: '0.0.0.0:1234' }, /others can send to/],
    ['repeats an address', { A: '[::1]:1', B: '[0:0::1]:1' }, /A and B have the same address/],
  ];
  for (const [description, config, expected] of invalidCases) {
    test(`that ${description} is refused`, () => {
      assert.throws(() => parseCluster(config), expected);
    });
  }

  test('lists its servers in the error if an unknown server is requested', () => {
    const lookUp = () => addressOf(parseCluster(servers(2)), 'X');
    assert.throws(lookUp, /there is no server X in this cluster, only A, B/);
  });
});

suite('A cluster file', () => {
  const invalidFiles: [string, string, RegExp][] = [
    ['is not JSON', '{"A": ', /cannot be used: line 1 is not JSON/],
    ['has a bad address', '{\n// "B": "b:1",\n"A": "a:1",\n"B": "b"}', /line 4: the address of B/],
    ['repeats an address', '{"B": "a:1",\n"A": "a:1"}', /line 2: B and A have the same address/],
    ['is not a JSON object', '[]', /cannot be used: the cluster must be an object/],
  ];
  for (const [description, text, expected] of invalidFiles) {
    test(`that ${description} is rejected with an error that names the file`, (t) => {
      const file = join(temporaryDirectory(t), 'cluster.json');
      writeFileSync(file, text);
      assert.throws(() => readClusterFile(file), isUsageError(expected));
      assert.throws(() => readClusterFile(file), /cluster\.json/);
    });
  }

  test('that does not exist is a usage error', () => {
    const read = () => readClusterFile('no-such-file.json');
    assert.throws(read, isUsageError(/no-such-file\.json .* no such file or directory/));
  });
});

suite('The options of a server', () => {
  test('default to no master, no rejoin, no trace and no injected faults', () => {
    const options = readServerOptions(['A']);
    assert.equal(options.uid, 'A');
    assert.equal(options.isMaster, false);
    assert.equal(options.rejoins, false);
    assert.equal(options.traceFile, null);
    assert.deepEqual(options.faults, { drop: 0, duplicate: 0, minDelayMs: 0, maxDelayMs: 0 });
  });

  test('accept a wildcard address for --listen', () => {
    assert.equal(readServerOptions(['A']).listen, null);
    const { listen } = readServerOptions(['A', '--listen', '[::]:1234']);
    assert.deepEqual(listen, { host: '::', port: 1_234, origin: '--listen' });
  });

  test('include --master, -v, --no-color and the fault injection flags', () => {
    const faults = ['--drop', '0.25', '--duplicate', '1', '--delay', '5-50'];
    const options = readServerOptions(['B', '--master', '-v', '--no-color', ...faults]);
    assert.deepEqual(options.faults, { drop: 0.25, duplicate: 1, minDelayMs: 5, maxDelayMs: 50 });
    assert.deepEqual(
      [options.isMaster, options.isVerbose, options.isColoured],
      [true, true, false],
    );
  });

  test('enable colour only on a terminal, unless a flag or environment variable overrides', () => {
    const options = readServerOptions(['A']);
    assert.equal(wantsColour(options, true, {}), true);
    assert.equal(wantsColour(options, false, {}), false);
    assert.equal(wantsColour(options, true, { NO_COLOR: '1' }), false);
    assert.equal(wantsColour(options, true, { NO_COLOR: '' }), true);
    assert.equal(wantsColour(options, false, { FORCE_COLOR: '1', NO_COLOR: '1' }), true);
    assert.equal(wantsColour(options, true, { FORCE_COLOR: '0' }), false);
    const noColorOptions = readServerOptions(['A', '--no-color']);
    assert.equal(wantsColour(noColorOptions, true, { FORCE_COLOR: '1' }), false);
  });

  test('allow --rejoin only if the other servers can form a quorum', (t) => {
    for (const [count, others] of [
      [1, /there are none: see /],
      [2, /there is only one, which is not a quorum: see /],
      [3, null],
    ] as const) {
      const file = join(temporaryDirectory(t), 'cluster.json');
      writeFileSync(file, JSON.stringify(servers(count)));
      const read = () => readServerOptions(['A', '--rejoin', '--cluster', file, '--trust-network']);
      if (others === null) assert.equal(read().rejoins, true);
      else assert.throws(read, isUsageError(others));
    }
  });

  const invalidCases: [string[], RegExp][] = [
    [[], /missing required argument 'uid' \(which server this is, like A or D2\)/],
    [['X'], /no server X in config.ts, only A, B, C/],
    [['A', 'B'], /too many arguments: "B"; expected UID/],
    [['A', '--cluster', 'config.ts'], /leave it out to use config.ts/],
    [['A', '--state-dir', ''], /--state-dir needs a path/],
    [['A', '--frobnicate'], /unknown option '--frobnicate'/],
    [['A', '--trace'], /argument missing/],
    [['A', '--drop', '1.1'], /--drop must be a number from 0 to 1, not "1.1"/],
    [['A', '--drop=-0.1'], /--drop must be/],
    [['A', '--drop', ''], /--drop must be/],
    [['A', '--drop', '0x1'], /--drop must be/],
    [['A', '--duplicate', 'often'], /--duplicate must be/],
    [['A', '--listen', '1234'], /--listen must be like 10\.0\.0\.1:1234 or .*, not "1234"/],
    [['A', '--time', 'long'], /--time must be short or full, not "long"/],
    [['A', '--keep-links', '9'], /--keep-links requires --store/],
    [['A', '--store', '--keep-links', '0'], /--keep-links must be .*, not "0"/],
    [['A', '--store', '--keep-links', 'all'], /--keep-links must be .*, not "all"/],
    [['A', '--delay', '50'], /--delay must be two whole numbers/],
    [['A', '--delay', '50-5'], /--delay must be/],
    [['A', '--delay', '0-60001'], /up to 60000/],
  ];
  for (const [args, expected] of invalidCases) {
    test(`reject ${JSON.stringify(args)} with a one-line error`, () => {
      assert.throws(() => readServerOptions(args), isUsageError(expected));
    });
  }
});

function servers(count: number): Record<string, string> {
  const uids = [...'ABCDEFGHIJ'].slice(0, count);
  return Object.fromEntries(uids.map((uid, index) => [uid, `10.0.0.1:${index + 1}`]));
}

function isUsageError(expected: RegExp) {
  return (error: unknown) => {
    assert.ok(error instanceof UsageError);
    assert.equal(error.exitCode, 2);
    assert.match(error.message, expected);
    assert.doesNotMatch(error.message, /\n/);
    return true;
  };
}

test('every option that names a server accepts lower case and stray whitespace', () => {
  const options = readServerOptions([' a', '--master', '--prefer', 'b ']);
  assert.deepEqual([options.uid, options.preferred], ['A', 'B']);
  const joining = readServerOptions(['d', '--join', 'a=127.0.0.1:1', '--listen', '127.0.0.1:2']);
  assert.deepEqual([joining.uid, joining.join], ['D', 'A']);
});

test('an unknown-server or port-in-use error says where the addresses are configured', (t) => {
  const file = join(temporaryDirectory(t), 'five.json');
  writeFileSync(file, JSON.stringify(servers(5)));
  assert.throws(() => readServerOptions(['F', '--cluster', file]), /F in the cluster file .*five/);
  const inUse = Object.assign(new Error(), { code: 'EADDRINUSE' });
  const advice = (...args: string[]) => {
    const { listen, cluster } = readServerOptions(['A', ...args]);
    return describeBindError(inUse, listen ?? addressOf(cluster, 'A'));
  };
  assert.match(advice(), /choose a different port in config\.ts$/);
  assert.match(
    advice('--cluster', file),
    /choose a different port in the cluster file .*five\.json$/,
  );
  assert.match(advice('--listen', '127.0.0.1:2'), /choose a different port in --listen$/);
});

test('EACCES is blamed on a privileged port only if the port is below 1024', () => {
  const denied = Object.assign(new Error(), { code: 'EACCES' });
  const advice = (port: number) => describeBindError(denied, { host: '127.0.0.1', port });
  assert.match(advice(1_023), /choose a port above 1023/);
  assert.match(advice(1_024), /reserves or blocks 127\.0\.0\.1:1024 .*: choose another port$/);
});

test('--prefer is rejected without --master, or if its server is not in the cluster', () => {
  const options = (...args: string[]) => readServerOptions(['A', ...args]);
  assert.equal(options('--master', '--prefer', 'B').preferred, 'B');
  assert.equal(options('--master').preferred, null);
  assert.throws(() => options('--prefer', 'B'), /^Error: --prefer requires --master/);
  assert.throws(() => options('--master', '--prefer', 'X'), /X/);
});

test('a server uses a journal only if it is run with --store or --journal', () => {
  const hasJournal = (...args: string[]) => readServerOptions(['A', ...args]).hasJournal;
  assert.deepEqual(
    [hasJournal(), hasJournal('--store'), hasJournal('--journal')],
    [false, true, true],
  );
});

test('an unknown name in an option is rejected, with the valid names', () => {
  const rows = ['lost disks', 'slow disks', 'loss'].map((name) => ({ name }));
  assert.equal(findByName('--faults', 'loss', rows), rows[2]);
  assert.throws(
    () => findByName('--faults', 'lost-disk', rows),
    isUsageError(/^unknown --faults name "lost-disk"; use one of: lost disks, slow disks, loss$/),
  );
});

test('findTraitConflict rejects incompatible features; describeKind names valid sets', () => {
  const kinds: readonly (readonly [Kind, says: string])[] = [
    [{}, 'servers without leases'],
    [{ leases: true, store: true, members: true }, 'stores with leases, whose members change'],
    [{ leaderless: true, thrifty: true }, 'servers without a leader, thrifty'],
  ];
  for (const [kind, expected] of kinds) {
    assert.equal(findTraitConflict(kind), null);
    assert.equal(describeKind(kind), expected);
  }
  const conflictMessage =
    '--leaderless cannot be used with --master: a leaderless cluster has no master';
  assert.equal(findTraitConflict({ leases: true, leaderless: true }), conflictMessage);
  const traits = TRAITS.map(({ name }) => name);
  for (const { needs, excludes = {} } of TRAITS) {
    const others = [...Object.keys(excludes), ...(needs === undefined ? [] : [needs])];
    for (const other of others)
      assert.ok(
        traits.some((name) => name === other),
        other,
      );
  }
});
