/** Tests that an EPaxos snapshot never rolls state back or lets a server contradict its votes. */
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import type { Uid } from '../../src/composable-paxos.ts';
import { LeaderlessReplica } from '../../src/epaxos/replicas.ts';
import { Thrifty } from '../../src/epaxos/thrifty.ts';
import type { PeerMessage } from '../../src/messages.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { type ServerState, stateAfterDiskLoss } from '../../src/state.ts';
import type { SnapshotChunk } from '../../src/store/messages/messages.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

const id = 'C-00000000-1';

/** A replica that takes a snapshot at every barrier. */
class SnapshotAtEveryBarrier extends LeaderlessReplica {
  protected override get instancesPerBarrier(): number {
    return 1;
  }
}

/** Starts a replica as the first server of `uids`. */
function startServer(uids: readonly Uid[], replicaClass: ReplicaClass = SnapshotAtEveryBarrier) {
  const server = new ReplicaHarness(replicaClass, uids);
  server.replica.start();
  return server;
}

function restartServer(saved: ServerState | null, uids: readonly Uid[] = ['A', 'B', 'C']) {
  const server = new ReplicaHarness(SnapshotAtEveryBarrier, uids, saved);
  server.replica.start();
  return server;
}

const commit = (instanceNumber: number, command: object | null, after: readonly number[] = []) =>
  ({ type: 'commit', instanceNumber, link: { placed: command, after, id } }) as PeerMessage;
const prepare = (instanceNumber: number, proposalNumber: number, uid: Uid): PeerMessage => ({
  type: 'prepare',
  instanceNumber,
  proposalId: { number: proposalNumber, uid },
});

/** The first barrier: a server that executes it starts writing a snapshot. */
const FIRST_BARRIER = commit(3, { read: null, id });
/** A command, and the next barrier. */
const LATER_COMMITS = [commit(1, { update: 'set a 1', id }), commit(6, { read: null, id }, [1, 3])];

/** Returns B's snapshot at #6, the second barrier. B also knows that #7 is a no-op. */
function snapshotOfB(): SnapshotChunk {
  const server = startServer(['B', 'A', 'C']);
  server.replica.receive('C', FIRST_BARRIER);
  server.wait(100);
  server.replica.receive('A', commit(7, null));
  for (const message of LATER_COMMITS) server.replica.receive('C', message);
  server.wait(100);
  const request = { type: 'snapshot_request', instanceNumber: 7, of: 0, offset: 0 } as const;
  server.replica.receive('C', request);
  return server.lastSent('snapshot_chunk');
}

/** Returns server A after it has received the first chunk of B's snapshot. */
function startDownloadFromB() {
  const server = startServer(['A', 'B', 'C']);
  const snapshot = snapshotOfB();
  server.replica.receive('B', { ...snapshot, text: snapshot.text.slice(0, 50) });
  return server;
}

suite('An EPaxos server that receives a snapshot', () => {
  test('still rejects a prepare below its promise in an instance that is undecided', () => {
    const server = startServer(['A', 'B', 'C']);
    server.replica.receive('B', prepare(7, 5, 'B'));
    server.replica.receive('B', snapshotOfB());
    server.replica.receive('C', prepare(7, 4, 'C'));
    assert.equal(server.sent.at(-1)?.type, 'nack');
  });

  test('answers a prepare with a snapshot if it has discarded the votes of that instance', () => {
    const server = startServer(['A', 'B', 'C']);
    server.replica.receive('B', prepare(1, 5, 'B'));
    server.replica.receive('B', snapshotOfB());
    for (const candidate of [server, restartServer(server.saved)]) {
      candidate.replica.receive('C', prepare(1, 4, 'C'));
      assert.equal(candidate.sent.at(-1)?.type, 'snapshot_chunk');
    }
  });

  test('stops writing its own older snapshot, which lacks some of its votes', () => {
    const server = startServer(['A', 'B', 'C']);
    server.replica.receive('B', prepare(1, 5, 'B'));
    server.replica.receive('C', FIRST_BARRIER);
    server.replica.receive('B', snapshotOfB());
    server.wait(100);
    const restarted = restartServer(server.saved);
    restarted.replica.receive('C', prepare(1, 4, 'C'));
    assert.equal(restarted.sent.at(-1)?.type, 'snapshot_chunk');
  });

  test('ignores the snapshot if its own state is already newer', () => {
    const server = startServer(['A', 'B', 'C']);
    for (const message of [FIRST_BARRIER, ...LATER_COMMITS]) server.replica.receive('C', message);
    server.replica.receive('C', commit(9, { update: 'set a 2', id }, [6]));
    const { digest } = server.replica;
    server.replica.receive('B', snapshotOfB());
    assert.equal(server.replica.digest, digest);
  });

  test('asks another peer to retain later instances during the download', () => {
    const server = startDownloadFromB();
    server.wait(300);
    assert.equal(server.sent.at(-1)?.type, 'snapshot_request');
    assert.deepEqual(server.sentTo, ['C']);
  });

  test('stops downloading once it has executed the same commands itself', () => {
    const server = startDownloadFromB();
    const requestsChunks = () => server.wait(1_000).some(({ type }) => type === 'snapshot_request');
    assert.ok(requestsChunks());
    for (const message of [FIRST_BARRIER, ...LATER_COMMITS]) server.replica.receive('C', message);
    assert.ok(!requestsChunks());
  });

  for (const piece of ['["done",null]', '["done",[[1],"x"]]', '["floor",{"number":6}]']) {
    test(`rejects the snapshot if it contains the malformed entry ${piece}`, () => {
      const server = startServer(['A', 'B', 'C']);
      const snapshot = snapshotOfB();
      const [name] = JSON.parse(piece);
      const text = snapshot.text.replace(new RegExp(`\\["${name}",.*\\]`), piece);
      server.replica.receive('B', { ...snapshot, text, total: text.length });
      const last = server.decisions.at(-1);
      assert.match(last?.event === 'ignore' ? last.why : '', /^implausible: invalid /);
    });
  }

  test('does not reuse one of its own instance numbers after a restart', () => {
    const server = startServer(['C', 'A', 'B']);
    server.replica.receive('B', snapshotOfB());
    const restarted = restartServer(server.saved, ['C', 'A', 'B']);
    restarted.replica.submit('set a 2');
    assert.equal(restarted.lastSent('pre_accept').instanceNumber, 9);
  });

  test('ignores late replies in an instance that the snapshot covers', () => {
    const server = startServer(['A', 'B', 'C'], Thrifty(SnapshotAtEveryBarrier));
    server.replica.submit('set a 1');
    server.replica.receive('B', snapshotOfB());
    server.replica.receive('B', { type: 'pre_accepted', instanceNumber: 1, after: [2] });
    server.replica.receive('C', prepare(1, 4, 'C'));
    assert.equal(server.sent.at(-1)?.type, 'snapshot_chunk');
  });
});

test('an EPaxos server postpones snapshots for 5 s after a lagging peer asks for commands', () => {
  const server = startServer(['A', 'B', 'C']);
  const countSnapshots = () => {
    server.wait(100);
    return server.decisions.filter(
      (decision) => decision.event === 'snapshot' && decision.what === 'taken',
    ).length;
  };
  server.replica.receive('C', FIRST_BARRIER);
  assert.equal(countSnapshots(), 1);
  const [command, barrier] = LATER_COMMITS as [PeerMessage, PeerMessage];
  server.replica.receive('C', command);
  server.replica.receive('B', prepare(1, 5, 'B'));
  server.replica.receive('C', barrier);
  assert.equal(countSnapshots(), 1);
  server.wait(5_000);
  server.replica.receive('C', commit(9, { read: null, id }, [1, 6]));
  assert.equal(countSnapshots(), 2);
});

test('an EPaxos server rejects a saved state with a malformed instance', () => {
  const server = startServer(['A', 'B', 'C']);
  server.replica.receive('B', prepare(1, 5, 'B'));
  const text = JSON.stringify(server.saved);
  for (const [valid, malformed] of [
    ['"promisedId":{"number":5,"uid":"B"}', '"promisedId":5'],
    ['"seen":null', '"seen":{}'],
    ['"instances":{"0":{"1":', '"instances":{"0":{"x":'],
    ['"instances":{', '"instances":{"1":null,'],
  ] as const) {
    assert.ok(text.includes(valid), valid);
    const saved = JSON.parse(text.replace(valid, malformed));
    assert.throws(
      () => restartServer(saved),
      /^Error: the EPaxos instances in the saved state are invalid$/,
    );
  }
});

test('an EPaxos server refuses to start from the placeholder state for a lost disk', () => {
  const uids = ['A', 'B', 'C'];
  assert.throws(() => restartServer(stateAfterDiskLoss('A', uids)), /without --leaderless/);
});
