/** Tests the store's log: catch-up with links and snapshots, compaction, and recovery from disk. */

import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { Journal } from '../../src/beyond/store/journal.ts';
import {
  type LinksMessage,
  MAX_PART,
  type SnapshotChunk,
} from '../../src/beyond/store/messages.ts';
import { keeping, StoreReplica } from '../../src/beyond/store/replicas.ts';
import type { Snapshot, SnapshotHead } from '../../src/beyond/store/snapshot.ts';
import { EMPTY_CHAIN, type Link } from '../../src/chain.ts';
import type { Uid } from '../../src/composable-paxos.ts';
import type { Environment } from '../../src/environment.ts';
import type { ReplicaClass } from '../../src/learn/simulation/machine.ts';
import {
  PlainReplica,
  SmallMasterStoreReplica,
  SmallStoreReplica,
} from '../../src/learn/simulation/replicas.ts';
import type { PeerMessage } from '../../src/messages.ts';
import { lostState, type ServerState } from '../../src/state.ts';
import { MustStop } from '../../src/trouble/cluster-check.ts';
import { OneReplica } from '../support/replica-harness.ts';

const UIDS = ['C', 'A', 'B'];

function link(number: number, update = `add visits ${number}`): Link {
  return { update, id: `A-0123abcd-${number}` };
}

/** Starts server C, and discards the messages that it sent at startup. */
function startC(replicaClass: ReplicaClass = SmallStoreReplica, saved: ServerState | null = null) {
  const one = new OneReplica(replicaClass, UIDS, saved);
  one.replica.start();
  one.sent.length = 0;
  return one;
}

/** Builds a `links` message for instances `first` to `last`, from a server at instance `open`. */
function links(first: number, last: number, open = last + 1): PeerMessage {
  const all = Array.from({ length: last - first + 1 }, (_, index) => link(first + index));
  return { type: 'links', instanceNumber: open, first, links: all };
}

/** Returns server C at instance `open`, with any snapshot fully written. */
function atInstance(open: number, replicaClass: ReplicaClass = SmallStoreReplica) {
  const one = startC(replicaClass);
  if (open > 1) one.replica.receive('A', links(1, open - 1));
  one.wait(50);
  one.sent.length = 0;
  return one;
}

/** Returns server C after its second snapshot, taken at instance 13. */
function withLaterSnapshot() {
  const one = atInstance(9);
  one.replica.receive('A', links(9, 12));
  one.wait(50);
  return one;
}

function ignored(one: OneReplica): string {
  const last = one.decisions.at(-1);
  return last?.event === 'ignore' ? last.why : `not ignored: ${last?.event}`;
}

const sync = (instanceNumber: number): PeerMessage => {
  return { type: 'sync_request', instanceNumber, digest: '01234567' };
};

suite('A lagging store server', () => {
  test('requests the remaining links at once, and retries until it has them', () => {
    const one = atInstance(1);
    one.replica.receive('A', links(1, 2, 9));
    assert.deepEqual(one.sent, [{ ...sync(3), digest: one.replica.digest }]);
    assert.equal(one.wait(299).length, 0);
    assert.equal(one.wait(1_000).filter(({ type }) => type === 'sync_request').length, 4);
    one.replica.receive('B', links(3, 8));
    one.sent.length = 0;
    assert.equal(one.wait(5_000).length, 0);
  });

  test('saves after every eighth datagram of links, and shortly after the last', () => {
    const one = startC();
    const savedAt: number[] = [];
    one.onSave = ({ instanceNumber }) => savedAt.push(instanceNumber);
    for (let first = 1; first < 41; first += 2) {
      one.replica.receive('A', links(first, first + 1, 41));
    }
    assert.deepEqual(savedAt, [17, 33]);
    one.wait(100);
    assert.equal(savedAt.at(-1), 41);
  });

  test('starts no round during a snapshot download, until the sender falls silent', () => {
    const chunk = (one: OneReplica, offset: number) => {
      const part = { type: 'snapshot_chunk', instanceNumber: 20, offset, total: 1_000 } as const;
      one.replica.receive('A', { ...part, text: '['.padEnd(100) });
    };
    const one = startC();
    chunk(one, 0);
    one.replica.submit('set color blue');
    one.wait(200);
    assert.equal(one.sent.filter(({ type }) => type === 'prepare').length, 0);
    one.wait(100);
    assert.equal(one.lastSent('prepare').instanceNumber, 1);
  });

  test('stops waiting for a bogus high instance once another peer sends links', () => {
    const one = startC();
    one.replica.receive('B', links(1, 1, 2 ** 30));
    one.replica.submit('set color blue');
    one.sent.length = 0;
    // The next sender of links does not confirm the high instance number.
    one.wait(200);
    one.replica.receive('A', links(2, 2));
    assert.equal(one.lastSent('prepare').instanceNumber, 3);
  });

  test('runs for master once it has caught up, or once no more links arrive', () => {
    for (const isToldAll of [true, false]) {
      const one = startC(SmallMasterStoreReplica); // no random delay before its candidacy
      one.replica.receive('A', links(1, 1, 3));
      const prepared = (ms: number) => one.wait(ms).filter(({ type }) => type === 'prepare');
      assert.deepEqual(prepared(299), []);
      if (isToldAll) one.replica.receive('A', links(2, 2, 3));
      else one.wait(1);
      assert.equal(one.lastSent('prepare').instanceNumber, isToldAll ? 3 : 2);
    }
  });

  test('does not delay its proposals after an invalid snapshot chunk', () => {
    const one = startC();
    const refused = () => {
      const part = { instanceNumber: 20, offset: 0, total: 9, text: 'no digest' } as const;
      one.replica.receive('A', { type: 'snapshot_chunk', ...part });
    };
    refused();
    assert.match(ignored(one), /^not believed/);
    one.replica.submit('set color blue');
    assert.equal(one.lastSent('prepare').instanceNumber, 1);
    one.sent.length = 0;
    refused();
    assert.deepEqual(one.wait(300).filter(({ type }) => type === 'sync_request').length, 1);
  });

  test('asks no other server during a transfer of links, and asks again at its end', () => {
    const one = startC();
    one.replica.receive('A', { ...links(1, 2, 5), until: 5 } as PeerMessage);
    const later = { type: 'accepted', instanceNumber: 6, proposalId: { number: 1, uid: 'B' } };
    const news = { ...later, proposalValue: link(6) } as PeerMessage;
    one.replica.receive('B', news);
    assert.deepEqual(one.sent, []);
    one.replica.receive('A', links(3, 4));
    assert.deepEqual(one.sent, [{ ...sync(5), digest: one.replica.digest }]);

    const other = startC();
    other.replica.receive('A', { ...links(1, 2, 5), until: 5 } as PeerMessage);
    other.wait(300);
    other.sent.length = 0;
    other.replica.receive('B', news);
    assert.equal(other.sent.length, 1, 'the sender may be gone');
  });

  test('buffers a limited number of links that arrive out of order', () => {
    const one = startC();
    const tell = (first: number) => one.replica.receive('A', links(first, first, 1_000));
    for (let first = 1; first <= 199; first += 2) {
      tell(first + 1);
      tell(first);
      assert.equal(one.replica.instanceNumber, first + 2);
    }
    for (let first = 202; first < 999; first += 1) tell(first);
    tell(201);
    assert.ok(one.replica.instanceNumber < 300);
  });

  test('ignores a catchup message, which would skip links', () => {
    const one = startC();
    one.replica.receive('A', { type: 'catchup', instanceNumber: 9, ...EMPTY_CHAIN });
    assert.equal(ignored(one), 'I must not jump');
  });
});

suite('A store server that is asked for links', () => {
  test('fills each datagram with links, and sends an oversized link alone', () => {
    const one = startC(StoreReplica);
    const long = link(2, `set a ${'x'.repeat(2 * MAX_PART)}`);
    const all = [link(1), long, ...Array.from({ length: 500 }, (_, index) => link(3 + index))];
    one.replica.receive('A', { type: 'links', instanceNumber: 503, first: 1, links: all });
    const told = linksSentBy(one, () => one.replica.receive('A', sync(1)));
    assert.deepEqual(
      told.slice(0, 3).map(({ first }) => first),
      [1, 2, 3],
    );
    const many = told[2]?.links.length ?? 0;
    assert.ok(many > 100 && many < 200, `${many}`);
    assert.deepEqual(
      told.flatMap(({ links }) => links),
      all,
      'all of them, in order',
    );
    assert.deepEqual([...new Set(told.slice(0, -1).map(({ until }) => until))], [503]);
    assert.equal(told.at(-1)?.until, undefined);
  });

  test('sends about 100 kB for a sync_request, and one datagram for a stale prepare', () => {
    const one = startC(StoreReplica);
    const all = Array.from({ length: 100 }, (_, at) => link(1 + at, `set a ${'x'.repeat(5_000)}`));
    one.replica.receive('A', { type: 'links', instanceNumber: 101, first: 1, links: all });
    const told = linksSentBy(one, () => one.replica.receive('A', sync(1)));
    const bytes = JSON.stringify(told).length;
    assert.ok(bytes > 100_000 && bytes < 130_000, `${bytes}`);
    const late: PeerMessage = {
      type: 'prepare',
      instanceNumber: 1,
      proposalId: { number: 5, uid: 'A' },
    };
    assert.equal(linksSentBy(one, () => one.replica.receive('A', late)).length, 1);
  });

  test('sends the requested snapshot chunks if the links were compacted away', () => {
    const one = atInstance(9); // takes a snapshot after eight links, and keeps four of them
    one.replica.receive('A', sync(5));
    assert.equal(one.lastSent('links').links.length, 4);
    const { head, pieces } = read(downloadSnapshot(one));
    assert.deepEqual(pieces, [
      ['answers', 0],
      ['machine', ['visits', '36', '8']],
    ]);
    assert.equal(head.instanceNumber, 9);
    assert.equal(head.digest, one.replica.digest);

    one.sent.length = 0;
    const asked = { type: 'snapshot_request', instanceNumber: 4 } as const;
    one.replica.receive('A', { ...asked, of: 8, offset: 100 });
    assert.equal(one.lastSent('snapshot_chunk').offset, 0, 'it no longer has that one');
    one.replica.receive('A', { ...asked, of: 8, offset: 100, instanceNumber: 9 });
    assert.equal(ignored(one), 'I have no such snapshot');
    one.replica.receive('A', { ...asked, of: 9, offset: 1e9, instanceNumber: 9 });
    assert.equal(ignored(one), 'I have no such snapshot');
  });
});

/** A store with so little memory that it keeps only 100 kB of links. */
class Little extends StoreReplica {
  constructor(uid: Uid, uids: readonly Uid[], environment: Environment) {
    super(uid, uids, { ...environment, memoryBytes: 1_600_000 });
  }
}

test('a log of a few large links is compacted, unless --keep-links asks for them', () => {
  const [cut, whole] = [Little, keeping(Little, 700)].map((replicaClass) => {
    const one = startC(replicaClass as unknown as ReplicaClass);
    for (let number = 1; number <= 600; number += 1) {
      const long = link(number, `set a ${'x'.repeat(750)}`);
      one.replica.receive('A', { ...links(number, number), links: [long] } as PeerMessage);
      one.wait(5);
    }
    return one.replica as StoreReplica;
  }) as [StoreReplica, StoreReplica];
  const kept = cut.instanceNumber - cut.firstKept;
  assert.ok(kept > 100 && kept < 300, `${kept}: there are still links for a laggard`);
  assert.ok(cut.firstKept <= cut.snapshotAt);
  assert.equal(whole.firstKept, 1);
});

/** Returns the `links` messages that the server sends during `act`. */
function linksSentBy(one: OneReplica, act: () => void): LinksMessage[] {
  one.sent.length = 0;
  act();
  return one.sent.filter((message): message is LinksMessage => message.type === 'links');
}

/** Downloads this server's whole snapshot, as a new server would. */
function downloadSnapshot(one: OneReplica): string {
  one.replica.receive('A', sync(1));
  let text = one.lastSent('snapshot_chunk').text;
  for (;;) {
    const { instanceNumber: of, total } = one.lastSent('snapshot_chunk');
    if (text.length >= total) return text;
    const offset = text.length;
    one.replica.receive('A', { type: 'snapshot_request', instanceNumber: 1, of, offset });
    text += one.lastSent('snapshot_chunk').text;
  }
}

/** Parses a snapshot into its header and its entries. */
function read(text: string): { head: SnapshotHead; pieces: unknown[] } {
  const [head, ...pieces] = text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  return { head, pieces };
}

/** Splits a snapshot into chunk messages of `length` characters. */
function partsOf(text: string, length: number, instanceNumber = 9): SnapshotChunk[] {
  const total = text.length;
  return Array.from({ length: Math.ceil(total / length) }, (_, index) => {
    const offset = index * length;
    const part = text.slice(offset, offset + length);
    return { type: 'snapshot_chunk', instanceNumber, offset, total, text: part };
  });
}

suite('A received snapshot', () => {
  const giver = atInstance(9);
  const text = downloadSnapshot(giver);

  test('is not installed if it is older than the local state', () => {
    const one = atInstance(10);
    const { digest } = one.replica;
    for (const part of partsOf(text, 1_000)) one.replica.receive('A', part);
    assert.equal(ignored(one), 'we have got there already');
    assert.equal(one.replica.digest, digest);
  });

  const { head, pieces } = read(text);
  const linesOf = (...lines: unknown[]) =>
    lines.map((line) => `${JSON.stringify(line)}\n`).join('');
  const lies: Readonly<Record<string, readonly [lie: string, why: RegExp]>> = {
    'not JSON': ['{"instanceNumber":9\n', /not JSON/],
    'without a header': [linesOf([]), /invalid header/],
    'of another instance': [linesOf({ ...head, instanceNumber: 8 }, ...pieces), /instance/],
    'with an incomplete chain': [
      linesOf({ ...head, chain: { lease: null } }, ...pieces),
      /invalid header/,
    ],
    'with an unknown header field': [linesOf({ ...head, more: 1 }, ...pieces), /invalid header/],
    'with an unknown entry': [linesOf(head, ...pieces, 'x'), /invalid snapshot entry/],
    'of another state machine': [linesOf(head, ['machine', ['visits', 36]]), /invalid store entry/],
    'with a key twice': [linesOf(head, ...pieces, pieces.at(-1)), /duplicate key/],
    'with an invalid client entry': [
      linesOf(head, ['answers', ['c', 1, 2, null]]),
      /invalid client table entry/,
    ],
    'with an answer too long': [linesOf(head, ['answers', ['c', 1, 2, 'x'.repeat(201)]]), /answer/],
    'with a client twice': [
      linesOf(head, ['answers', ['c', 1, 2, 'x']], ['answers', ['c', 2, 3, 'y']]),
      /two entries for one client/,
    ],
    'cut off within a line': [text.slice(0, -3), /in the middle of a line/],
    'with a missing line': [linesOf(head, ...pieces.slice(0, -1)), /does not match its digest/],
    'with an extra line': [linesOf(head, ...pieces, ['machine', ['x', 'y', '1']]), /its digest/],
    'with another digest': [linesOf({ ...head, digest: '01234567' }, ...pieces), /its digest/],
    'with nothing in it': ['\n', /not JSON/],
    'of one long line': ['['.repeat(300_000), /too long/],
  };
  for (const [what, [lie, why]] of Object.entries(lies)) {
    test(`is rejected without a state change if it is invalid: ${what}`, () => {
      const one = startC();
      const { digest } = one.replica;
      for (const part of partsOf(lie, 1_000)) one.replica.receive('A', part);
      const refusals = one.decisions.flatMap((it) => (it.event === 'ignore' ? [it.why] : []));
      const refused = refusals.find((it) => /^not believed: (the|invalid|duplicate) /.test(it));
      assert.match(refused ?? '', why);
      assert.equal(one.replica.digest, digest);
      assert.equal(one.replica.instanceNumber, 1);
      one.sent.length = 0;
      assert.deepEqual(
        one.wait(300).map(({ type }) => type),
        ['sync_request'],
      );
      assert.deepEqual(one.sentTo, ['B'], 'it asks another server');
      for (const part of partsOf(text, 1_000)) one.replica.receive('B', part);
      assert.equal(one.replica.digest, giver.replica.digest);
    });
  }

  test('is ignored if a chunk is longer than the declared total', () => {
    const one = startC();
    const [part] = partsOf(text, text.length) as [SnapshotChunk];
    one.replica.receive('A', { ...part, total: text.length - 1 });
    assert.equal(ignored(one), 'I am not waiting for this part');
    one.replica.receive('B', part);
    assert.equal(one.replica.digest, giver.replica.digest);
  });

  test('is abandoned if links overtake it, so that a later one can be installed', () => {
    const one = startC();
    one.replica.receive('A', partsOf(text, 100)[0] as SnapshotChunk);
    one.replica.receive('B', links(1, 8));
    const later = withLaterSnapshot();
    for (const part of partsOf(downloadSnapshot(later), 1_000, 13)) one.replica.receive('B', part);
    assert.equal(one.replica.digest, later.replica.digest);
  });

  test('is rejected if its instance number is implausibly high', () => {
    const one = startC();
    for (const part of partsOf(text, 1_000, 2 ** 40)) one.replica.receive('A', part);
    assert.match(ignored(one), /^not believed/);
  });
});

/** Returns the instance number and digest of each snapshot that this server has taken. */
function taken(one: OneReplica): (string | number | null)[][] {
  return one.decisions.flatMap((it) =>
    it.event === 'snapshot' && it.what === 'taken' ? [[it.instanceNumber, it.digest]] : [],
  );
}

suite('Writing a snapshot', () => {
  test('is spread over several turns, and captures the state at its start', () => {
    const one = startC();
    const lengthy = (number: number) => link(number, `set k${number % 100} "${'x'.repeat(150)}"`);
    const tell = (first: number, last: number) => {
      const all = Array.from({ length: last - first + 1 }, (_, index) => lengthy(first + index));
      one.replica.receive('A', { type: 'links', instanceNumber: last + 1, first, links: all });
    };
    tell(1, 8);
    const state = one.decisions.findLast((it) => it.event === 'apply')?.digest;
    assert.deepEqual(taken(one), [], 'it has only begun');
    for (let turn = 1; taken(one).length === 0; turn += 1) {
      assert.ok(turn < 20);
      tell(8 + turn, 8 + turn);
      one.wait(1);
    }
    assert.deepEqual(taken(one), [[9, state]]);
    const steps = one.nowMs;
    assert.ok(steps >= 5 && steps <= 8, `eight lines, one or two in a turn: ${steps}`);
    const { firstKept, instanceNumber } = one.replica as InstanceType<typeof StoreReplica>;
    assert.ok(firstKept <= 9 && instanceNumber - firstKept <= 8, 'and no later one is forgotten');

    const reader = startC();
    one.sent.length = 0;
    for (const part of partsOf(downloadSnapshot(one), 200)) reader.replica.receive('A', part);
    assert.equal(reader.replica.instanceNumber, 9);
  });

  test('saves the text incrementally, so that no journal record is large', () => {
    const journal = new Journal();
    const lines: number[] = [];
    const one = startC();
    one.onSave = (state) => lines.push(journal.save(state).line?.length ?? 0);
    const lengthy = (number: number) => link(number, `set k${number} "${'x'.repeat(150)}"`);
    for (let number = 1; number <= 200; number += 1) {
      const told = { instanceNumber: number + 1, first: number, links: [lengthy(number)] };
      one.replica.receive('A', { type: 'links', ...told });
      one.wait(1);
    }
    one.wait(500);
    const text = downloadSnapshot(one);
    assert.ok(text.length > 20_000);
    assert.ok(Math.max(...lines) < 4_000, `${Math.max(...lines)}`);

    const reader = startC();
    const readerJournal = new Journal();
    const readerLines: number[] = [];
    reader.onSave = (state) => readerLines.push(readerJournal.save(state).line?.length ?? 0);
    const { snapshotAt } = one.replica as InstanceType<typeof StoreReplica>;
    for (const part of partsOf(text, 200, snapshotAt)) reader.replica.receive('A', part);
    reader.wait(200);
    assert.equal(reader.replica.instanceNumber, snapshotAt);
    assert.ok(Math.max(...readerLines) < 4_000, `${Math.max(...readerLines)}`);
  });

  test('or installing one throws on a full disk, and a restart loses nothing', () => {
    const lengthy = (number: number) => link(number, `set k${number} "${'x'.repeat(150)}"`);
    const all = Array.from({ length: 8 }, (_, index) => lengthy(index + 1));
    const eight: PeerMessage = { type: 'links', instanceNumber: 9, first: 1, links: all };
    const giver = startC();
    giver.replica.receive('A', eight);
    giver.wait(50);
    const parts = partsOf(downloadSnapshot(giver), 100);
    const half = Math.floor(parts.length / 2);

    const reader = startC();
    for (const part of parts.slice(0, half)) reader.replica.receive('A', part);
    const writer = startC();
    writer.replica.receive('A', eight);
    writer.wait(2);
    for (const [one, goOn] of [
      [reader, () => parts.slice(half).map((part) => reader.replica.receive('A', part))],
      [writer, () => writer.wait(50)],
    ] as const) {
      const { digest, instanceNumber } = one.replica;
      const { saved } = one;
      assert.match(JSON.stringify(saved), /"(?:written|read)":\{/, 'a part is on the disk');
      one.isDiskFull = true;
      assert.throws(goOn, /no space left/);
      assert.equal(one.saved, saved);
      const again = startC(SmallStoreReplica, saved);
      assert.deepEqual(
        [again.replica.digest, again.replica.instanceNumber],
        [digest, instanceNumber],
      );
      if (one === reader) again.replica.receive('A', eight);
      assert.equal(again.replica.digest, giver.replica.digest);
    }
  });

  test('starts again after a restart if it was not finished', () => {
    const one = startC();
    one.replica.receive('A', links(1, 8));
    one.replica.stop();
    assert.equal(one.timers.size, 0);
    const again = startC(SmallStoreReplica, one.saved);
    again.replica.receive('A', links(9, 9));
    again.wait(10);
    assert.equal(taken(again)[0]?.[0], 10);
  });

  test('is abandoned when a newer snapshot is installed', () => {
    const one = startC();
    one.replica.receive('A', links(1, 8));
    const text = downloadSnapshot(withLaterSnapshot());
    for (const part of partsOf(text, 1_000, 13)) one.replica.receive('A', part);
    one.wait(100);
    assert.deepEqual(taken(one), []);
    assert.equal((one.replica as InstanceType<typeof StoreReplica>).snapshotAt, 13);
  });

  test('is postponed for a limited time while a peer downloads the previous one', () => {
    const one = atInstance(9);
    const ask = () => {
      const asked = { type: 'snapshot_request', instanceNumber: 1, of: 9, offset: 0 } as const;
      one.replica.receive('A', asked);
    };
    ask();
    one.replica.receive('A', links(9, 19));
    one.wait(900);
    assert.equal(taken(one).length, 1);
    ask();
    one.replica.receive('A', links(20, 20));
    one.wait(1_000);
    assert.deepEqual(
      taken(one).map(([instanceNumber]) => instanceNumber),
      [9, 21],
    );
    one.replica.receive('A', links(21, 24));
    one.wait(900);
    assert.equal(taken(one).length, 3, 'no server has asked for 1 s');
  });
});

suite('The saved state of a store', () => {
  test('restores the same data, wherever the log was compacted', () => {
    for (const open of [1, 2, 8, 9, 13, 14, 30]) {
      const one = atInstance(open);
      one.replica.stop();
      const again = startC(SmallStoreReplica, one.saved);
      assert.equal(again.replica.digest, one.replica.digest, `${open}`);
      again.replica.receive('A', links(open, open + 5));
      assert.equal(again.replica.digest, atInstance(open + 6).replica.digest);
    }
  });

  test('is rejected if its log or snapshot is inconsistent', () => {
    const one = atInstance(9);
    one.replica.receive('A', links(9, 9));
    one.replica.stop();
    const saved = one.saved as ServerState;
    const kept = saved.kept as {
      snapshot: Snapshot;
      first: number;
      blocks: Link[][];
      links: Link[];
    };
    const lie = (part: string) => part.replace('"36"', '"37"');
    const wrong: unknown[] = [
      ...[null, {}, [], { ...kept, first: 4 }, { ...kept, blocks: kept.blocks.slice(1) }],
      ...[
        { ...kept, snapshot: null },
        { ...kept, blocks: [[1], [2], [3], [4]] },
        { ...kept, links: null },
        { ...kept, blocks: kept.blocks.flat() },
      ],
      { ...kept, snapshot: { ...kept.snapshot, instanceNumber: 10 } },
      { ...kept, snapshot: { ...kept.snapshot, instanceNumber: 4 } },
      { ...kept, snapshot: { ...kept.snapshot, parts: [] } },
      { ...kept, snapshot: { ...kept.snapshot, parts: ['x'] } },
      { ...kept, snapshot: { ...kept.snapshot, parts: kept.snapshot.parts.slice(1) } },
      { ...kept, snapshot: { ...kept.snapshot, parts: [...kept.snapshot.parts, 'é'] } },
      { ...kept, snapshot: { ...kept.snapshot, parts: kept.snapshot.parts.map(lie) } },
    ];
    for (const it of wrong) {
      assert.throws(
        () => startC(SmallStoreReplica, { ...saved, kept: it }),
        /^Error: (its log|the snapshot) /,
      );
    }
  });

  test('is rejected by a plain server, and vice versa', () => {
    const store = atInstance(3);
    store.replica.stop();
    assert.throws(() => startC(PlainReplica, store.saved), MustStop);
    const { kept: _, ...plain } = store.saved as ServerState;
    assert.throws(() => startC(SmallStoreReplica, plain), /without --store/);
    assert.equal(startC(SmallStoreReplica, lostState('C', UIDS)).replica.instanceNumber, 1);
  });
});
