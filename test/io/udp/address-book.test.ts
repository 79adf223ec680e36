/**
 * Tests `AddressBook`, which re-resolves host names without delaying messages to known addresses.
 */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { suite, type TestContext, test } from 'node:test';
import { formatAddress, parseCluster } from '../../../src/io/cluster.ts';
import { LOOPBACK } from '../../../src/io/processes/free-port.ts';
import {
  AddressBook,
  type Lookup,
  MAX_LOOKUP_BACKOFF_MS,
  MIN_REFRESH_INTERVAL_MS,
  SILENT_AFTER_MS,
} from '../../../src/io/udp/address-book.ts';
import { TimerQueue } from '../../../src/simulator/world/timer-queue.ts';
import { longTest } from '../../support/extent.ts';
import { client, hasIpv6, prepareCluster, run } from '../../support/processes.ts';
import { evaluateConstant } from '../../support/sources.ts';

const MAX_EXTRA_PAUSE_MS = evaluateConstant('src/io/udp/address-book.ts', 'MAX_EXTRA_PAUSE_MS');
const NAMED_CLUSTER = parseCluster({ B: 'b.example:1', C: 'c.example:2' });
const B_ADDRESSES = ['10.0.0.2'];
const C_ADDRESSES = ['10.0.0.3'];

/**
 * Creates an address book with a fake clock and a fake DNS. Tests may change the DNS records in
 * `hosts`; an empty list means that the name is not found, and a promise delays the answer.
 */
function openBook(
  cluster = NAMED_CLUSTER,
  bAddresses: readonly string[] = B_ADDRESSES,
  cAddresses: readonly string[] = C_ADDRESSES,
  checksSenders = false,
) {
  const hosts: Record<string, readonly string[] | Promise<string[]>> = {
    'b.example': bAddresses,
    'c.example': cAddresses,
  };
  const timers = new TimerQueue();
  let nowMs = 0;
  const lookups: [number, string][] = [];
  const reports: string[] = [];
  const lookup: Lookup = async (host) => {
    lookups.push([nowMs, host]);
    const found = (await hosts[host]) ?? [];
    if (found.length === 0) throw new Error('unknown host');
    return found;
  };
  const book = new AddressBook(cluster, {
    lookup,
    checksSenders,
    now: () => nowMs,
    after: (delayMs, act) => {
      const entry = timers.add(nowMs + delayMs, act);
      return {
        cancel: () => {
          entry.act = null;
        },
      };
    },
    tell: ({ why, againMs }) => reports.push(againMs === null ? why : `${why} (${againMs})`),
  });
  /** Advances the clock, and waits for every lookup that becomes due. */
  const advance = async (ms: number) => {
    const untilMs = nowMs + ms;
    while (timers.nextAtMs <= untilMs) {
      nowMs = timers.nextAtMs;
      timers.pop()?.act?.();
      await new Promise(setImmediate);
    }
    nowMs = untilMs;
  };
  const addresses = (uid: string) => book.addressesOf(uid).map(formatAddress);
  return { book, hosts, lookups, reports, advance, addresses };
}

/** Makes every name lookup fail, without asking a resolver, in the programs that `t` starts. */
function failNameLookups(t: TestContext): void {
  const preload = `
    import dns from 'node:dns/promises';
    import { syncBuiltinESMExports } from 'node:module';
    dns.lookup = async (host) => {
      if (host === '${LOOPBACK}') return [{ address: host }];
      throw new Error('getaddrinfo ENOTFOUND ' + host);
    };
    syncBuiltinESMExports();`;
  const before = process.env['NODE_OPTIONS'] ?? '';
  const url = `data:text/javascript,${encodeURIComponent(preload)}`;
  process.env['NODE_OPTIONS'] = `${before} --import="${url}"`;
  t.after(() => {
    process.env['NODE_OPTIONS'] = before;
  });
}

suite('A cluster of real servers', () => {
  test('keeps serving if one server’s host does not resolve, and reports it', async (t) => {
    const cluster = await prepareCluster(t);
    const a = cluster.server('A');
    const b = cluster.server('B');
    const hosts = { A: `${LOOPBACK}:${a.port}`, B: `${LOOPBACK}:${b.port}`, C: 'c.invalid:1' };
    writeFileSync(cluster.clusterFile, JSON.stringify(hosts));
    failNameLookups(t);
    await Promise.all([a.start(), b.start()]);
    const flags = ['--cluster', cluster.clusterFile];
    const { code, stdout } = await run('client.ts', 'A', 'hello', ...flags);
    assert.equal(code, 0);
    assert.match(stdout, /^chosen in instance/);
    await a.waitForEvent(
      'the lookup of C',
      (event) => event.event === 'address' && event.peer === 'C',
    );
    const { stdout: lines } = await a.interrupt();
    const unwrapped = lines.replaceAll(/\n {10}(?=\S)/g, ' ');
    assert.match(unwrapped, /✗C .* the host of server C is not resolved/);
    assert.match(
      unwrapped,
      / address .*the host c\.invalid of server C cannot be resolved: .*ENOTFOUND.* in [0-9]+ s/,
    );
  });

  longTest('can mix IPv4 and IPv6 addresses, and answers a client that waits', async (t) => {
    const cluster = await prepareCluster(t);
    const [a, b, c] = cluster.servers.map(({ port }) => port);
    const hostOfC = (await hasIpv6()) ? '[::1]' : LOOPBACK;
    const hosts = { A: `${LOOPBACK}:${a}`, B: `localhost:${b}`, C: `${hostOfC}:${c}` };
    writeFileSync(cluster.clusterFile, JSON.stringify(hosts));
    await cluster.start();
    const flags = ['--cluster', cluster.clusterFile];
    const { stdout } = await run('client.ts', 'C', 'hello', ...flags);
    assert.match(stdout, /^chosen in instance [0-9]+, answered by [ABC]/);
    // A client moves on from a slow server, but asks no other server for C's status.
    const status = await client(cluster, 'C', '--status');
    assert.match(status.stdout, /^server C\n/);
    await cluster.waitFor('agreement', () => cluster.agreesOn('hello'));
  });
});

suite('AddressBook', () => {
  test('uses literal IP addresses without a lookup', async () => {
    const cluster = parseCluster({ B: '10.0.0.2:1', C: '[fd00::3]:2' });
    const { book, lookups, addresses, advance } = openBook(cluster);
    await book.open();
    await advance(10 * MAX_LOOKUP_BACKOFF_MS);
    assert.deepEqual(
      [addresses('B'), addresses('C'), lookups],
      [['10.0.0.2:1'], ['[fd00::3]:2'], []],
    );
    assert.equal(book.ownerOf('[fd00::3]:2'), 'C');
    assert.equal(book.ownerOf('[fd00::3]:1'), null);
  });

  test('returns both the IPv4 and the IPv6 address of a host', async () => {
    const { book, addresses } = openBook(NAMED_CLUSTER, ['10.0.0.2', 'FD00::2']);
    await book.open();
    assert.deepEqual(addresses('B'), ['10.0.0.2:1', '[fd00::2]:1']);
    assert.deepEqual([book.ownerOf('10.0.0.2:1'), book.ownerOf('[fd00::2]:1')], ['B', 'B']);
  });

  test('retries a failed lookup with backoff, and reports the first failures', async () => {
    const { book, hosts, lookups, reports, advance, addresses } = openBook(
      NAMED_CLUSTER,
      B_ADDRESSES,
      [],
    );
    await book.open();
    assert.deepEqual([addresses('B'), addresses('C')], [['10.0.0.2:1'], []]);
    await advance(25_000);
    const lookupSecondsOfC = lookups.flatMap(([atMs, host]) =>
      host === 'c.example' ? [atMs / 1_000] : [],
    );
    assert.deepEqual(lookupSecondsOfC, [0, 1, 3, 7, 12, 17, 22]);
    const failure = 'the host c.example of server C cannot be resolved: unknown host';
    assert.deepEqual(reports.slice(1), [
      `${failure} (1000)`,
      `${failure} (2000)`,
      `${failure} (4000)`,
    ]);

    hosts['c.example'] = ['10.0.0.3'];
    await advance(MAX_LOOKUP_BACKOFF_MS);
    assert.deepEqual(addresses('C'), ['10.0.0.3:2']);
    assert.equal(reports.at(-1), 'server C is at 10.0.0.3:2');
  });

  test('without checksSenders, finds a new address even if its server sends messages', async () => {
    const { book, hosts, reports, advance, addresses } = openBook();
    await book.open();
    hosts['b.example'] = ['10.0.0.9'];
    hosts['c.example'] = ['10.0.0.8'];
    book.recordMessageFrom('C', { host: '10.0.0.3', port: 2 });
    await advance(MAX_LOOKUP_BACKOFF_MS);
    assert.deepEqual([addresses('B'), addresses('C')], [['10.0.0.9:1'], ['10.0.0.8:2']]);
    assert.equal(reports.at(-2), 'server B is at 10.0.0.9:1, no longer at 10.0.0.2:1');
    assert.deepEqual([book.ownerOf('10.0.0.9:1'), book.ownerOf('10.0.0.2:1')], ['B', null]);
  });

  test('ignores a changing order of addresses until the server falls silent', async () => {
    const both = ['10.0.0.2', '10.0.0.9'];
    const { book, hosts, reports, advance, addresses } = openBook(NAMED_CLUSTER, both);
    await book.open();
    hosts['b.example'] = both.toReversed();
    book.recordMessageFrom('B');
    await advance(MAX_LOOKUP_BACKOFF_MS);
    assert.equal(addresses('B')[0], '10.0.0.2:1');
    await advance(SILENT_AFTER_MS);
    assert.deepEqual([addresses('B')[0], reports.length], ['10.0.0.9:1', 2]);
  });

  test('follows the order of addresses for a server that has never answered', async () => {
    const { book, hosts, advance, addresses } = openBook();
    await book.open();
    hosts['b.example'] = ['10.0.0.9', ...B_ADDRESSES];
    await advance(MAX_LOOKUP_BACKOFF_MS);
    assert.equal(addresses('B')[0], '10.0.0.9:1');
  });

  const [X, Y, Z] = ['10.0.0.2', '10.0.0.9', '10.0.0.7'];
  const VARYING_ANSWERS: Record<string, (count: number) => string[]> = {
    'at times only its other address': (count) => (count % 2 === 0 ? [Y] : [Y, X]),
    'two of its three addresses': (count) => [X, Y, Z].toSpliced(count % 3, 1),
    'one address that is new each time': (count) => [`10.0.1.${count}`, Y],
  };
  for (const [title, answer] of Object.entries(VARYING_ANSWERS)) {
    test(`keeps the address from which a server sends, if answers have ${title}`, async () => {
      const { book, hosts, reports, advance, addresses } = openBook(NAMED_CLUSTER, [X, Y]);
      await book.open();
      for (let count = 0; count < 20; count += 1) {
        hosts['b.example'] = answer(count);
        book.recordMessageFrom('B', { host: X, port: 1 });
        await advance(MAX_LOOKUP_BACKOFF_MS);
        assert.equal(addresses('B')[0], `${X}:1`);
        assert.ok(addresses('B').length <= 3);
      }
      assert.deepEqual(reports.slice(2), []);
    });
  }

  test('drops an omitted address even if the server sends from an unknown one', async () => {
    const { book, hosts, advance, addresses } = openBook(NAMED_CLUSTER, [X, Y]);
    await book.open();
    book.recordMessageFrom('B', { host: X, port: 1 });
    hosts['b.example'] = [Y];
    for (let ms = 0; ms < SILENT_AFTER_MS; ms += MAX_LOOKUP_BACKOFF_MS) {
      book.recordMessageFrom('B', { host: Z, port: 1 });
      await advance(MAX_LOOKUP_BACKOFF_MS);
    }
    assert.deepEqual(addresses('B'), [`${Y}:1`]);
  });

  test('drops an omitted address at once if the server sends from its other one', async () => {
    const { book, hosts, advance, addresses } = openBook(NAMED_CLUSTER, [X, 'fd00::2']);
    await book.open();
    hosts['b.example'] = ['fd00::2'];
    book.recordMessageFrom('B', { host: 'fd00::2', port: 1 });
    await advance(MAX_LOOKUP_BACKOFF_MS);
    assert.deepEqual(addresses('B'), ['[fd00::2]:1']);
  });

  test('keeps an address at its new server if the old server’s record returns', async () => {
    const cluster = parseCluster({ B: 'b.example:1', C: 'c.example:1' });
    const { book, hosts, advance } = openBook(cluster, [X], [Y]);
    await book.open();
    hosts['c.example'] = [X];
    for (const answer of [[], [X]]) {
      hosts['b.example'] = answer;
      await advance(2 * MAX_LOOKUP_BACKOFF_MS);
      assert.equal(book.ownerOf(`${X}:1`), 'C');
    }
  });

  test('prefers the address from which a server sends, only if its name has it', async () => {
    const { book, addresses } = openBook(NAMED_CLUSTER, ['10.0.0.2', '10.0.0.9']);
    await book.open();
    for (const host of ['10.0.0.9', '10.0.0.7']) book.recordMessageFrom('B', { host, port: 1 });
    assert.deepEqual(addresses('B'), ['10.0.0.9:1', '10.0.0.2:1']);
  });

  test('gives the address to a new member that has the host name of an old one', async () => {
    const { book, advance } = openBook();
    await book.open();
    book.setAddress('B2', { host: 'b.example', port: 1 });
    await advance(2 * MAX_LOOKUP_BACKOFF_MS);
    assert.equal(book.ownerOf('10.0.0.2:1'), 'B2');
  });

  test('ignores a lookup of a server’s former host name that was still in flight', async () => {
    const { book, reports } = openBook(parseCluster({ B: 'b.example:1' }));
    const opened = book.open();
    book.setAddress('B', { host: '10.0.0.9', port: 1 });
    await opened;
    assert.deepEqual(reports, []);
  });

  test('keeps an address while its lookup hangs, and starts no second lookup', async () => {
    const { book, hosts, lookups, advance } = openBook(parseCluster({ B: 'b.example:1' }));
    await book.open();
    hosts['b.example'] = new Promise(() => {});
    await advance(10 * MAX_LOOKUP_BACKOFF_MS);
    book.refreshAll();
    assert.deepEqual([book.ownerOf('10.0.0.2:1'), lookups.length], ['B', 2]);
  });

  for (const [tookMs, pauseMs] of [
    [4_000, MAX_LOOKUP_BACKOFF_MS + 4_000],
    [3_600_000, MAX_LOOKUP_BACKOFF_MS + MAX_EXTRA_PAUSE_MS],
  ] as const) {
    test(`pauses for ${pauseMs} ms after a lookup that took ${tookMs} ms`, async () => {
      const { book, hosts, lookups, advance } = openBook(parseCluster({ B: 'b.example:1' }));
      let answer = () => {};
      hosts['b.example'] = new Promise((resolve) => (answer = () => resolve(B_ADDRESSES)));
      const opened = book.open();
      await advance(tookMs);
      answer();
      await opened;
      await advance(pauseMs);
      assert.deepEqual(lookups.slice(1), [[tookMs + pauseMs, 'b.example']]);
    });
  }

  test('looks up all host names again on refreshAll(), with a rate limit', async () => {
    const { book, lookups, advance } = openBook();
    await book.open();
    await advance(100);
    const before = lookups.length;
    for (let n = 0; n < 100; n += 1) book.refreshAll();
    await advance(1);
    assert.deepEqual(lookups.slice(before), [
      [100, 'b.example'],
      [100, 'c.example'],
    ]);
    await advance(MIN_REFRESH_INTERVAL_MS);
    const lookupCount = lookups.length;
    book.refreshAll();
    assert.equal(lookups.length, lookupCount + 2);
  });

  test('looks up a server once for each other source address, with a rate limit', async () => {
    const { book, lookups, advance } = openBook(NAMED_CLUSTER, B_ADDRESSES, C_ADDRESSES, true);
    await book.open();
    const lookupsAfterMessageFrom = async (host: string) => {
      lookups.length = 0;
      book.recordMessageFrom('B', { host, port: 1 });
      await new Promise(setImmediate);
      return lookups.map(([, name]) => name);
    };
    assert.deepEqual(await lookupsAfterMessageFrom('10.0.0.8'), ['b.example']);
    assert.deepEqual(await lookupsAfterMessageFrom('10.0.0.9'), []);
    await advance(MIN_REFRESH_INTERVAL_MS);
    assert.deepEqual(await lookupsAfterMessageFrom('10.0.0.8'), []);
    assert.deepEqual(await lookupsAfterMessageFrom('10.0.0.9'), ['b.example']);
  });

  test('finds a server at once that moves back and forth between two addresses', async () => {
    const { book, hosts, addresses } = openBook(NAMED_CLUSTER, B_ADDRESSES, C_ADDRESSES, true);
    await book.open();
    for (const host of ['10.0.0.4', '10.0.0.2', '10.0.0.4']) {
      hosts['b.example'] = [host];
      book.recordMessageFrom('B', { host, port: 1 });
      await new Promise(setImmediate);
      assert.deepEqual(addresses('B'), [`${host}:1`]);
    }
  });

  test('keeps an address during a DNS outage, and reports each outage once', async () => {
    const { book, hosts, reports, advance, addresses } = openBook();
    await book.open();
    for (const outages of [1, 2]) {
      for (const answer of [[], [], B_ADDRESSES, [], []]) {
        hosts['b.example'] = answer;
        await advance(4 * MAX_LOOKUP_BACKOFF_MS);
        assert.deepEqual([addresses('B'), book.ownerOf('10.0.0.2:1')], [['10.0.0.2:1'], 'B']);
      }
      hosts['b.example'] = B_ADDRESSES;
      await advance(20 * MAX_LOOKUP_BACKOFF_MS);
      assert.equal(reports.length, 2 + outages);
    }
    assert.match(reports.at(-1) ?? '', /^the host b\.example of server B cannot be resolved: /);
  });

  test('notices that two servers have swapped addresses', async () => {
    const cluster = parseCluster({ B: 'b.example:1', C: 'c.example:1' });
    const { book, hosts, advance, addresses } = openBook(cluster);
    await book.open();
    hosts['b.example'] = ['10.0.0.3'];
    hosts['c.example'] = ['10.0.0.2'];
    await advance(MAX_LOOKUP_BACKOFF_MS);
    assert.deepEqual([addresses('B'), addresses('C')], [['10.0.0.3:1'], ['10.0.0.2:1']]);
    assert.equal(book.ownerOf('10.0.0.2:1'), 'C');
  });

  test('does not give two servers the same address', async () => {
    const cluster = parseCluster({ B: 'b.example:1', C: 'c.example:1' });
    const { book, hosts, reports, advance, addresses } = openBook(
      cluster,
      B_ADDRESSES,
      B_ADDRESSES,
    );
    await book.open();
    assert.deepEqual([addresses('B'), addresses('C')], [['10.0.0.2:1'], []]);
    assert.match(
      reports.at(-1) ?? '',
      /server C cannot be resolved: .*\(10\.0\.0\.2:1\) belong to other/,
    );
    hosts['b.example'] = ['10.0.0.7'];
    await advance(2 * MAX_LOOKUP_BACKOFF_MS);
    assert.deepEqual([addresses('B'), addresses('C')], [['10.0.0.7:1'], ['10.0.0.2:1']]);
  });

  test('treats 127.0.0.1 and ::1 as the same host, unless two servers share the port', async () => {
    const cluster = parseCluster({
      A: '127.0.0.1:1',
      B: '[::1]:2',
      C: '[::1]:3',
      D: '127.0.0.1:3',
    });
    const { book } = openBook(cluster);
    const owners = ['[::1]:1', '127.0.0.1:2', '[::1]:3', '127.0.0.1:3'].map((address) => {
      return book.ownerOf(address);
    });
    assert.deepEqual(owners, ['A', 'B', 'C', 'D']);
  });

  test('makes no lookups and reports nothing after close()', async () => {
    const { book, lookups, reports, advance } = openBook(NAMED_CLUSTER, [], []);
    const opened = book.open();
    book.close();
    await opened;
    await advance(10 * MAX_LOOKUP_BACKOFF_MS);
    assert.deepEqual([lookups.length, reports], [2, []]);
  });
});
