/** EPaxos under overload: admission control, and the limits on recoveries. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { RecoveryWindow } from '../../src/epaxos/recovery-window.ts';
import { LeaderlessReplica } from '../../src/epaxos/replicas.ts';
import { MAX_WAITING } from '../../src/helpers/waiting-links.ts';
import { REQUEST_EXPIRY_MS } from '../../src/layers/clients/requests.ts';
import type { PeerMessage } from '../../src/messages.ts';
import { Cluster } from '../support/leaderless-cluster.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

/** Returns server A of three. The others are silent unless the test injects their messages. */
function startServer(): ReplicaHarness {
  const server = new ReplicaHarness(LeaderlessReplica, ['A', 'B', 'C']);
  server.replica.start();
  return server;
}

/** Returns the instances about which messages of this type were sent. */
function instancesIn(sent: readonly PeerMessage[], type: PeerMessage['type']): number[] {
  return [
    ...new Set(
      sent.filter((message) => message.type === type).map((message) => message.instanceNumber),
    ),
  ];
}

function sendQuery(server: ReplicaHarness, client: number, queryText: string): void {
  const requestId = `${client.toString(16).padStart(16, '0')}-1-1`;
  server.replica.receiveFromClient('c', {
    type: 'query',
    requestId,
    query: queryText,
    isLocal: false,
  });
}

suite('An EPaxos server that cannot reach a quorum', () => {
  test('starts no instance while one is stalled, then proposes its queue as one batch', () => {
    const cluster = new Cluster();
    cluster.isolate(['A']);
    for (let count = 0; count < 10; count += 1) {
      cluster.ask('A', 'request', 'add n 1');
      cluster.run(count === 0 ? 1_100 : 500);
    }
    cluster.isolate([]);
    cluster.run(1_100);
    assert.equal(cluster.answers.at(-1), '10');
    assert.deepEqual([...cluster.chosen], [1, 4]);
  });

  test('starts fewer instances if its disk is slower', () => {
    const instanceCounts = [1, 15, 100].map((saveDurationMs) => {
      const server = startServer();
      server.saveDurationMs = saveDurationMs;
      while (server.nowMs < 900) {
        server.replica.submit('add n 1');
        server.wait(10);
      }
      return instancesIn(server.sent, 'pre_accept').length;
    });
    assert.deepEqual(instanceCounts, [16, 4, 1]);
  });

  test('keeps its queue short while it retries the expiry of a lock', () => {
    const cluster = new Cluster();
    cluster.ask('A', 'request', 'lock door me 1000');
    cluster.run(100);
    cluster.isolate(cluster.uids);
    cluster.run(20_000);
    for (const uid of cluster.uids) {
      assert.ok((cluster.world.machine(uid).replica?.waitingCount ?? 0) <= 3, uid);
    }
    cluster.isolate([]);
    cluster.run(2_000);
    cluster.ask('B', 'request', 'lock door you 1000');
    cluster.run(100);
    assert.match(cluster.answers.at(-1) ?? '', /^token /);
  });

  test('uses only two instances to answer 100 queued queries once a quorum is back', () => {
    const cluster = new Cluster();
    cluster.isolate(['A']);
    for (let count = 0; count < 100; count += 1) cluster.ask('A', 'query', 'size');
    cluster.isolate([]);
    cluster.run(1_000);
    assert.deepEqual(cluster.answers, Array(100).fill('0'));
    assert.deepEqual([...cluster.chosen], [1, 4]);
  });

  for (const queryText of ['size', 'get color']) {
    test(`refuses the query "${queryText}" if its queue is full, and expires old queries`, () => {
      const server = startServer();
      let clients = 0;
      for (; server.replica.waitingCount < MAX_WAITING; clients += 1) {
        assert.ok(clients < MAX_WAITING, 'every query counts as waiting');
        sendQuery(server, clients, queryText);
      }
      sendQuery(server, 0, queryText); // a retry does not count against the limit
      assert.equal(server.replies.length, 0);
      sendQuery(server, clients, queryText);
      const [refusal] = server.replies;
      assert.equal(
        refusal?.type === 'refused' && refusal.why,
        `${MAX_WAITING} requests are already waiting`,
      );
      server.wait(REQUEST_EXPIRY_MS + 3_000);
      assert.ok(
        server.replica.waitingCount <= 2,
        'at most the open barrier and its query are left',
      );
    });
  }
});

suite('An EPaxos server that has missed 100 instances', () => {
  function startLaggingServer(): ReplicaHarness {
    const server = startServer();
    const latest = [0, 299, 0];
    server.replica.receive('B', { type: 'progress', instanceNumber: 299, latest, snapshot: 0 });
    return server;
  }

  test('recovers only two at a time while no peer answers', () => {
    assert.deepEqual(instancesIn(startLaggingServer().wait(30_000), 'prepare'), [2, 5]);
  });

  test('recovers all of them in fewer than ten disk writes if a peer answers promptly', () => {
    const server = startLaggingServer();
    let saves = 0;
    server.onSave = () => {
      saves += 1;
    };
    while (server.nowMs < 1_200) {
      for (const instanceNumber of instancesIn(server.wait(10), 'prepare')) {
        const link = { placed: null, after: [], id: 'B-00000000-1' };
        server.replica.receive('B', { type: 'commit', instanceNumber, link });
      }
    }
    assert.equal(instancesIn(server.sent, 'prepare').length, 100);
    assert.ok(saves < 10, `${saves} saves`);
  });
});

test('an EPaxos server waits twice as long after each refused recovery, up to 8 s', () => {
  const server = startServer();
  server.replica.receive('B', { type: 'progress', instanceNumber: 2, latest: [2], snapshot: 0 });
  const waitSeconds = Array.from({ length: 5 }, () => {
    const startMs = server.nowMs;
    while (instancesIn(server.wait(10), 'prepare').length === 0) assert.ok(server.nowMs < 60_000);
    const { instanceNumber, proposalId } = server.lastSent('prepare');
    const promisedProposalId = { number: proposalId.number + 1, uid: 'C' };
    for (const from of ['B', 'C']) {
      server.replica.receive(from, {
        type: 'nack',
        instanceNumber,
        proposalId,
        promisedProposalId,
      });
    }
    return Math.round((server.nowMs - startMs) / 1_000);
  });
  assert.deepEqual(waitSeconds, [1, 2, 4, 8, 8]);
});

test('RecoveryWindow grows on success, halves once per late recovery, and resets when idle', () => {
  const recoveries = new RecoveryWindow();
  for (let number = 1; number <= 14; number += 1) {
    recoveries.onRoundStarted(number);
    recoveries.onInstanceClosed(number);
  }
  assert.equal(recoveries.freeSlots, 16);
  recoveries.onRoundStarted(15);
  recoveries.onRetransmitted(15);
  recoveries.onRetransmitted(15);
  recoveries.resetIfIdle();
  assert.equal(recoveries.freeSlots, 7);
  recoveries.onInstanceClosed(15);
  assert.equal(recoveries.freeSlots, 8);
  recoveries.resetIfIdle();
  assert.equal(recoveries.freeSlots, 2);
});

test('an EPaxos query sees an acknowledged write while an older query is pending', () => {
  const cluster = new Cluster();
  // B and C answer A's barrier, but A hears nothing. Then B confirms a write after that barrier.
  cluster.ask('A', 'query', 'size');
  cluster.run(0.5);
  cluster.isolate(['A']);
  cluster.run(10);
  cluster.ask('B', 'request', 'set a 1');
  cluster.run(5_000);
  assert.deepEqual(cluster.answers, ['ok']);
  cluster.ask('A', 'query', 'size');
  cluster.isolate([]);
  cluster.run(4_000);
  assert.deepEqual(cluster.answers, ['ok', '0', '1']);
});
