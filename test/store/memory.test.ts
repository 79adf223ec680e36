/** Tests a store at its memory limit: it refuses to grow, and keeps serving everything else. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { LeaderlessReplica } from '../../src/beyond/leaderless/replicas.ts';
import { bytesFor, entryBytes, SHARES } from '../../src/beyond/store/memory.ts';
import type { FoundReply, StatusReply } from '../../src/beyond/store/messages.ts';
import { keeping, StoreReplica } from '../../src/beyond/store/replicas.ts';
import { Watch } from '../../src/beyond/store/watch.ts';
import type { RefusedReply } from '../../src/client/messages.ts';
import type { Environment } from '../../src/environment.ts';
import { sayStatus } from '../../src/programs/client/words.ts';
import { firstForm } from '../../src/wire/legacy-replies.ts';
import { OneReplica } from '../support/replica-harness.ts';

const MEMORY_BYTES = 8_000_000;
const VALUE = 'x'.repeat(30_000);

let asked = 0;

/** A started server with a memory limit, optionally restored from a saved state. */
class Small extends OneReplica {
  constructor(
    memoryBytes: number,
    saved: OneReplica['saved'] = null,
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

  ask(value: string): string {
    asked += 1;
    const requestId = `${`${asked}`.padStart(16, '0')}-1-1`;
    this.replica.receiveFromClient('client', { type: 'request', requestId, value });
    const reply = this.replies.at(-1);
    if (reply?.type === 'refused') return reply.why;
    return reply?.type === 'answered' ? reply.answer : `${reply?.type}`;
  }

  find(query: string): string | null {
    const requestId = '00000000000000aa-1-1';
    const asked = { type: 'query', requestId, query, isLocal: true } as const;
    this.replica.receiveFromClient('client', asked);
    return (this.replies.at(-1) as FoundReply).found;
  }

  /** Sets keys until the store refuses one, and returns how many it accepted. */
  fill(): number {
    for (let key = 0; ; key += 1) if (this.ask(`set k${key} ${VALUE}`) !== 'ok') return key;
  }
}

suite('A store at its memory limit', () => {
  test('refuses new values, but accepts reads, deletes and shorter values', () => {
    const one = new Small(MEMORY_BYTES);
    const count = one.fill();
    assert.equal(count, Math.ceil(MEMORY_BYTES / 8 / entryBytes('k1', VALUE)));
    const { why, isFinal, isFull } = one.replies.at(-1) as RefusedReply;
    assert.match(why, /^the store is full: it uses 1\.0 of 1\.0 MB: delete keys/);
    assert.deepEqual([isFinal, isFull], [false, true]);
    const { digest } = one.replica;
    assert.match(one.ask('add n 1'), /full/);
    assert.match(one.ask(`all "set new ${VALUE}x" "delete k1"`), /full/);
    one.replica.submit('set new 1');
    assert.equal(one.replica.digest, digest);
    assert.equal(one.find('size'), `${count}`);
    assert.equal(one.ask(`lock job alice 60000`).slice(0, 5), 'token');
    assert.equal(one.ask(`set k0 ${VALUE.toUpperCase()}`), 'ok');
    // Each of these characters takes six in a snapshot (`\u00e9`).
    assert.match(one.ask(`set k0 ${'é'.repeat(VALUE.length)}`), /full/);
    assert.match(one.ask('swap k9 x longer'), /full/);
    assert.equal(one.ask('swap k9 longer x'), 'it is something else by now');
    assert.equal(one.ask('all "set k2 short" "delete k1"'), 'ok');
    assert.equal(one.ask('set new 1'), 'ok');
  });

  test('accepts every transaction that shrinks it', () => {
    const shrinking = [
      'all "delete k0" "set new 1"',
      `all "set k0 short" "set k1 ${VALUE}longer"`,
      'all "check none if none" "held job 1" "delete k0"',
    ];
    for (const transaction of shrinking) {
      const one = new Small(MEMORY_BYTES / 8);
      one.ask('lock job alice 60000');
      one.fill();
      assert.equal(one.ask(transaction), 'ok');
    }
  });

  test('reports used and allowed bytes in its status, except in the legacy format', () => {
    const one = new Small(MEMORY_BYTES);
    one.ask(`set k ${VALUE}€`);
    one.replica.receiveFromClient('client', { type: 'status', requestId: '00000000000000aa-1-1' });
    const report = one.replies.at(-1) as StatusReply;
    const { usedBytes, allowedBytes } = report.log ?? {};
    assert.deepEqual([usedBytes, allowedBytes], [entryBytes('k', `${VALUE}€`), MEMORY_BYTES / 8]);
    assert.match(sayStatus('A', report), /\n {2}memory +0\.1 of 1\.0 MB used\n/);
    const { log } = firstForm(report) as StatusReply;
    assert.deepEqual(Object.keys(log ?? {}), ['firstKept', 'snapshotAt', 'digest', 'size']);
  });

  test('reserves memory for waiting commands, and releases it when they are chosen', () => {
    const one = new Small(MEMORY_BYTES, null, ['A', 'B', 'C']);
    const manyKeys = (prefix: string) => {
      return `all ${Array.from({ length: 1_500 }, (_, n) => `"set ${prefix}${n} 1"`).join(' ')}`;
    };
    for (const prefix of 'abc') one.ask(manyKeys(prefix));
    assert.match(one.ask(manyKeys('d')), /reserved for waiting commands/);
    assert.equal((one.replies.at(-1) as RefusedReply).isFull, undefined);
    assert.equal(one.replica.waiting, 3);

    // The first command is chosen and then undone. A read takes its place in the queue.
    const [first] = one.decisions.flatMap((it) => (it.event === 'update' ? [it] : []));
    const undo = `all ${Array.from({ length: 1_500 }, (_, n) => `"delete a${n}"`).join(' ')}`;
    const links = [
      { update: manyKeys('a'), id: first?.id ?? '' },
      { update: undo, id: 'B-1-1' },
    ];
    one.replica.receive('B', { type: 'links', instanceNumber: 3, first: 1, links });
    one.replica.receiveFromClient('client', {
      type: 'read',
      requestId: '00000000000000aa-1-1',
      isLocal: false,
    });
    assert.equal(one.replica.waiting, 3);
    one.ask(manyKeys('d'));
    assert.equal(one.replica.waiting, 4);
  });

  test('refuses to overwrite a value whose room a waiting transaction will use', () => {
    const one = new Small(MEMORY_BYTES, null, ['A', 'B', 'C']);
    const links = Array.from({ length: 40 }, (_, n) => ({
      update: `set k${n} ${VALUE}`,
      id: `B-1-${n + 1}`,
    }));
    one.replica.receive('B', { type: 'links', instanceNumber: 41, first: 1, links });
    assert.match(one.ask(`set new ${VALUE}`), /full/);
    one.ask(`all "delete k0" "set m0 ${VALUE}"`);
    assert.match(one.ask(`set k0 ${VALUE}`), /reserved for waiting commands/);
    one.ask('delete k1');
    assert.equal(one.replica.waiting, 2);
  });

  for (const [Replica, type] of [
    [StoreReplica, 'query'],
    [StoreReplica, 'quorum_query'],
    [LeaderlessReplica, 'query'],
  ] as const) {
    test(`lets only a few long queries wait for a quorum: ${Replica.name}, ${type}`, () => {
      const one = new Small(MEMORY_BYTES, null, ['A', 'B', 'C'], Replica);
      const refusedOf = (query: string, first: number) => {
        const before = one.replies.length;
        for (let n = first; n < first + 100; n += 1) {
          const asked = { requestId: `00000000000000aa-1-${n}`, query };
          const message =
            type === 'query' ? { ...asked, type, isLocal: false } : { ...asked, type };
          one.replica.receiveFromClient('client', message);
        }
        return one.replies.length - before;
      };
      const refused = refusedOf(`keys ${'x'.repeat(30_000)}`, 1);
      assert.ok(refused > 80 && refused < 90, `${refused}`);
      assert.equal(refusedOf('keys x', 101), 0);
    });
  }

  test('still answers the retry of a request that was already applied', () => {
    const one = new Small(MEMORY_BYTES);
    const requestId = '00000000000000aa-1-1';
    const add = { type: 'request', requestId, value: 'add n 1' } as const;
    one.replica.receiveFromClient('client', add);
    one.fill();
    one.replica.receiveFromClient('client', add);
    assert.equal((one.replies.at(-1) as { answer?: string }).answer, '1');
  });

  test('does not refuse a duplicate of a request that it has already queued', () => {
    const one = new Small(MEMORY_BYTES, null, ['A', 'B', 'C']);
    const requestId = '00000000000000aa-1-1';
    const set = { type: 'request', requestId, value: 'set n 1' } as const;
    one.replica.receiveFromClient('client', set);
    const count = Math.ceil(MEMORY_BYTES / 8 / VALUE.length);
    for (let first = 1; first <= count; first += 1) {
      const links = [{ update: `set k${first} ${VALUE}`, id: `B-1-${first}` }];
      one.replica.receive('B', { type: 'links', instanceNumber: count + 1, first, links });
    }
    assert.match(one.ask('set new 1'), /full/);
    const replies = one.replies.length;
    one.replica.receiveFromClient('client', set);
    assert.deepEqual([one.replies.length, one.replica.waiting], [replies, 1]);
  });

  test('restarts with even less memory, and still applies what others choose', () => {
    const before = new Small(MEMORY_BYTES);
    const count = before.fill();
    const after = new Small(MEMORY_BYTES / 4, before.saved);
    after.wait(10_000);
    assert.match(after.ask('set new 1'), /full/);
    assert.equal(after.find('size'), `${count}`);
    const follower = new Small(MEMORY_BYTES / 4, null, ['B', 'A', 'C']);
    const links = Array.from({ length: count }, (_, index) => {
      return { update: `set k${index} ${VALUE}`, id: `A-1-${index + 1}` };
    });
    for (const [index, link] of links.entries()) {
      const first = index + 1;
      const open = links.length + 1;
      const told = { type: 'links', instanceNumber: open, first, links: [link] } as const;
      follower.replica.receive('A', told);
    }
    assert.equal(follower.replica.instanceNumber, count + 1);
    assert.match(follower.ask('set new 1'), /full/);
  });
});

for (const Replica of [StoreReplica, LeaderlessReplica]) {
  test(`the command queue of a ${Replica.name} is bounded in bytes`, () => {
    // The peers never answer, so every accepted command stays in the queue.
    const one = new Small(MEMORY_BYTES, null, ['A', 'B', 'C'], Replica);
    const submit = () => {
      one.replica.submit(`set k ${VALUE}`);
      const { decisions } = one;
      return decisions.findLast((it) => it.event === 'update');
    };
    let count = 0;
    while (submit()?.what === 'queued') count += 1;
    assert.ok(count * 2 * VALUE.length < 3 * (MEMORY_BYTES / 8), `${count}`);
    assert.equal(submit()?.why, `${MEMORY_BYTES / 8} bytes are already waiting`);
  });
}

test('a store with --keep-links keeps fewer links if they would fill the heap', () => {
  const one = new Small(MEMORY_BYTES, null, ['A'], keeping(StoreReplica, 1_000));
  for (let count = 0; count < 100; count += 1) {
    one.ask(`set k ${VALUE}`);
    one.wait(5);
  }
  assert.ok((one.replica as StoreReplica).firstKept > 1);
});

test('the watch history counts object overhead, and two bytes per wide character', () => {
  const keptOf = (value: string, count: number): number => {
    const Watched = Watch(StoreReplica);
    const one = new Small(MEMORY_BYTES / 8, null, ['A'], Watched);
    for (let n = 0; n < count; n += 1) one.replica.submit(`set k ${value}`);
    const { instanceNumber, watchableFrom } = one.replica as InstanceType<typeof Watched>;
    return instanceNumber - watchableFrom;
  };
  assert.deepEqual([keptOf(VALUE, 3), keptOf(`${VALUE}€`, 3)], [2, 1]);
  assert.ok(keptOf('1', 200) < 200);
});

test('an EPaxos server counts each copy of a two-byte string towards its next snapshot', () => {
  const one = new Small(MEMORY_BYTES, null, ['A'], LeaderlessReplica);
  const count = Math.ceil(MEMORY_BYTES / 16 / (3 * 2 * VALUE.length));
  for (let n = 0; n < count; n += 1) {
    one.replica.submit(`set k ${VALUE}€`);
    one.wait(50);
  }
  assert.ok(one.decisions.some((it) => it.event === 'snapshot' && it.what === 'taken'));
});

test('bytesFor scales a budget with the memory, up to a maximum that is the default', () => {
  const environment = (memoryBytes?: number) => ({ memoryBytes }) as Environment;
  assert.equal(bytesFor(SHARES.links, environment()), 4_000_000);
  assert.equal(bytesFor(SHARES.links, environment(16_000_000)), 1_000_000);
  assert.equal(bytesFor(SHARES.links, environment(4_000_000_000)), 4_000_000);
  assert.equal(entryBytes('é') - entryBytes('e'), 5);
});
