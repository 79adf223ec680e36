/** Writes resume after a change of address, and go on if only DNS changes. On a fake clock. */
import assert from 'node:assert/strict';
import { suite, type TestContext, test } from 'node:test';
import type { Uid } from '../../../src/composable-paxos.ts';
import { LeaderlessReplica } from '../../../src/epaxos/replicas.ts';
import { AsyncClient } from '../../../src/io/client/async-client.ts';
import { ClientNetwork } from '../../../src/io/client/client-network.ts';
import { parseCluster } from '../../../src/io/cluster.ts';
import { MAX_LOOKUP_BACKOFF_MS, SILENT_AFTER_MS } from '../../../src/io/udp/address-book.ts';
import { createEnvelope } from '../../../src/io/udp/encrypted-envelope.ts';
import { createSharedKey } from '../../../src/io/udp/envelope.ts';
import { UdpTransport } from '../../../src/io/udp/udp-transport.ts';
import { startNode } from '../../../src/library/exports/index.ts';
import { NodeHost } from '../../../src/library/node-host.ts';
import type { OptionsWithoutMachine } from '../../../src/library/node-options.ts';
import type { Constructor, ReplicatedValue } from '../../../src/replicated-value.ts';
import { MasterReplica, PlainReplica } from '../../../src/simulator/world/replicas.ts';
import { FakeNetwork } from '../../support/fake-network.ts';
import { COUNTER } from '../../support/nodes.ts';
import { temporaryDirectory } from '../../support/processes.ts';

const RESUME_WITHIN_MS = 30_000;
const KEY = 'correct horse battery staple';
const CLUSTER = { A: 'a:1234', B: 'b:1234', C: 'c:1234' };

/** The last byte of each server's address; null for a server that stays down. */
type Places = Readonly<Record<Uid, number | null>>;

const AT_FIRST: Places = { A: 1, B: 2, C: 3 };
const CHANGES: readonly (readonly [title: string, Places, lookup?: 'hangs'])[] = [
  ['a new address', { B: null, C: 4 }],
  ['a swap', { B: 3, C: 2 }],
  ['a rotation of three', { A: 2, B: 3, C: 1 }],
  ["a move to a stopped peer's address", { B: null, C: 2 }],
  ["a move to a stopped peer's address, whose lookup hangs", { B: null, C: 2 }, 'hangs'],
];

interface Member {
  write(): Promise<unknown>;
  close(): Promise<void>;
}
type Start = (options: OptionsWithoutMachine, client: ClientNetwork) => Promise<Member>;

const KINDS: Readonly<Record<string, Start>> = {
  'Servers without a master': serverOf(PlainReplica),
  'Servers with a master': serverOf(MasterReplica, /* mayMove */ true),
  'Leaderless servers': serverOf(LeaderlessReplica),
  Nodes: async (options) => {
    const { propose, close } = await startNode({ ...options, machine: COUNTER });
    return { write: () => propose(1, { timeoutMs: RESUME_WITHIN_MS }), close };
  },
};

function serverOf(Replica: Constructor<ReplicatedValue>, mayMove = false): Start {
  return async (options, client) => {
    const server = new NodeHost(options, { onFailure: assert.ifError });
    await server.start(Replica);
    const write = async () => {
      const { outcome } = await new AsyncClient(client).sendRequest(
        { type: 'request', value: 'set k 1' },
        { server: options.uid, timeoutMs: RESUME_WITHIN_MS, mayMove },
      );
      assert.equal(outcome, 'answered', `the write at ${options.uid}`);
    };
    return { write, close: () => server.close() };
  };
}

/** Writes at each server before and after the change, and in a DNS outage, with the same client. */
async function check(
  t: TestContext,
  { records }: FakeNetwork,
  start: Start,
  change: Places,
  hasKey: boolean,
) {
  const options = {
    cluster: CLUSTER,
    stateDirectory: temporaryDirectory(t),
    onWarning: () => {},
    ...(hasKey && { key: KEY }),
  };
  const publish = (places: Places) => {
    for (const [uid, place] of Object.entries(places)) {
      if (place === null) records.delete(uid.toLowerCase());
      else records.set(uid.toLowerCase(), `127.0.0.${place}`);
    }
  };
  publish(AT_FIRST);
  const envelope = createEnvelope(hasKey ? createSharedKey(Buffer.from(KEY)) : null);
  const client = await ClientNetwork.open(parseCluster(CLUSTER), envelope, () => {});
  const running = new Map<Uid, Member>();
  const writeAtEach = () => Promise.all([...running.values()].map(({ write }) => write()));
  try {
    for (const places of [AT_FIRST, change]) {
      for (const uid of Object.keys(places)) await running.get(uid)?.close();
      publish(places);
      for (const [uid, place] of Object.entries(places)) {
        if (place === null) running.delete(uid);
        else running.set(uid, await start({ ...options, uid }, client));
      }
      await writeAtEach();
    }
    await new Promise((resolve) => setTimeout(resolve, RESUME_WITHIN_MS));
    records.clear();
    await new Promise((resolve) => setTimeout(resolve, RESUME_WITHIN_MS));
    await writeAtEach();
  } finally {
    client.close();
    for (const { close } of running.values()) await close();
  }
}

for (const [kind, start] of Object.entries(KINDS)) {
  suite(kind, () => {
    for (const [title, change, lookup] of CHANGES) {
      for (const hasKey of [false, true]) {
        test(`take writes after ${title}, ${hasKey ? 'with' : 'without'} a key`, async (t) => {
          const network = new FakeNetwork(t);
          network.hangsOnUnknownName = lookup === 'hangs';
          await network.run(check(t, network, start, change, hasKey));
        });
      }
    }
  });
}

/** Starts these nodes, calls `disturb`, and then writes at each of them once a second. */
async function keepWriting(
  t: TestContext,
  { records }: FakeNetwork,
  uids: readonly Uid[],
  disturb: () => void,
  key?: string,
) {
  for (const uid of uids) records.set(uid.toLowerCase(), `127.0.0.${AT_FIRST[uid]}`);
  const options = { cluster: CLUSTER, stateDirectory: temporaryDirectory(t), onWarning: () => {} };
  const nodes = await Promise.all(
    uids.map((uid) => startNode({ ...options, uid, machine: COUNTER, newCluster: true, key })),
  );
  const writeAtEach = () =>
    Promise.all(nodes.map(({ propose }) => propose(1, { timeoutMs: RESUME_WITHIN_MS })));
  try {
    await writeAtEach();
    disturb();
    for (let ms = 0; ms < 2 * SILENT_AFTER_MS; ms += 1_000) {
      await new Promise((resolve) => setTimeout(resolve, 1_000));
      await writeAtEach();
    }
  } finally {
    for (const { close } of nodes) await close();
  }
}

suite('Nodes that hear each other start no lookup, which could stall their program,', () => {
  for (const [title, key] of Object.entries({ 'without a key': undefined, 'with a key': KEY })) {
    test(title, async (t) => {
      const network = new FakeNetwork(t);
      const forgetLookups = () => assert.notDeepEqual(network.lookups.splice(0), []);
      await network.run(keepWriting(t, network, ['A', 'B', 'C'], forgetLookups, key));
      assert.deepEqual(network.lookups, []);
    });
  }

  test('except for a peer behind NAT', async (t) => {
    const network = new FakeNetwork(t);
    const hideC = () => {
      network.lookups.length = 0;
      network.publicHosts.set('127.0.0.3', '127.0.1.3');
    };
    await network.run(keepWriting(t, network, ['A', 'B', 'C'], hideC, KEY));
    assert.deepEqual([...new Set(network.lookups)], ['c']);
  });
});

/** Moves B while C is down, and returns how long A and B then need for a write. */
async function timeMove(t: TestContext, { records }: FakeNetwork, place: number, lagMs: number) {
  for (const uid of 'ABC') records.set(uid.toLowerCase(), `127.0.0.${AT_FIRST[uid]}`);
  const options = { cluster: CLUSTER, stateDirectory: temporaryDirectory(t), onWarning: () => {} };
  const start = (uid: Uid, listen: string, newCluster = false) =>
    startNode({ ...options, uid, listen, newCluster, key: KEY, machine: COUNTER });
  const a = await start('A', '127.0.0.1:1234', true);
  let b = await start('B', '127.0.0.2:1234', true);
  try {
    await a.propose(1, { timeoutMs: RESUME_WITHIN_MS });
    await b.close();
    records.delete('c');
    setTimeout(() => records.set('b', `127.0.0.${place}`), lagMs);
    await new Promise((resolve) => setTimeout(resolve, 1));
    const startMs = performance.now();
    b = await start('B', `127.0.0.${place}:1234`);
    await a.propose(1, { timeoutMs: RESUME_WITHIN_MS });
    return performance.now() - startMs;
  } finally {
    for (const { close } of [a, b]) await close();
  }
}

suite('With a key, a node finds a peer that has moved', () => {
  /** Time for an election, but not for the next periodic lookup. */
  const AT_ONCE_MS = MAX_LOOKUP_BACKOFF_MS / 2;
  for (const [title, place, lagMs, limitMs] of [
    ['to a new address, as soon as it sends', 4, 0, AT_ONCE_MS],
    ["to a stopped peer's address, as soon as it sends", 3, 0, AT_ONCE_MS],
    ['before DNS has changed, at the next lookup', 4, 2_000, MAX_LOOKUP_BACKOFF_MS + AT_ONCE_MS],
  ] as const) {
    test(title, async (t) => {
      const network = new FakeNetwork(t);
      const tookMs = await network.run(timeMove(t, network, place, lagMs));
      assert.ok(tookMs < limitMs, `the write took ${tookMs} ms`);
    });
  }
});

test('Nodes take writes if the name of a sending peer resolves to another address', async (t) => {
  const network = new FakeNetwork(t);
  const changeRecord = () => network.records.set('b', '127.0.1.2');
  await network.run(keepWriting(t, network, ['A', 'B'], changeRecord));
});

test('UdpTransport opens an IPv6 socket when a name gains an IPv6 address', async (t) => {
  new FakeNetwork(t); // replaces the sockets, so the machine needs no IPv6
  const hosts = ['127.0.0.1'];
  const transport = new UdpTransport(parseCluster({ A: 'a:1234' }), {
    envelope: createEnvelope(null),
    lookup: async () => hosts,
    after: () => ({ cancel: () => {} }),
    tell: () => {},
    receive: () => {},
    failed: assert.fail,
  });
  await transport.addressBook.open();
  hosts.push('::1');
  await transport.addressBook.open();
  await new Promise(setImmediate);
  assert.equal(transport.whyUnreachable({ host: '::1', port: 1234 }), null);
});

test('A client starts although the lookup of one server hangs', async (t) => {
  const network = new FakeNetwork(t);
  network.hangsOnUnknownName = true;
  network.records.set('a', '127.0.0.1');
  const opened = ClientNetwork.open(parseCluster(CLUSTER), createEnvelope(null), () => {});
  const timeout = new Promise<void>((resolve) => setTimeout(resolve, RESUME_WITHIN_MS));
  const client = await network.run(Promise.race([opened, timeout]));
  assert.ok(client);
  client.close();
});

test('A client waits for the slow lookup of the server that it was told to ask', async (t) => {
  const network = new FakeNetwork(t);
  let hasResolved = false;
  const lookup = async (host: string) => {
    if (host !== 'a') return [host === 'b' ? '127.0.0.2' : '127.0.0.3'];
    await new Promise((resolve) => setTimeout(resolve, RESUME_WITHIN_MS));
    hasResolved = true;
    return ['127.0.0.1'];
  };
  const envelope = createEnvelope(null);
  const opened = ClientNetwork.open(parseCluster(CLUSTER), envelope, () => {}, lookup, 'A');
  (await network.run(opened)).close();
  assert.ok(hasResolved);
});
