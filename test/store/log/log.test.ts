/** Tests the store's log: catch-up with links and snapshots, compaction, and recovery from disk. */

import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { EMPTY_CHAIN, type Link } from '../../../src/chain.ts';
import type { Uid } from '../../../src/composable-paxos.ts';
import type { Environment } from '../../../src/environment.ts';
import type { PeerMessage } from '../../../src/messages.ts';
import type { ReplicaClass } from '../../../src/simulator/world/machine.ts';
import {
  PlainReplica,
  SmallMasterStoreReplica,
  SmallStoreReplica,
} from '../../../src/simulator/world/replicas.ts';
import { type ServerState, stateAfterDiskLoss } from '../../../src/state.ts';
import { formatGroup } from '../../../src/store/groups.ts';
import { Journal } from '../../../src/store/journal/journal.ts';
import type { Snapshot, SnapshotHeader } from '../../../src/store/log/snapshot.ts';
import { LINK_BYTES } from '../../../src/store/machine/memory.ts';
import {
  type LinksMessage,
  MAX_PART_BYTES,
  type SnapshotChunk,
} from '../../../src/store/messages/messages.ts';
import { keeping, StoreReplica } from '../../../src/store/replicas.ts';
import { FatalStateError } from '../../../src/validation/cluster-check.ts';
import { ReplicaHarness } from '../../support/replica-harness.ts';
import { evaluateConstant } from '../../support/sources.ts';
import { SAVE_WITHIN_MS } from '../../support/timers.ts';

const UIDS = ['C', 'A', 'B'];

function link(number: number, update = `add visits ${number}`): Link {
  return { update, id: `A-0123abcd-${number}` };
}

/** Starts server C, and discards the messages that it sent at startup. */
function startC(replicaClass: ReplicaClass = SmallStoreReplica, saved: ServerState | null = null) {
  const server = new ReplicaHarness(replicaClass, UIDS, saved);
  server.replica.start();
  server.sent.length = 0;
  return server;
}

/** Builds a `links` message for instances `first` to `last`, from a server at instance `open`. */
function links(first: number, last: number, open = last + 1): PeerMessage {
  const allLinks = Array.from({ length: last - first + 1 }, (_, index) => link(first + index));
  return { type: 'links', instanceNumber: open, first, links: allLinks };
}

/** Returns server C at instance `open`, with any snapshot fully written. */
function atInstance(open: number, replicaClass: ReplicaClass = SmallStoreReplica) {
  const server = startC(replicaClass);
  if (open > 1) server.replica.receive('A', links(1, open - 1));
  server.wait(50);
  server.sent.length = 0;
  return server;
}

/** Returns server C after its second snapshot, taken at instance 13. */
function withLaterSnapshot() {
  const server = atInstance(9);
  server.replica.receive('A', links(9, 12));
  server.wait(50);
  return server;
}

function lastIgnoreReason(server: ReplicaHarness): string {
  const last = server.decisions.at(-1);
  return last?.event === 'ignore' ? last.why : `not ignored: ${last?.event}`;
}

const syncRequest = (instanceNumber: number): PeerMessage => {
  return { type: 'sync_request', instanceNumber, digest: '01234567' };
};

suite('A lagging store server', () => {
  const retryMs = evaluateConstant('src/store/log/log-receiver.ts', 'RETRY_MS');

  test('requests the remaining links at once, and retries until it has them', () => {
    const server = atInstance(1);
    server.replica.receive('A', links(1, 2, 9));
    assert.deepEqual(server.sent, [{ ...syncRequest(3), digest: server.replica.digest }]);
    assert.equal(server.wait(retryMs - 1).length, 0);
    assert.equal(server.wait(4 * retryMs).filter(({ type }) => type === 'sync_request').length, 4);
    server.replica.receive('B', links(3, 8));
    server.sent.length = 0;
    assert.equal(server.wait(2 * retryMs).length, 0);
  });

  const partAt = (offset: number): PeerMessage => {
    return {
      type: 'snapshot_chunk',
      instanceNumber: 20,
      offset,
      total: 1_000,
      text: '['.padEnd(100),
    };
  };

  test("declines another peer's snapshot until the sender of its links falls silent", () => {
    const server = startC();
    server.replica.receive('A', links(1, 2, 30));
    const takesOffer = () => {
      server.replica.receive('B', partAt(0));
      return server.sent.some(({ type }) => type === 'snapshot_request');
    };
    assert.equal(takesOffer(), false);
    server.wait(3 * retryMs);
    assert.equal(takesOffer(), true);
  });

  test("takes another peer's snapshot once it has needed two in a row from its sender", () => {
    const first = splitIntoChunks(downloadSnapshot(atInstance(9)), 1_000);
    const second = splitIntoChunks(downloadSnapshot(withLaterSnapshot()), 1_000, 13);
    const takesOfferAfter = (...messages: PeerMessage[]) => {
      const server = startC();
      for (const message of messages) server.replica.receive('A', message);
      server.sent.length = 0;
      server.replica.receive('B', partAt(0));
      return server.sent.some(({ type }) => type === 'snapshot_request');
    };
    assert.equal(takesOfferAfter(...first), false);
    assert.equal(takesOfferAfter(...first, ...second), true);
    assert.equal(takesOfferAfter(...first, links(9, 9), ...second), false, 'it had caught up');
  });

  test('waits longer for a part only after a late one, and until it has caught up', () => {
    const server = startC();
    const countAttempts = () => {
      server.replica.receive('A', partAt(0));
      let attempts = 1;
      while (server.wait(retryMs).some(({ type }) => type === 'snapshot_request')) attempts += 1;
      return attempts;
    };
    assert.deepEqual([countAttempts(), countAttempts()], [3, 3]);
    for (const attempts of [6, 12, 24, 24]) {
      for (const offset of [100, 200]) server.replica.receive('A', partAt(offset));
      assert.equal(countAttempts(), attempts);
    }
    server.replica.receive('A', links(1, 2));
    assert.equal(countAttempts(), 3);
  });

  test('saves its state once per eight datagrams of links, and soon after the last', () => {
    const server = startC();
    const savedAt: number[] = [];
    server.onSave = ({ instanceNumber }) => savedAt.push(instanceNumber);
    for (let first = 1; first < 41; first += 2) {
      server.replica.receive('A', links(first, first + 1, 41));
    }
    assert.deepEqual(savedAt, [17, 33]);
    server.wait(SAVE_WITHIN_MS);
    assert.equal(savedAt.at(-1), 41);
  });

  test('delays its proposals during a snapshot download, until the download stalls', () => {
    const chunk = (server: ReplicaHarness, offset: number) => {
      const part = { type: 'snapshot_chunk', instanceNumber: 20, offset, total: 1_000 } as const;
      server.replica.receive('A', { ...part, text: '['.padEnd(100) });
    };
    const server = startC();
    chunk(server, 0);
    server.replica.submit('set color blue');
    server.wait(200);
    assert.equal(server.sent.filter(({ type }) => type === 'prepare').length, 0);
    server.wait(100);
    assert.equal(server.lastSent('prepare').instanceNumber, 1);
  });

  test('resumes proposing if a second peer does not confirm that it is far behind', () => {
    const server = startC();
    server.replica.receive('B', links(1, 1, 2 ** 30));
    server.replica.submit('set color blue');
    server.sent.length = 0;
    // The next sender of links does not confirm the high instance number.
    server.wait(200);
    server.replica.receive('A', links(2, 2));
    assert.equal(server.lastSent('prepare').instanceNumber, 3);
  });

  test('tries to become master once it has caught up, or once no more links arrive', () => {
    for (const receivesAllLinks of [true, false]) {
      const server = startC(SmallMasterStoreReplica); // no random delay before its candidacy
      server.replica.receive('A', links(1, 1, 3));
      const prepared = (ms: number) => server.wait(ms).filter(({ type }) => type === 'prepare');
      assert.deepEqual(prepared(299), []);
      if (receivesAllLinks) server.replica.receive('A', links(2, 2, 3));
      else server.wait(1);
      assert.equal(server.lastSent('prepare').instanceNumber, receivesAllLinks ? 3 : 2);
    }
  });

  test('proposes without delay after it has rejected an invalid snapshot chunk', () => {
    const server = startC();
    const sendInvalidChunk = () => {
      const part = { instanceNumber: 20, offset: 0, total: 9, text: 'no digest' } as const;
      server.replica.receive('A', { type: 'snapshot_chunk', ...part });
    };
    sendInvalidChunk();
    assert.match(lastIgnoreReason(server), /^implausible/);
    server.replica.submit('set color blue');
    assert.equal(server.lastSent('prepare').instanceNumber, 1);
    server.sent.length = 0;
    sendInvalidChunk();
    assert.deepEqual(server.wait(300).filter(({ type }) => type === 'sync_request').length, 1);
  });

  test('sends no new sync_request while a transfer of links is making progress', () => {
    const server = startC();
    server.replica.receive('A', { ...links(1, 2, 5), until: 5 } as PeerMessage);
    const later = { type: 'accepted', instanceNumber: 6, proposalId: { number: 1, uid: 'B' } };
    const laterMessage = { ...later, proposalValue: link(6) } as PeerMessage;
    server.replica.receive('B', laterMessage);
    assert.deepEqual(server.sent, []);
    server.replica.receive('A', links(3, 4));
    assert.deepEqual(server.sent, [{ ...syncRequest(5), digest: server.replica.digest }]);

    const other = startC();
    other.replica.receive('A', { ...links(1, 2, 5), until: 5 } as PeerMessage);
    other.wait(300);
    other.sent.length = 0;
    other.replica.receive('B', laterMessage);
    assert.equal(other.sent.length, 1, 'the sender may be gone');
  });

  test('buffers only a limited number of links that arrive out of order', () => {
    const server = startC();
    const deliverLinks = (first: number) => server.replica.receive('A', links(first, first, 1_000));
    for (let first = 1; first <= 199; first += 2) {
      deliverLinks(first + 1);
      deliverLinks(first);
      assert.equal(server.replica.instanceNumber, first + 2);
    }
    for (let first = 202; first < 999; first += 1) deliverLinks(first);
    deliverLinks(201);
    assert.ok(server.replica.instanceNumber < 300);
  });

  test('asks for the next window at once, although a master announces later links', () => {
    const server = startC();
    server.replica.receive('A', { ...links(1, 1, 100), until: 4 } as PeerMessage);
    for (let first = 100; first < 200; first += 1) server.replica.receive('A', links(first, first));
    server.replica.receive('A', links(3, 3, 100)); // out of order, into a full buffer
    assert.deepEqual(server.sent, []);
    server.replica.receive('A', { ...links(2, 2, 100), until: 4 } as PeerMessage);
    assert.deepEqual(server.sent, [{ ...syncRequest(4), digest: server.replica.digest }]);
  });

  test('asks again for lost links, although a master keeps announcing later ones', () => {
    const server = startC();
    for (let first = 100; first < 103; first += 1) {
      server.replica.receive('A', links(first, first));
      server.wait(100);
    }
    assert.equal(server.lastSent('sync_request').instanceNumber, 1);
  });

  test('ignores a catchup message, because applying it would skip links', () => {
    const server = startC();
    server.replica.receive('A', { type: 'catchup', instanceNumber: 9, ...EMPTY_CHAIN });
    assert.equal(lastIgnoreReason(server), 'a store cannot skip links');
  });
});

suite('A store server that is asked for links', () => {
  test('fills each datagram with links, and sends an oversized link alone', () => {
    const server = startC(StoreReplica);
    const long = link(2, `set a ${'x'.repeat(2 * MAX_PART_BYTES)}`);
    const allLinks = [link(1), long, ...Array.from({ length: 500 }, (_, index) => link(3 + index))];
    server.replica.receive('A', { type: 'links', instanceNumber: 503, first: 1, links: allLinks });
    const messages = linksSentBy(server, () => server.replica.receive('A', syncRequest(1)));
    assert.deepEqual(
      messages.slice(0, 3).map(({ first }) => first),
      [1, 2, 3],
    );
    const linkCount = messages[2]?.links.length ?? 0;
    assert.ok(linkCount > 100 && linkCount < 200, `${linkCount}`);
    assert.deepEqual(
      messages.flatMap(({ links }) => links),
      allLinks,
      'all of them, in order',
    );
    assert.deepEqual([...new Set(messages.slice(0, -1).map(({ until }) => until))], [503]);
    assert.equal(messages.at(-1)?.until, undefined);
  });

  test('sends about 100 kB of links for a sync_request, one datagram for a prepare', () => {
    const server = startC(StoreReplica);
    const allLinks = Array.from({ length: 100 }, (_, index) =>
      link(1 + index, `set a ${'x'.repeat(5_000)}`),
    );
    server.replica.receive('A', { type: 'links', instanceNumber: 101, first: 1, links: allLinks });
    const messages = linksSentBy(server, () => server.replica.receive('A', syncRequest(1)));
    const bytes = JSON.stringify(messages).length;
    assert.ok(bytes > 100_000 && bytes < 130_000, `${bytes}`);
    const late: PeerMessage = {
      type: 'prepare',
      instanceNumber: 1,
      proposalId: { number: 5, uid: 'A' },
    };
    assert.equal(linksSentBy(server, () => server.replica.receive('A', late)).length, 1);
  });

  test('sends the requested snapshot chunks if the links were compacted away', () => {
    const server = atInstance(9); // takes a snapshot after eight links, and keeps four of them
    server.replica.receive('A', syncRequest(5));
    assert.equal(server.lastSent('links').links.length, 4);
    const { head, pieces } = parseSnapshot(downloadSnapshot(server));
    assert.deepEqual(pieces, [
      ['answers', 0],
      ['machine', ['visits', '36', '8']],
    ]);
    assert.equal(head.instanceNumber, 9);
    assert.equal(head.digest, server.replica.digest);

    server.sent.length = 0;
    const request = { type: 'snapshot_request', instanceNumber: 4 } as const;
    server.replica.receive('A', { ...request, of: 8, offset: 100 });
    assert.equal(
      server.lastSent('snapshot_chunk').offset,
      0,
      'that snapshot is gone, so it sends the current one',
    );
    server.replica.receive('A', { ...request, of: 8, offset: 100, instanceNumber: 9 });
    assert.equal(lastIgnoreReason(server), 'I have no such snapshot');
    server.replica.receive('A', { ...request, of: 9, offset: 1e9, instanceNumber: 9 });
    assert.equal(lastIgnoreReason(server), 'I have no such snapshot');
  });
});

/** A store with so little memory that it keeps only 100 kB of links. */
class LowMemoryStore extends StoreReplica {
  constructor(uid: Uid, uids: readonly Uid[], environment: Environment) {
    super(uid, uids, { ...environment, memoryBytes: 1_600_000 });
  }
}

test('a log of a few large links is compacted, unless --keep-links retains them', () => {
  const [compacted, uncompacted] = [LowMemoryStore, keeping(LowMemoryStore, 700)].map(
    (replicaClass) => {
      const server = startC(replicaClass as unknown as ReplicaClass);
      for (let number = 1; number <= 600; number += 1) {
        const long = link(number, `set a ${'x'.repeat(750)}`);
        server.replica.receive('A', { ...links(number, number), links: [long] } as PeerMessage);
        server.wait(5);
      }
      return server.replica as StoreReplica;
    },
  ) as [StoreReplica, StoreReplica];
  const keptLinks = compacted.instanceNumber - compacted.firstKept;
  assert.ok(
    keptLinks > 100 && keptLinks < 300,
    `${keptLinks}: there are still links for a laggard`,
  );
  assert.ok(compacted.firstKept <= compacted.snapshotInstance);
  assert.equal(uncompacted.firstKept, 1);
});

/** Returns the `links` messages that the server sends during `act`. */
function linksSentBy(server: ReplicaHarness, act: () => void): LinksMessage[] {
  server.sent.length = 0;
  act();
  return server.sent.filter((message): message is LinksMessage => message.type === 'links');
}

/** Downloads this server's whole snapshot, as a new server would. */
function downloadSnapshot(server: ReplicaHarness): string {
  server.replica.receive('A', syncRequest(1));
  let text = server.lastSent('snapshot_chunk').text;
  for (;;) {
    const { instanceNumber, total } = server.lastSent('snapshot_chunk');
    if (text.length >= total) return text;
    const offset = text.length;
    server.replica.receive('A', {
      type: 'snapshot_request',
      instanceNumber: 1,
      of: instanceNumber,
      offset,
    });
    text += server.lastSent('snapshot_chunk').text;
  }
}

/** Parses a snapshot into its header and its entries. */
function parseSnapshot(text: string): { head: SnapshotHeader; pieces: unknown[] } {
  const [head, ...pieces] = text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  return { head, pieces };
}

/** Splits a snapshot into chunk messages of `length` characters. */
function splitIntoChunks(text: string, length: number, instanceNumber = 9): SnapshotChunk[] {
  const total = text.length;
  return Array.from({ length: Math.ceil(total / length) }, (_, index) => {
    const offset = index * length;
    const part = text.slice(offset, offset + length);
    return { type: 'snapshot_chunk', instanceNumber, offset, total, text: part };
  });
}

suite('A received snapshot', () => {
  const sender = atInstance(9);
  const text = downloadSnapshot(sender);

  test('is not installed if it is older than the local state', () => {
    const server = atInstance(10);
    const { digest } = server.replica;
    for (const part of splitIntoChunks(text, 1_000)) server.replica.receive('A', part);
    assert.equal(lastIgnoreReason(server), 'I have reached that instance already');
    assert.equal(server.replica.digest, digest);
  });

  const { head, pieces } = parseSnapshot(text);
  const toJsonLines = (...lines: unknown[]) =>
    lines.map((line) => `${JSON.stringify(line)}\n`).join('');
  const invalidSnapshots: Readonly<Record<string, readonly [lie: string, why: RegExp]>> = {
    'is not JSON': ['{"instanceNumber":9\n', /not JSON/],
    'has no header': [toJsonLines([]), /invalid header/],
    'is for another instance': [toJsonLines({ ...head, instanceNumber: 8 }, ...pieces), /instance/],
    'has an incomplete chain state': [
      toJsonLines({ ...head, chain: { lease: null } }, ...pieces),
      /invalid header/,
    ],
    'has an unknown header field': [toJsonLines({ ...head, more: 1 }, ...pieces), /invalid header/],
    'has an unknown entry': [toJsonLines(head, ...pieces, 'x'), /invalid snapshot entry/],
    'is for another state machine': [
      toJsonLines(head, ['machine', ['visits', 36]]),
      /invalid store entry/,
    ],
    'has a duplicate key': [toJsonLines(head, ...pieces, pieces.at(-1)), /duplicate key/],
    'has an invalid client table entry': [
      toJsonLines(head, ['answers', ['c', 1, 2, null]]),
      /invalid client table entry/,
    ],
    'has a cached answer that is too long': [
      toJsonLines(head, ['answers', ['c', 1, 2, 'x'.repeat(201)]]),
      /answer/,
    ],
    'lists a client twice': [
      toJsonLines(head, ['answers', ['c', 1, 2, 'x']], ['answers', ['c', 2, 3, 'y']]),
      /two entries for one client/,
    ],
    'ends in mid-line': [text.slice(0, -3), /in the middle of a line/],
    'lacks a line': [toJsonLines(head, ...pieces.slice(0, -1)), /does not match its digest/],
    'has an extra line': [toJsonLines(head, ...pieces, ['machine', ['x', 'y', '1']]), /its digest/],
    'has a wrong digest': [toJsonLines({ ...head, digest: '01234567' }, ...pieces), /its digest/],
    'is empty': ['\n', /not JSON/],
    'has a line that is too long': ['['.repeat(300_000), /too long/],
  };
  for (const [description, [invalidText, why]] of Object.entries(invalidSnapshots)) {
    test(`is rejected without a state change if it ${description}`, () => {
      const server = startC();
      const { digest } = server.replica;
      for (const part of splitIntoChunks(invalidText, 1_000)) server.replica.receive('A', part);
      const refusals = server.decisions.flatMap((event) =>
        event.event === 'ignore' ? [event.why] : [],
      );
      const refusal = refusals.find((reason) =>
        /^implausible: (the|invalid|duplicate) /.test(reason),
      );
      assert.match(refusal ?? '', why);
      assert.equal(server.replica.digest, digest);
      assert.equal(server.replica.instanceNumber, 1);
      server.sent.length = 0;
      assert.deepEqual(
        server.wait(300).map(({ type }) => type),
        ['sync_request'],
      );
      assert.deepEqual(server.sentTo, ['B'], 'it asks another server');
      for (const part of splitIntoChunks(text, 1_000)) server.replica.receive('B', part);
      assert.equal(server.replica.digest, sender.replica.digest);
    });
  }

  test('is ignored if a chunk is longer than the declared total', () => {
    const server = startC();
    const [part] = splitIntoChunks(text, text.length) as [SnapshotChunk];
    server.replica.receive('A', { ...part, total: text.length - 1 });
    assert.equal(lastIgnoreReason(server), 'I am not waiting for this part');
    server.replica.receive('B', part);
    assert.equal(server.replica.digest, sender.replica.digest);
  });

  test('is abandoned if links arrive first, and does not block a later snapshot', () => {
    const server = startC();
    server.replica.receive('A', splitIntoChunks(text, 100)[0] as SnapshotChunk);
    server.replica.receive('B', links(1, 8));
    const later = withLaterSnapshot();
    for (const part of splitIntoChunks(downloadSnapshot(later), 1_000, 13))
      server.replica.receive('B', part);
    assert.equal(server.replica.digest, later.replica.digest);
  });

  test('is rejected if its instance number is implausibly high', () => {
    const server = startC();
    for (const part of splitIntoChunks(text, 1_000, 2 ** 40)) server.replica.receive('A', part);
    assert.match(lastIgnoreReason(server), /^implausible/);
  });
});

/** Returns the instance number and digest of each snapshot that this server has taken. */
test('a log of long writes grows to four times the snapshot, and one of short writes does not', () => {
  const KEYS = 200;
  const longWrite = (number: number) => link(number, `set k${number % KEYS} ${'x'.repeat(30_000)}`);
  const groupOfShortWrites = (number: number): Link => {
    const update = formatGroup(Array(100).fill(`set k ${'x'.repeat(293)}`));
    return { ...link(number, update), request: `0123456789abc000-1-${number}` };
  };
  const linksBetweenSnapshots = (laterLink: (number: number) => Link) => {
    const server = startC(StoreReplica);
    for (let first = 1; snapshotsTaken(server).length < 2; first += 1) {
      const next = (snapshotsTaken(server).length === 0 ? longWrite : laterLink)(first);
      server.replica.receive('A', {
        type: 'links',
        instanceNumber: first + 1,
        first,
        links: [next],
      });
      server.wait(200);
    }
    const [[first] = [], [second] = []] = snapshotsTaken(server);
    return Number(second) - Number(first);
  };
  assert.ok(linksBetweenSnapshots(longWrite) > 3 * KEYS);
  assert.ok(linksBetweenSnapshots(groupOfShortWrites) < KEYS);
});

function snapshotsTaken(server: ReplicaHarness): (string | number | null)[][] {
  return server.decisions.flatMap((event) =>
    event.event === 'snapshot' && event.what === 'taken'
      ? [[event.instanceNumber, event.digest]]
      : [],
  );
}

suite('Writing a snapshot', () => {
  test('is spread over several event handlers, and captures the state at its start', () => {
    const server = startC();
    const longLink = (number: number) => link(number, `set k${number % 100} "${'x'.repeat(150)}"`);
    const deliverLinks = (first: number, last: number) => {
      const allLinks = Array.from({ length: last - first + 1 }, (_, index) =>
        longLink(first + index),
      );
      server.replica.receive('A', {
        type: 'links',
        instanceNumber: last + 1,
        first,
        links: allLinks,
      });
    };
    deliverLinks(1, 8);
    const state = server.decisions.findLast((event) => event.event === 'apply')?.digest;
    assert.deepEqual(snapshotsTaken(server), [], 'the snapshot is not finished yet');
    for (let turn = 1; snapshotsTaken(server).length === 0; turn += 1) {
      assert.ok(turn < 20);
      deliverLinks(8 + turn, 8 + turn);
      server.wait(1);
    }
    assert.deepEqual(snapshotsTaken(server), [[9, state]]);
    const steps = server.nowMs;
    assert.ok(steps >= 5 && steps <= 8, `eight lines, one or two in a turn: ${steps}`);
    const { firstKept, instanceNumber } = server.replica as InstanceType<typeof StoreReplica>;
    assert.ok(
      firstKept <= 9 && instanceNumber - firstKept <= 8,
      'no link after the snapshot is dropped',
    );

    const reader = startC();
    server.sent.length = 0;
    for (const part of splitIntoChunks(downloadSnapshot(server), 200))
      reader.replica.receive('A', part);
    assert.equal(reader.replica.instanceNumber, 9);
  });

  test('does not make the journal write a large link again when later links follow', () => {
    const journal = new Journal();
    const server = startC(StoreReplica);
    const text = 'x'.repeat(5_000);
    let written = '';
    server.onSave = (state) => {
      written += Buffer.from(journal.save({ ...state, currentValue: null }).line ?? []);
    };
    for (let number = 1; number <= 30; number += 1) {
      const chosen = number === 2 ? link(number, `set k ${text}`) : link(number);
      const fields = { instanceNumber: number + 1, first: number, links: [chosen] };
      server.replica.receive('A', { type: 'links', ...fields });
      server.wait(SAVE_WITHIN_MS);
    }
    assert.equal(written.split(text).length - 1, 1);
  });

  test('saves the snapshot in small pieces, so that no journal record is large', () => {
    const journal = new Journal();
    const lines: number[] = [];
    const server = startC();
    server.onSave = (state) => lines.push(journal.save(state).line?.length ?? 0);
    const longLink = (number: number) => link(number, `set k${number} "${'x'.repeat(150)}"`);
    for (let number = 1; number <= 200; number += 1) {
      const fields = { instanceNumber: number + 1, first: number, links: [longLink(number)] };
      server.replica.receive('A', { type: 'links', ...fields });
      server.wait(1);
    }
    server.wait(500);
    const text = downloadSnapshot(server);
    assert.ok(text.length > 20_000);
    assert.ok(Math.max(...lines) < 4_000, `${Math.max(...lines)}`);

    const reader = startC();
    const readerJournal = new Journal();
    const readerLines: number[] = [];
    reader.onSave = (state) => readerLines.push(readerJournal.save(state).line?.length ?? 0);
    const { snapshotInstance } = server.replica as InstanceType<typeof StoreReplica>;
    for (const part of splitIntoChunks(text, 200, snapshotInstance))
      reader.replica.receive('A', part);
    reader.wait(200);
    assert.equal(reader.replica.instanceNumber, snapshotInstance);
    assert.ok(Math.max(...readerLines) < 4_000, `${Math.max(...readerLines)}`);
  });

  test('throws on a full disk, as does installing one, and a restart loses no data', () => {
    const longLink = (number: number) => link(number, `set k${number} "${'x'.repeat(150)}"`);
    const allLinks = Array.from({ length: 8 }, (_, index) => longLink(index + 1));
    const eight: PeerMessage = { type: 'links', instanceNumber: 9, first: 1, links: allLinks };
    const sender = startC();
    sender.replica.receive('A', eight);
    sender.wait(50);
    const parts = splitIntoChunks(downloadSnapshot(sender), 100);
    const half = Math.floor(parts.length / 2);

    const reader = startC();
    for (const part of parts.slice(0, half)) reader.replica.receive('A', part);
    const writer = startC();
    writer.replica.receive('A', eight);
    writer.wait(2);
    for (const [server, resume] of [
      [reader, () => parts.slice(half).map((part) => reader.replica.receive('A', part))],
      [writer, () => writer.wait(50)],
    ] as const) {
      const { digest, instanceNumber } = server.replica;
      const { saved } = server;
      assert.match(JSON.stringify(saved), /"(?:written|read)":\{/, 'a part is on the disk');
      server.isDiskFull = true;
      assert.throws(resume, /no space left/);
      assert.equal(server.saved, saved);
      const restarted = startC(SmallStoreReplica, saved);
      assert.deepEqual(
        [restarted.replica.digest, restarted.replica.instanceNumber],
        [digest, instanceNumber],
      );
      if (server === reader) restarted.replica.receive('A', eight);
      assert.equal(restarted.replica.digest, sender.replica.digest);
    }
  });

  test('starts again after a restart if it was not finished', () => {
    const server = startC();
    server.replica.receive('A', links(1, 8));
    server.replica.stop();
    assert.equal(server.timers.size, 0);
    const restarted = startC(SmallStoreReplica, server.saved);
    restarted.replica.receive('A', links(9, 9));
    restarted.wait(10);
    assert.equal(snapshotsTaken(restarted)[0]?.[0], 10);
  });

  test('is abandoned when a newer snapshot is installed', () => {
    const server = startC();
    server.replica.receive('A', links(1, 8));
    const text = downloadSnapshot(withLaterSnapshot());
    for (const part of splitIntoChunks(text, 1_000, 13)) server.replica.receive('A', part);
    server.wait(100);
    assert.deepEqual(snapshotsTaken(server), []);
    assert.equal((server.replica as InstanceType<typeof StoreReplica>).snapshotInstance, 13);
  });

  test('is postponed while a peer downloads the previous one, up to a limit in bytes', () => {
    const server = atInstance(9);
    const requestChunk = () => {
      const request = { type: 'snapshot_request', instanceNumber: 1, of: 9, offset: 0 } as const;
      server.replica.receive('A', request);
    };
    requestChunk();
    server.replica.receive('A', links(9, 40));
    server.wait(900);
    assert.equal(snapshotsTaken(server).length, 1);
    requestChunk();
    server.replica.receive('A', links(41, 100));
    server.wait(1_000);
    assert.equal(snapshotsTaken(server).length, 2);
    server.replica.receive('A', links(101, 104));
    server.wait(900);
    assert.equal(snapshotsTaken(server).length, 3, 'no server has asked for 1 s');
  });

  test('is not postponed for a peer whose missing links far outweigh the snapshot', () => {
    const server = atInstance(1, keeping(StoreReplica, 40));
    for (let first = 1; first <= 80; first += 1) {
      server.replica.receive('B', syncRequest(1));
      const links = [link(first, `set color ${'x'.repeat(20_000)}`)];
      server.replica.receive('A', { type: 'links', instanceNumber: first + 1, first, links });
      server.wait(100);
    }
    assert.equal(snapshotsTaken(server).length, 1);
  });

  test('is postponed until small links take 1 MB of heap, if the snapshot is tiny', () => {
    const server = atInstance(9, keeping(StoreReplica, 4));
    const update = `set color ${'x'.repeat(2_000)}`;
    const maxLinks = Math.ceil(1_000_000 / (update.length + LINK_BYTES));
    for (let first = 9; first < 9 + maxLinks; first += 1) {
      server.replica.receive('B', syncRequest(1));
      const message = { instanceNumber: first + 1, first, links: [link(first, update)] };
      server.replica.receive('A', { type: 'links', ...message });
      server.wait(10);
    }
    assert.equal(snapshotsTaken(server).length, 2);
  });
});

suite('The saved state of a store', () => {
  test('restores the same data, wherever the log was compacted', () => {
    for (const open of [1, 2, 8, 9, 13, 14, 30]) {
      const server = atInstance(open);
      server.replica.stop();
      const restarted = startC(SmallStoreReplica, server.saved);
      assert.equal(restarted.replica.digest, server.replica.digest, `${open}`);
      restarted.replica.receive('A', links(open, open + 5));
      assert.equal(restarted.replica.digest, atInstance(open + 6).replica.digest);
    }
  });

  test('is rejected if its log or snapshot is inconsistent', () => {
    const server = atInstance(9);
    server.replica.receive('A', links(9, 9));
    server.replica.stop();
    const saved = server.saved as ServerState;
    const kept = saved.kept as {
      snapshot: Snapshot;
      first: number;
      blocks: Link[][];
      links: Link[];
    };
    const corrupt = (part: string) => part.replace('"36"', '"37"');
    const invalidLogs: unknown[] = [
      null,
      {},
      [],
      { ...kept, first: 4 },
      { ...kept, blocks: kept.blocks.slice(1) },
      { ...kept, snapshot: null },
      { ...kept, blocks: [[1], [2], [3], [4]] },
      { ...kept, links: null },
      { ...kept, blocks: kept.blocks.flat() },
      { ...kept, snapshot: { ...kept.snapshot, instanceNumber: 10 } },
      { ...kept, snapshot: { ...kept.snapshot, instanceNumber: 4 } },
      { ...kept, snapshot: { ...kept.snapshot, parts: [] } },
      { ...kept, snapshot: { ...kept.snapshot, parts: ['x'] } },
      { ...kept, snapshot: { ...kept.snapshot, parts: kept.snapshot.parts.slice(1) } },
      { ...kept, snapshot: { ...kept.snapshot, parts: [...kept.snapshot.parts, 'é'] } },
      { ...kept, snapshot: { ...kept.snapshot, parts: kept.snapshot.parts.map(corrupt) } },
    ];
    for (const invalidLog of invalidLogs) {
      assert.throws(
        () => startC(SmallStoreReplica, { ...saved, kept: invalidLog }),
        /^Error: (its log|the snapshot) /,
      );
    }
  });

  test('is rejected without --store, and other states are rejected with --store', () => {
    const store = atInstance(3);
    store.replica.stop();
    assert.throws(() => startC(PlainReplica, store.saved), FatalStateError);
    const { kept: _, ...plain } = store.saved as ServerState;
    assert.throws(() => startC(SmallStoreReplica, plain), /it has no log/);
    assert.equal(
      startC(SmallStoreReplica, stateAfterDiskLoss('C', UIDS)).replica.instanceNumber,
      1,
    );
  });
});
