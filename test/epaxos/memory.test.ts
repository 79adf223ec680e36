/** Tests that EPaxos keeps its instances and its keys within their memory limits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Uid } from '../../src/composable-paxos.ts';
import type { Environment } from '../../src/environment.ts';
import { LeaderlessReplica } from '../../src/epaxos/replicas.ts';
import { Cluster } from '../support/leaderless-cluster.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

const MEMORY_BYTES = 16_000_000;
const VALUE = 'x'.repeat(30_000);

class SmallMemoryReplica extends LeaderlessReplica {
  constructor(uid: Uid, uids: readonly Uid[], environment: Environment) {
    super(uid, uids, { ...environment, memoryBytes: MEMORY_BYTES });
  }

  get usedBytes(): number {
    return this.stateMachine.bytes ?? 0;
  }
}

test('an EPaxos server keeps its state below the memory limit with large commands', () => {
  const server = new ReplicaHarness(SmallMemoryReplica, ['A']);
  server.replica.start();
  let maxStateLength = 0;
  for (let number = 0; number < 400; number += 1) {
    server.replica.submit(`set k ${number}${VALUE}`);
    server.wait(5);
    if (number % 20 === 0) {
      maxStateLength = Math.max(maxStateLength, JSON.stringify(server.saved).length);
    }
  }
  assert.ok(maxStateLength < MEMORY_BYTES / 2, `${maxStateLength} bytes`);
});

const LIMIT = MEMORY_BYTES / 8;
/** Counts as 30,000 bytes, but is short to send. */
const DENSE_VALUE = 'é'.repeat(5_000);

/** Asserts that the servers agree, and that the store is nearly full, but within its limit. */
function assertFull(cluster: Cluster): void {
  cluster.run(30_000);
  const { usedBytes } = cluster.world.machine('A').replica as SmallMemoryReplica;
  assert.ok(usedBytes > 0.85 * LIMIT && usedBytes <= LIMIT, `${usedBytes} bytes`);
  assert.equal(cluster.digests.size, 1);
}

/** Writes new keys at these servers, all at once in each round. */
function write(cluster: Cluster, uids: string, rounds: number): void {
  for (let round = 0; round < rounds; round += 1) {
    for (const uid of uids)
      cluster.ask(uid, 'request', `set ${uid}${cluster.world.nowMs} ${DENSE_VALUE}`);
    cluster.run(50);
  }
}

test('simultaneous writes keep a leaderless store within its memory limit', () => {
  const cluster = new Cluster(SmallMemoryReplica);
  write(cluster, 'A', 2);
  write(cluster, 'ABC', 25);
  assertFull(cluster);
  assert.match(cluster.answers.at(-1) ?? '', /^the store is full/);
  for (const line of [`set A0 ${DENSE_VALUE}`, 'delete A50']) cluster.ask('B', 'request', line);
  cluster.run(1_000);
  assert.deepEqual(cluster.answers.slice(-2), ['ok', 'ok']);
});

test('the late writes of a server that was cut off stay within the limit', () => {
  const cluster = new Cluster(SmallMemoryReplica);
  cluster.isolate(['C']);
  write(cluster, 'C', 12);
  write(cluster, 'A', 70);
  cluster.isolate([]);
  assertFull(cluster);
});

test('a leaderless server counts its commands in flight against its share after a restart', () => {
  let saved: ReplicaHarness['saved'] = null;
  const proposed = [1, 2].map(() => {
    const server: ReplicaHarness = new ReplicaHarness(SmallMemoryReplica, ['A', 'B', 'C'], saved);
    server.replica.start();
    for (const key of 'abc') server.replica.submit(`set ${key} ${DENSE_VALUE}`);
    saved = server.saved;
    return JSON.stringify(saved).match(/set [abc]/g)?.length;
  });
  assert.deepEqual(proposed, [2, 2]);
});

test('a leaderless server refuses a command that exceeds its share, as a full store', () => {
  const server = new ReplicaHarness(SmallMemoryReplica, ['A', 'B', 'C']);
  server.replica.start();
  const value = `set a ${DENSE_VALUE.repeat(3)}`;
  server.replica.receiveFromClient('c', {
    type: 'request',
    requestId: '00000000000000aa-1-1',
    value,
  });
  const [reply] = server.replies;
  assert.ok(reply?.type === 'refused' && reply.isFull);
  assert.match(reply.why, /may add at once/);
});
