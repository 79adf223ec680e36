/** Tests that the commands which reach an EPaxos server in order take effect in that order. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isUpdate } from '../../src/chain.ts';
import { LeaderlessReplica } from '../../src/epaxos/replicas.ts';
import { createClientSession } from '../../src/simulator/clients/clients.ts';
import { World } from '../../src/simulator/world/world.ts';
import type { TraceEvent } from '../../src/trace/events.ts';
import { ReplicaHarness } from '../support/replica-harness.ts';

for (const [later, isProposedAgain] of [
  ['set other 2', true],
  ['set k 2', false],
] as const) {
  const result = isProposedAgain ? 'is proposed again' : 'is dropped';
  test(`"set k 1", replaced by a no-op while "${later}" is in flight, ${result}`, () => {
    const server = new ReplicaHarness(LeaderlessReplica, ['A', 'B', 'C']);
    server.replica.start();
    for (const command of ['set k 1', later]) server.replica.submit(command);
    const noOp = { placed: null, after: [], id: 'B-00000000-1' };
    server.replica.receive('B', { type: 'commit', instanceNumber: 1, link: noOp });
    assert.equal(server.replica.waitingCount, isProposedAgain ? 2 : 1);
  });
}

/**
 * Sends "set k 1" to A without waiting, then `later` from a client that may fail over. A is cut off
 * from its peers for ten seconds. Returns what B executes, and which server answers the client.
 */
function writeDuringPartition(later: string, { cutAfterMs = 0 } = {}) {
  const executed: string[] = [];
  const trace = (event: TraceEvent) => {
    if (event.event !== 'done' || event.server !== 'B') return;
    if (isUpdate(event.value)) executed.push(event.value.update);
  };
  const uids = ['A', 'B', 'C'];
  const wrong = (_: number, why: string) => assert.fail(why);
  const world = new World({ uids, seed: 1, replicaClass: LeaderlessReplica, trace, wrong });
  for (const uid of uids) world.machine(uid).start();
  world.submit('A', 'set k 1');
  world.runUntil(cutAfterMs);
  world.network.setCuts(['B', 'C'].flatMap((uid) => [['A', uid] as const, [uid, 'A'] as const]));
  world.runUntil(cutAfterMs + 100);
  let answeredBy: string | null = null;
  const options = { server: 'A', timeoutMs: 35_000, mayMove: true, reached: 1 };
  createClientSession(world, 'c1').inquire({ type: 'request', value: later }, options, (end) => {
    if (end.outcome === 'answered') answeredBy = end.server;
  });
  world.runUntil(10_000);
  world.network.setCuts([]);
  world.runUntil(20_000);
  return { executed: [...new Set(executed)], answeredBy };
}

test('a cut-off server keeps a client whose write an earlier command would overwrite', () => {
  const result = writeDuringPartition('set k 2');
  assert.deepEqual(result, { executed: ['set k 1', 'set k 2'], answeredBy: 'A' });
});

test('a cut-off server lets a client fail over if no command for its key is pending', () => {
  assert.equal(writeDuringPartition('set other 2').answeredBy, 'B');
  assert.equal(writeDuringPartition('set k 2', { cutAfterMs: 1_000 }).answeredBy, 'B');
});
