/** Tests quorum reads: which replies count, and what a server replies to another one's read. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { MAX_WAITING } from '../../src/helpers/waiting-links.ts';
import { REQUEST_EXPIRY_MS } from '../../src/layers/clients/requests.ts';
import type { Reply } from '../../src/messages.ts';
import { SmallStoreReplica } from '../../src/simulator/world/replicas.ts';
import { stateAfterDiskLoss } from '../../src/state.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

const FIVE_UIDS = ['A', 'B', 'C', 'D', 'E'];

function requestId(number: number) {
  return `0123456789abcdef-1-${number}`;
}

function startServer(uids = FIVE_UIDS, replicaClass: typeof SmallStoreReplica = SmallStoreReplica) {
  const server = new ReplicaHarness(replicaClass, uids);
  server.replica.start();
  server.sent.length = 0;
  return server;
}

function read(server: ReplicaHarness, number = 1, query = 'get color') {
  server.replica.receiveFromClient('c1', {
    type: 'quorum_query',
    requestId: requestId(number),
    query,
  });
}

/** Makes `from` answer the latest `extent_request` with this instance number. */
function reportExtent(server: ReplicaHarness, from: string, instanceNumber: number) {
  const { question } = server.lastSent('extent_request');
  server.replica.receive(from, { type: 'extent', instanceNumber, question });
}

/** Returns the latest reply to a client. */
function lastReply(server: ReplicaHarness): Reply | undefined {
  return server.replies.at(-1);
}

const link = { update: 'set color blue', id: 'B-0123abcd-1' } as const;

suite('A quorum read', () => {
  test('waits for a quorum that includes this server, and counts each server once', () => {
    const server = startServer();
    read(server);
    reportExtent(server, 'B', 1);
    reportExtent(server, 'B', 1);
    assert.deepEqual(server.replies, []);
    reportExtent(server, 'C', 1);
    assert.deepEqual(server.replies, [
      {
        type: 'found',
        requestId: requestId(1),
        instanceNumber: 1,
        found: null,
        isCurrent: true,
      },
    ]);
    reportExtent(server, 'D', 1);
    assert.equal(server.replies.length, 1);
  });

  test('is answered once this server has caught up with each server of the quorum', () => {
    const server = startServer();
    read(server);
    reportExtent(server, 'B', 2);
    reportExtent(server, 'C', 1);
    assert.deepEqual(server.replies, []);
    assert.equal(server.lastSent('sync_request').instanceNumber, 1);
    server.replica.receive('B', { type: 'links', instanceNumber: 2, first: 1, links: [link] });
    const reply = lastReply(server);
    assert.ok(reply?.type === 'found' && reply.found === 'blue' && reply.isCurrent);
  });

  test('reuses the id of its extent_request if the client retries', () => {
    const server = startServer();
    read(server);
    const { question } = server.lastSent('extent_request');
    reportExtent(server, 'B', 1);
    read(server);
    assert.equal(server.lastSent('extent_request').question, question);
    reportExtent(server, 'C', 1);
    assert.equal(server.replies.length, 1);
  });

  test('is not answered while a value accepted by this server is still undecided', () => {
    const server = startServer();
    server.replica.receive('B', {
      type: 'accept',
      instanceNumber: 1,
      proposalId: { number: 2, uid: 'B' },
      proposalValue: link,
    });
    read(server);
    reportExtent(server, 'C', 1);
    reportExtent(server, 'D', 1);
    assert.deepEqual(server.replies, []);
  });

  test('needs no other server in a cluster of one', () => {
    const server = startServer(['A']);
    read(server);
    assert.equal(lastReply(server)?.type, 'found');
  });

  test('is refused if the query is invalid', () => {
    const server = startServer(['A']);
    read(server, 1, 'paint it');
    assert.equal(lastReply(server)?.type, 'refused');
  });

  test('is refused while too many reads are pending, and admitted after those expire', () => {
    const server = startServer();
    for (let number = 1; number <= MAX_WAITING; number += 1) read(server, number);
    assert.deepEqual(server.replies, []);
    read(server, MAX_WAITING + 1);
    assert.equal(lastReply(server)?.type, 'refused');
    server.wait(REQUEST_EXPIRY_MS + 1);
    read(server, MAX_WAITING + 2);
    assert.equal(server.replies.length, 1);
    const decisionCount = server.decisions.length;
    reportExtent(server, 'B', 1);
    reportExtent(server, 'C', 1);
    assert.equal(server.replies.length, 2);
    assert.ok(server.decisions.length >= decisionCount);
  });

  test('with a long query is refused while many reads wait, but not once they are abandoned', () => {
    const server = startServer(['A', 'B', 'C']);
    const longQuery = `get "${'\\u0001'.repeat(100)}"`;
    for (let number = 1; number <= 100; number += 1) read(server, number);
    read(server, 101, longQuery);
    server.wait(REQUEST_EXPIRY_MS + 1);
    read(server, 102, longQuery);
    reportExtent(server, 'B', 1);
    const outcomes = server.replies.map((reply) => `${reply.requestId} ${reply.type}`);
    assert.deepEqual(outcomes, [`${requestId(101)} refused`, `${requestId(102)} found`]);
  });

  test('ignores replies to a different extent_request', () => {
    const server = startServer();
    read(server);
    for (const from of ['B', 'C', 'D']) {
      server.replica.receive(from, {
        type: 'extent',
        instanceNumber: 1,
        question: 'A-0123abcd-77',
      });
    }
    assert.deepEqual(server.replies, []);
  });
});

suite('A server that receives an extent_request', () => {
  const question = 'B-0123abcd-9';
  const requestExtent = (server: ReplicaHarness) =>
    server.replica.receive('B', { type: 'extent_request', instanceNumber: 1, question });

  test('replies with its instance number, plus one if it has an undecided accepted value', () => {
    const server = startServer();
    requestExtent(server);
    assert.equal(server.lastSent('extent').instanceNumber, 1);
    server.replica.receive('B', {
      type: 'accept',
      instanceNumber: 1,
      proposalId: { number: 2, uid: 'B' },
      proposalValue: link,
    });
    requestExtent(server);
    assert.deepEqual(server.lastSent('extent'), { type: 'extent', instanceNumber: 2, question });
  });

  test('does not answer if it has lost its saved state', () => {
    const server = new ReplicaHarness(
      SmallStoreReplica,
      FIVE_UIDS,
      stateAfterDiskLoss('A', FIVE_UIDS),
    );
    server.replica.start();
    server.sent.length = 0;
    requestExtent(server);
    assert.deepEqual(server.sent, []);
  });
});
