/** Tests a store at its memory limit: it refuses to grow, and keeps serving everything else. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { Environment } from '../../../src/environment.ts';
import { LeaderlessReplica } from '../../../src/epaxos/replicas.ts';
import type { RefusedReply } from '../../../src/layers/clients/messages.ts';
import { formatStatusReport } from '../../../src/programs/client/format.ts';
import { budgetBytes, entryBytes, MEMORY_BUDGETS } from '../../../src/store/machine/memory.ts';
import type { FoundReply, StatusReply } from '../../../src/store/messages/messages.ts';
import { keeping, StoreReplica } from '../../../src/store/replicas.ts';
import { RecoveredCluster } from '../../../src/store/rescue.ts';
import { Watch } from '../../../src/store/watch.ts';
import { ReplicaHarness } from '../../support/replica-harness.ts';

const MEMORY_BYTES = 8_000_000;
const VALUE = 'x'.repeat(30_000);

let requestCount = 0;

/** A started server with a memory limit, optionally restored from a saved state. */
class LimitedServer extends ReplicaHarness {
  constructor(
    memoryBytes: number,
    saved: ReplicaHarness['saved'] = null,
    uids = ['A'],
    Replica: typeof StoreReplica | typeof LeaderlessReplica = StoreReplica,
  ) {
    const withMemory = class extends (Replica as typeof StoreReplica) {
      constructor(uid: string, others: readonly string[], environment: Environment) {
        super(uid, others, { ...environment, memoryBytes });
      }
    };
    super(withMemory, uids, saved);
    this.replica.start();
  }

  request(value: string): string {
    requestCount += 1;
    const requestId = `${`${requestCount}`.padStart(16, '0')}-1-1`;
    this.replica.receiveFromClient('client', { type: 'request', requestId, value });
    const reply = this.replies.at(-1);
    if (reply?.type === 'refused') return reply.why;
    return reply?.type === 'answered' ? reply.answer : `${reply?.type}`;
  }

  query(query: string): string | null {
    const requestId = '00000000000000aa-1-1';
    const message = { type: 'query', requestId, query, isLocal: true } as const;
    this.replica.receiveFromClient('client', message);
    return (this.replies.at(-1) as FoundReply).found;
  }

  /** Sets keys until the store refuses one, and returns how many it accepted. */
  fill(prefix = 'k', value = VALUE): number {
    for (let n = 0; ; n += 1) if (this.request(`set ${prefix}${n} ${value}`) !== 'ok') return n;
  }
}

suite('A store at its memory limit', () => {
  test('refuses new values, but accepts reads, deletes and shorter values', () => {
    const server = new LimitedServer(MEMORY_BYTES);
    const count = server.fill();
    assert.equal(count, Math.floor(MEMORY_BYTES / 8 / entryBytes('k1', VALUE)));
    const { why, isFinal, isFull } = server.replies.at(-1) as RefusedReply;
    assert.match(why, /^the store is full: it uses 1\.0 of 1\.0 MB: delete keys/);
    assert.deepEqual([isFinal, isFull], [false, true]);
    server.fill('tiny', '1');
    const size = server.query('size');
    const { digest } = server.replica;
    assert.match(server.request('add n 1'), /full/);
    assert.match(server.request(`all "set new ${VALUE}x" "delete k1"`), /full/);
    server.replica.submit('set new 1');
    assert.equal(server.replica.digest, digest);
    assert.equal(server.query('size'), size);
    assert.equal(server.request(`lock job alice 60000`).slice(0, 5), 'token');
    assert.equal(server.request(`set k0 ${VALUE.toUpperCase()}`), 'ok');
    // Each of these characters takes six in a snapshot (`\u00e9`).
    assert.match(server.request(`set k0 ${'é'.repeat(VALUE.length)}`), /full/);
    assert.match(server.request(`swap k9 x ${VALUE}`), /full/);
    assert.equal(server.request('swap k9 longer x'), 'it is something else by now');
    assert.equal(server.request('all "set k2 short" "delete k1"'), 'ok');
    assert.equal(server.request('set new 1'), 'ok');
  });

  test('counts the value of a swap as it is stored, not as it is written', () => {
    const server = new LimitedServer(800_000);
    server.request('set k x');
    for (const key of 'abc') server.request(`set ${key} ${'x'.repeat(24_000)}`);
    assert.match(server.request(`swap k x "\\u0100${'y'.repeat(24_000)}"`), /full/);
  });

  test('exports keys that all fit a store with the same limit', () => {
    const server = new LimitedServer(MEMORY_BYTES / 8);
    server.fill('z', JSON.stringify('"'.repeat(1_000)));
    server.request('delete z0');
    server.request(`all ${Array.from({ length: 100 }, (_, n) => `"set b${n} 1"`).join(' ')}`);
    server.fill('a', '1');
    server.wait(1_000);
    const other = new LimitedServer(MEMORY_BYTES / 8);
    for (const command of new RecoveredCluster([server.saved]).commands) other.request(command);
    assert.equal(other.query('size'), server.query('size'));
  });

  test('proposes only as much of a batch as fits after the writes of its peers', () => {
    const server = new LimitedServer(MEMORY_BYTES, null, ['A', 'B', 'C']);
    for (let n = 0; n < 10; n += 1) server.request(`set own${n} ${'x'.repeat(2_400)}`);
    const links = Array.from({ length: 33 }, (_, n) => ({
      update: `set k${n} ${VALUE.slice(200)}`,
      id: `B-00000001-${n + 1}`,
    }));
    server.replica.receive('B', { type: 'links', instanceNumber: 34, first: 1, links });
    const { instanceNumber, proposalId } = server.lastSent('prepare');
    const promise = { instanceNumber, proposalId, lastAcceptedId: null, lastAcceptedValue: null };
    server.replica.receive('B', { type: 'promise', ...promise });
    const { proposalValue } = server.lastSent('accept');
    assert.equal('batch' in proposalValue && proposalValue.batch.length, 3);
  });

  test('accepts every transaction that reduces the size of the stored data', () => {
    const shrinking = [
      'all "delete k0" "set new 1"',
      `all "set k0 short" "set k1 ${VALUE}longer"`,
      'all "check none if none" "held job 1" "delete k0"',
    ];
    for (const transaction of shrinking) {
      const server = new LimitedServer(MEMORY_BYTES / 8);
      server.request('lock job alice 60000');
      server.fill();
      assert.equal(server.request(transaction), 'ok');
    }
  });

  test('reports used and allowed bytes in its status', () => {
    const server = new LimitedServer(MEMORY_BYTES);
    server.request(`set k ${VALUE}€`);
    server.replica.receiveFromClient('client', {
      type: 'status',
      requestId: '00000000000000aa-1-1',
    });
    const report = server.replies.at(-1) as StatusReply;
    const { usedBytes, allowedBytes } = report.log ?? {};
    assert.deepEqual([usedBytes, allowedBytes], [entryBytes('k', `${VALUE}€`), MEMORY_BYTES / 8]);
    assert.match(formatStatusReport('A', report), /\n {2}memory +0\.1 of 1\.0 MB used\n/);
  });

  test('reserves memory for queued commands, and releases it when they are chosen', () => {
    const server = new LimitedServer(MEMORY_BYTES, null, ['A', 'B', 'C']);
    const manyKeys = (prefix: string) => {
      return `all ${Array.from({ length: 1_500 }, (_, n) => `"set ${prefix}${n} 1"`).join(' ')}`;
    };
    for (const prefix of 'ab') server.request(manyKeys(prefix));
    assert.match(server.request(manyKeys('d')), /reserved for waiting commands/);
    assert.equal((server.replies.at(-1) as RefusedReply).isFull, undefined);
    assert.equal(server.replica.waitingCount, 2);

    // The first command is chosen and then undone. A read takes its place in the queue.
    const [first] = server.decisions.flatMap((event) => (event.event === 'update' ? [event] : []));
    const undo = `all ${Array.from({ length: 1_500 }, (_, n) => `"delete a${n}"`).join(' ')}`;
    const links = [
      { update: manyKeys('a'), id: first?.id ?? '' },
      { update: undo, id: 'B-00000000-1' },
    ];
    server.replica.receive('B', { type: 'links', instanceNumber: 3, first: 1, links });
    server.replica.receiveFromClient('client', {
      type: 'read',
      requestId: '00000000000000aa-1-1',
      isLocal: false,
    });
    assert.equal(server.replica.waitingCount, 2);
    server.request(manyKeys('d'));
    assert.equal(server.replica.waitingCount, 3);
  });

  test('refuses a write that needs memory reserved for a queued transaction', () => {
    const server = new LimitedServer(MEMORY_BYTES, null, ['A', 'B', 'C']);
    const links = Array.from({ length: 40 }, (_, n) => ({
      update: `set k${n} ${VALUE}`,
      id: `B-00000000-${n + 1}`,
    }));
    server.replica.receive('B', { type: 'links', instanceNumber: 41, first: 1, links });
    assert.match(server.request(`set new ${VALUE}`), /full/);
    server.request(`all "delete k0" "set m0 ${VALUE}"`);
    assert.match(server.request(`set k0 ${VALUE}`), /reserved for waiting commands/);
    server.request('delete k1');
    assert.equal(server.replica.waitingCount, 2);
  });

  for (const [Replica, type] of [
    [StoreReplica, 'query'],
    [StoreReplica, 'quorum_query'],
    [LeaderlessReplica, 'query'],
  ] as const) {
    test(`limits the total size of pending "${type}" requests (${Replica.name})`, () => {
      const server = new LimitedServer(MEMORY_BYTES, null, ['A', 'B', 'C'], Replica);
      const countRefused = (query: string, first: number) => {
        const before = server.replies.length;
        for (let n = first; n < first + 100; n += 1) {
          const fields = { requestId: `00000000000000aa-1-${n}`, query };
          const message =
            type === 'query' ? { ...fields, type, isLocal: false } : { ...fields, type };
          server.replica.receiveFromClient('client', message);
        }
        return server.replies.length - before;
      };
      const refused = countRefused(`keys ${'x'.repeat(30_000)}`, 1);
      assert.ok(refused > 80 && refused < 90, `${refused}`);
      assert.equal(countRefused('keys x', 101), 0);
    });
  }

  test('still answers the retry of a request that was already applied', () => {
    const server = new LimitedServer(MEMORY_BYTES);
    const requestId = '00000000000000aa-1-1';
    const add = { type: 'request', requestId, value: 'add n 1' } as const;
    server.replica.receiveFromClient('client', add);
    server.fill();
    server.replica.receiveFromClient('client', add);
    assert.equal((server.replies.at(-1) as { answer?: string }).answer, '1');
  });

  test('drops a queued command if its peers fill the store first, but keeps a deletion', () => {
    const server = new LimitedServer(MEMORY_BYTES, null, ['A', 'B', 'C']);
    server.request('set n 1');
    server.request('delete k1');
    const links = Array.from({ length: 40 }, (_, n) => ({
      update: `set k${n} ${VALUE}`,
      id: `B-00000000-${n + 1}`,
    }));
    server.replica.receive('B', { type: 'links', instanceNumber: 41, first: 1, links });
    const refusals = server.replies.map((reply) => reply.type === 'refused' && reply.isFull);
    assert.deepEqual([refusals, server.replica.waitingCount], [[true], 1]);
  });

  test('does not refuse a duplicate of a request that it has already queued', () => {
    const server = new LimitedServer(MEMORY_BYTES, null, ['A', 'B', 'C']);
    const requestId = '00000000000000aa-1-1';
    const set = { type: 'request', requestId, value: 'set n 1' } as const;
    server.replica.receiveFromClient('client', set);
    for (let n = 0; n < 14; n += 1) server.request(`set k${n} ${'é'.repeat(VALUE.length / 2)}`);
    assert.match(server.request(`set new ${'é'.repeat(VALUE.length / 2)}`), /reserved/);
    const replies = server.replies.length;
    server.replica.receiveFromClient('client', set);
    assert.equal(server.replies.length, replies);
  });

  test('can restart with a lower limit, and still applies commands chosen by its peers', () => {
    const before = new LimitedServer(MEMORY_BYTES);
    const count = before.fill();
    const after = new LimitedServer(MEMORY_BYTES / 4, before.saved);
    after.wait(10_000);
    assert.match(after.request('set new 1'), /full/);
    assert.equal(after.query('size'), `${count}`);
    const follower = new LimitedServer(MEMORY_BYTES / 4, null, ['B', 'A', 'C']);
    const links = Array.from({ length: count }, (_, index) => {
      return { update: `set k${index} ${VALUE}`, id: `A-00000000-${index + 1}` };
    });
    for (const [index, link] of links.entries()) {
      const first = index + 1;
      const open = links.length + 1;
      const message = { type: 'links', instanceNumber: open, first, links: [link] } as const;
      follower.replica.receive('A', message);
    }
    assert.equal(follower.replica.instanceNumber, count + 1);
    assert.match(follower.request('set new 1'), /full/);
  });
});

for (const Replica of [StoreReplica, LeaderlessReplica]) {
  test(`limits the size of its command queue in bytes: ${Replica.name}`, () => {
    // The peers never answer, so every accepted command stays in the queue.
    const server = new LimitedServer(MEMORY_BYTES, null, ['A', 'B', 'C'], Replica);
    const submit = () => {
      server.replica.submit(`delete k${' '.repeat(VALUE.length)}`); // needs no room in the store
      const { decisions } = server;
      return decisions.findLast((event) => event.event === 'update');
    };
    let count = 0;
    while (submit()?.what === 'queued') count += 1;
    assert.ok(count * 2 * VALUE.length < 3 * (MEMORY_BYTES / 8), `${count}`);
    assert.equal(submit()?.why, `${MEMORY_BYTES / 8} bytes are already waiting`);
  });
}

test('a server with --store and --keep-links keeps fewer links if they would fill the heap', () => {
  const server = new LimitedServer(MEMORY_BYTES, null, ['A'], keeping(StoreReplica, 1_000));
  for (let count = 0; count < 100; count += 1) {
    server.request(`set k ${VALUE}`);
    server.wait(5);
  }
  assert.ok((server.replica as StoreReplica).firstKept > 1);
});

test('the size limit of the watch history counts object overhead and two-byte characters', () => {
  const countBuffered = (value: string, count: number): number => {
    const Watched = Watch(StoreReplica);
    const server = new LimitedServer(MEMORY_BYTES / 8, null, ['A'], Watched);
    for (let n = 0; n < count; n += 1) server.replica.submit(`set k ${value}`);
    const { instanceNumber, watchableFrom } = server.replica as InstanceType<typeof Watched>;
    return instanceNumber - watchableFrom;
  };
  assert.deepEqual([countBuffered(VALUE, 3), countBuffered(`${VALUE}€`, 3)], [2, 1]);
  assert.ok(countBuffered('1', 200) < 200);
});

test('an EPaxos server counts every in-memory copy of a value when deciding to snapshot', () => {
  const server = new LimitedServer(MEMORY_BYTES, null, ['A'], LeaderlessReplica);
  const count = Math.ceil(MEMORY_BYTES / 16 / (3 * 2 * VALUE.length));
  for (let n = 0; n < count; n += 1) {
    server.replica.submit(`set k ${VALUE}€`);
    server.wait(50);
  }
  assert.ok(server.decisions.some((event) => event.event === 'snapshot' && event.what === 'taken'));
});

test('budgetBytes returns less on a small heap, and never more than the default budget', () => {
  const environment = (memoryBytes?: number) => ({ memoryBytes }) as Environment;
  assert.equal(budgetBytes(MEMORY_BUDGETS.links, environment()), 4_000_000);
  assert.equal(budgetBytes(MEMORY_BUDGETS.links, environment(16_000_000)), 1_000_000);
  assert.equal(budgetBytes(MEMORY_BUDGETS.links, environment(4_000_000_000)), 4_000_000);
  assert.equal(entryBytes('é') - entryBytes('e'), 5);
});
