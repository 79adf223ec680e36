/**
 * Tests the store's client table (`ClientTable`), which deduplicates requests: each request is
 * applied once, and a retry gets the same answer.
 */

import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { Link, RequestId } from '../../src/chain.ts';
import { ClientTable, MAX_CLIENT_TABLE_SIZE } from '../../src/store/client-table.ts';
import { MAX_ANSWER_LENGTH } from '../../src/store/machine/state-machine.ts';
import { StoreReplica } from '../../src/store/replicas.ts';
import { longTest } from '../support/extent.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

/** Returns the id of request `number` of a client that started in instance `since`. */
function makeRequestId(client: number, since = 1, number = 1): RequestId {
  return `${client.toString(16).padStart(16, '0')}-${since}-${number}`;
}

suite('The client table', () => {
  test('records the latest request of each client, with its instance and its answer', () => {
    const table = new ClientTable(2);
    table.remember(makeRequestId(1, 1, 3), 5, 'five');
    assert.equal(table.statusOf(makeRequestId(1, 1, 3)), 5);
    assert.equal(table.statusOf(makeRequestId(1, 1, 2)), 'overtaken');
    assert.equal(table.statusOf(makeRequestId(1, 1, 4)), 'new');
    assert.equal(table.statusOf(makeRequestId(2)), 'new');
    assert.equal(table.entryOf(makeRequestId(1, 1, 3))?.answer, 'five');
    assert.equal(table.entryOf(makeRequestId(1, 1, 2)), null);
    assert.equal(table.entryOf(makeRequestId(2))?.answer, undefined);
  });

  test('evicts the least recently active client, and does not treat its retry as new', () => {
    const table = new ClientTable(2);
    table.remember(makeRequestId(1), 5, '');
    table.remember(makeRequestId(2), 6, '');
    table.remember(makeRequestId(1, 1, 2), 7, '');
    table.remember(makeRequestId(3), 8, '');
    assert.equal(table.statusOf(makeRequestId(1, 1, 2)), 7);
    assert.equal(table.statusOf(makeRequestId(2)), 'forgotten');
    assert.equal(
      table.statusOf(makeRequestId(4, 6)),
      'forgotten',
      'this could be a retry by the evicted client',
    );
    assert.equal(table.statusOf(makeRequestId(4, 7)), 'new');
  });

  test('has the same digest after a restore from its snapshot', () => {
    const table = new ClientTable(3);
    const digests = new Set([table.digest]);
    for (let client = 1; client <= 5; client += 1) {
      table.remember(makeRequestId(client), client + 10, `answer ${client}`);
      digests.add(table.digest);
      const restored = new ClientTable(3);
      for (const piece of JSON.parse(JSON.stringify([...table.snapshot()])))
        restored.restore(piece);
      assert.equal(restored.digest, table.digest);
      for (let other = 1; other <= 6; other += 1) {
        const request = makeRequestId(other, 11);
        assert.equal(restored.statusOf(request), table.statusOf(request));
        assert.equal(restored.entryOf(request)?.answer, table.entryOf(request)?.answer);
      }
    }
    assert.equal(digests.size, 6);
  });

  test('keeps the hash of a command in a snapshot, and restores an entry without one', () => {
    const table = new ClientTable(3);
    const request = makeRequestId(1);
    table.remember(request, 5, 'ok', 1234);
    const [, piece] = JSON.parse(JSON.stringify([...table.snapshot()]));
    for (const [stored, hash] of [
      [piece, 1234],
      [piece.slice(0, -1), undefined],
    ]) {
      const restored = new ClientTable(3);
      restored.restore(stored);
      assert.deepEqual(
        [restored.entryOf(request)?.commandHash, restored.digest],
        [hash, table.digest],
      );
    }
  });

  test('holds at most 4 MB of answers for its 10,000 clients', () => {
    assert.equal(MAX_CLIENT_TABLE_SIZE, 10_000);
    assert.ok(2 * MAX_CLIENT_TABLE_SIZE * MAX_ANSWER_LENGTH <= 4_000_000);
  });
});

longTest(
  'a key-value server tracks 10,000 clients, and evicts the oldest to admit a new one',
  () => {
    const server = new ReplicaHarness(StoreReplica, ['C', 'A', 'B']);
    server.replica.start();
    /** Returns the link for this instance, which holds the first request of a new client. */
    const makeLink = (number: number): Link => {
      return {
        update: 'add visits 1',
        id: `A-0123abcd-${number}`,
        request: makeRequestId(number, number),
      };
    };
    const close = (first: number, last: number) => {
      const links = Array.from({ length: last + 1 - first }, (_, index) => makeLink(first + index));
      server.replica.receive('A', { type: 'links', instanceNumber: last + 1, first, links });
    };
    /** Resends the request of this client. Returns the answer, or the reason for a refusal. */
    const retry = (client: number) => {
      const request = { requestId: makeRequestId(client, client), value: 'add visits 1' };
      server.replica.receiveFromClient('', { type: 'request', ...request });
      const reply = server.replies.pop();
      if (reply?.type === 'refused') return reply.why;
      return reply?.type === 'answered' && reply.answer;
    };
    close(1, MAX_CLIENT_TABLE_SIZE);
    assert.equal(retry(1), '1');
    close(MAX_CLIENT_TABLE_SIZE + 1, MAX_CLIENT_TABLE_SIZE + 1);
    assert.match(`${retry(1)}`, /^too many later requests were chosen: .* no longer known/);
    assert.equal(retry(2), '2');
  },
);
