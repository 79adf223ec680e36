/** Tests `TakingTurns` and `Gossip`, alone and in the simulator. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EMPTY_CHAIN } from '../../../src/chain.ts';
import type { Uid } from '../../../src/composable-paxos.ts';
import { Gossip } from '../../../src/learn/strategies/gossip.ts';
import { addRemainingLayers } from '../../../src/learn/strategies/replicas.ts';
import { TakingTurns } from '../../../src/learn/strategies/taking-turns.ts';
import { ReplicatedValue } from '../../../src/replicated-value.ts';
import type { ReplicaClass } from '../../../src/simulator/world/machine.ts';
import { PlainReplica } from '../../../src/simulator/world/replicas.ts';
import { World } from '../../../src/simulator/world/world.ts';
import { UpdateQueue } from '../../../src/update-queue.ts';
import { ReplicaHarness } from '../../support/replica-harness.ts';
import { simulateStrategy } from '../../support/strategies.ts';

const TurnsReplica = UpdateQueue(TakingTurns(ReplicatedValue));
const GossipReplica = Gossip(ReplicatedValue);

/** Starts the first of `uids` at time 0, which is the start of A's slice. */
function startServer(Replica: ReplicaClass, uids: readonly Uid[] = ['A', 'B', 'C']) {
  const server = new ReplicaHarness(Replica, uids);
  server.replica.start();
  return server;
}

/** Asserts that the server's next message is a prepare, exactly `delayMs` from now. */
function assertPreparesAfter(server: ReplicaHarness, delayMs: number): void {
  assert.deepEqual(server.wait(delayMs - 1), []);
  assert.equal(server.wait(1)[0]?.type, 'prepare');
}

test('TakingTurns starts a round immediately in its time slice, and repeats a lost prepare', () => {
  const server = startServer(TurnsReplica);
  server.replica.submit('apple');
  const prepare = server.lastSent('prepare');
  assert.deepEqual(server.wait(2_000), [prepare, prepare]);
});

test('TakingTurns assigns time slices independently of the order in the cluster file', () => {
  const server = startServer(TurnsReplica, ['C', 'A', 'B']);
  server.replica.submit('apple');
  assert.deepEqual(server.sent, []);
  assertPreparesAfter(server, 200);
});

test('TakingTurns doubles the length of its time slices when a higher round preempts it', () => {
  const server = startServer(TurnsReplica);
  server.replica.submit('apple');
  const { proposalId } = server.lastSent('prepare');
  const promisedProposalId = { number: proposalId.number + 1, uid: 'B' };
  const instanceNumber = 1;
  server.replica.receive('B', { type: 'prepare', instanceNumber, proposalId: promisedProposalId });
  server.replica.receive('B', { type: 'nack', instanceNumber, proposalId, promisedProposalId });
  assertPreparesAfter(server, 3 * 200);
});

test('if a proposer is silent for 3 s, TakingTurns takes over in its next time slice', () => {
  const server = startServer(TurnsReplica, ['B', 'A', 'C']);
  const proposalId = { number: 2, uid: 'A' };
  server.replica.receive('A', { type: 'prepare', instanceNumber: 1, proposalId });
  assertPreparesAfter(server, 3_100);
});

test('Gossip sends its chain to one random peer twice a second, unless the chain is empty', () => {
  const server = startServer(GossipReplica);
  assert.deepEqual(server.wait(1_000), []);
  const chain = { type: 'catchup', instanceNumber: 2, ...EMPTY_CHAIN } as const;
  server.replica.receive('B', chain);
  assert.deepEqual(server.wait(500), [chain]);
  assert.deepEqual(server.sentTo, ['B']);
  server.randomValue = 0.9;
  assert.deepEqual(server.wait(1_000), [chain, chain]);
  assert.deepEqual(server.sentTo, ['C']);
});

test('Gossip replies with its chain only to a peer that is behind', () => {
  const server = startServer(GossipReplica);
  const chainAt = (instanceNumber: number) =>
    ({ type: 'catchup', instanceNumber, ...EMPTY_CHAIN }) as const;
  server.replica.receive('B', chainAt(5));
  server.replica.receive('B', chainAt(5));
  server.replica.receive('C', chainAt(3));
  assert.deepEqual([server.sent, server.sentTo], [[chainAt(5)], ['C']]);
});

test('Gossip defers a prepare for a future instance, and answers it after catching up', () => {
  const server = startServer(GossipReplica);
  const proposalId = { number: 2, uid: 'B' };
  server.replica.receive('B', { type: 'prepare', instanceNumber: 5, proposalId });
  assert.deepEqual(server.sent, []);
  server.replica.receive('C', { type: 'catchup', instanceNumber: 5, ...EMPTY_CHAIN });
  assert.deepEqual([server.lastSent('promise').instanceNumber, server.sentTo], [5, ['B']]);
});

test('Gossip adopts the chain of a peer only if it is ahead by a plausible amount', () => {
  const { replica } = startServer(GossipReplica);
  const chains = { later: 5, same: 5, earlier: 3, implausible: 2 ** 40 };
  for (const [currentValue, instanceNumber] of Object.entries(chains)) {
    replica.receive('B', { type: 'catchup', instanceNumber, ...EMPTY_CHAIN, currentValue });
  }
  assert.deepEqual([replica.instanceNumber, replica.chain.currentValue], [5, 'later']);
});

test('TakingTurns and Gossip cancel their timers when the server stops', () => {
  const server = startServer(UpdateQueue(TakingTurns(GossipReplica)), ['C', 'A', 'B']);
  server.replica.submit('apple');
  assert.equal(server.timers.size, 2);
  server.replica.stop();
  assert.equal(server.timers.size, 0);
});

test('a server with TakingTurns and Gossip interoperates with unmodified servers', () => {
  const uids = ['A', 'B', 'C'];
  const wrong = (_invariant: number, why: string) => assert.fail(why);
  const world = new World({ uids, replicaClass: PlainReplica, seed: 1, trace: () => {}, wrong });
  const values = () => uids.map((uid) => world.machine(uid).replica?.chain.currentValue);
  world.machine('C').replicaClass = addRemainingLayers(TakingTurns(GossipReplica), false);
  world.machine('A').start();
  world.machine('B').start();
  world.submit('A', 'apple');
  world.runUntil(1_000);
  world.machine('C').start();
  world.runUntil(60_000);
  assert.deepEqual(values(), ['apple', 'apple', 'apple']);
  world.submit('C', 'pear');
  world.runUntil(61_000);
  assert.deepEqual(values(), ['pear', 'pear', 'pear']);
});

for (const name of ['TakingTurns', 'Gossip']) {
  for (const leases of [false, true]) {
    test(`${name} keeps all invariants under faults, ${leases ? 'with' : 'without'} a master`, () =>
      simulateStrategy(name, leases, 2));
  }
}
