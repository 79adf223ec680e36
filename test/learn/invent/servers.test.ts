/** Tests servers that vote by a learner's protocol with own fields, or with two quorum sizes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Uid, UNTOUCHED } from '../../../src/composable-paxos.ts';
import type { Memory, Protocol } from '../../../src/learn/invent/checker.ts';
import { buildProtocol, PAXOS_DESIGN } from '../../../src/learn/invent/designs.ts';
import { memoryToSave, rolesOf } from '../../../src/learn/invent/roles.ts';
import { serverNames } from '../../../src/learn/invent/scenarios.ts';
import { run } from '../../../src/simulator/run.ts';
import { generateSchedule } from '../../../src/simulator/schedules/schedule.ts';
import type { ReplicaClass } from '../../../src/simulator/world/machine.ts';
import { PlainReplica } from '../../../src/simulator/world/replicas.ts';
import { World } from '../../../src/simulator/world/world.ts';
import { ByMyRules } from '../../examples/by-my-rules.ts';

const paxos = buildProtocol(PAXOS_DESIGN);
const newestOf = (memory: Memory) => (memory as { newest?: number }).newest ?? 0;
const WITH_OWN_FIELD: Protocol = {
  ...paxos,
  prepare: (memory, id) => (id < newestOf(memory) ? null : { ...memory, newest: id }),
  accept: (memory, id, value) =>
    id < newestOf(memory) ? null : { ...memory, newest: id, accepted: { id, value } },
};

function startCluster(protocol: Protocol, servers: number): World {
  const world = new World({
    uids: serverNames(servers),
    replicaClass: ByMyRules(PlainReplica, protocol),
    seed: 1,
    trace: () => {},
    wrong: (_invariant, why) => assert.fail(why),
  });
  for (const machine of world.machines.values()) machine.start();
  return world;
}

function replicaOf(world: World, uid: Uid) {
  const { replica } = world.machine(uid);
  assert.ok(replica);
  return replica;
}

/** Returns what server A has saved in addition to the standard fields, before and after a crash. */
function extraMemoryAcrossCrash(protocol: Protocol): (Memory | undefined)[] {
  const world = startCluster(protocol, 3);
  const extraMemory = () => memoryToSave(replicaOf(world, 'A').acceptorState, world.uids);
  for (const uid of ['B', 'C']) world.machine(uid).crash('now', false);
  world.submit('A', 'plum');
  world.runUntil(500);
  const before = extraMemory();
  world.machine('A').crash('now', false);
  world.machine('A').start();
  return [before, extraMemory()];
}

test('ByMyRules persists custom acceptor fields only if the protocol defines some', () => {
  const memory = { promised: 0, accepted: null, newest: 21 };
  assert.deepEqual(extraMemoryAcrossCrash(WITH_OWN_FIELD), [memory, memory]);
  assert.deepEqual(extraMemoryAcrossCrash(paxos), [undefined, undefined]);
});

test('a ByMyRules server that stores promises in a custom field is safe under faults', () => {
  const broken = (Base: ReplicaClass) => ByMyRules(Base, WITH_OWN_FIELD);
  for (let seed = 1; seed <= 3; seed += 1) {
    const schedule = generateSchedule(seed, 3, 30, ['loss', 'crashes']);
    assert.equal(run(schedule, { leases: false, broken }).violation, null);
  }
});

test('a ByMyRules server uses the protocol’s separate quorum sizes for phases 1 and 2', () => {
  const flexible: Protocol = { ...paxos, quorum: (_servers, phase) => (phase === 1 ? 4 : 2) };
  const world = startCluster(flexible, 5);
  assert.equal(replicaOf(world, 'A').quorum, 4, 'a server that rejoins must ask four others');
  for (const uid of ['D', 'E']) world.machine(uid).crash('now', false);
  world.submit('A', 'plum');
  world.runUntil(3_000);
  assert.equal(replicaOf(world, 'A').chain.currentValue, null, 'three promises are too few');
  world.machine('D').start();
  world.runUntil(20_000);
  assert.equal(replicaOf(world, 'A').chain.currentValue, 'plum');

  const { proposer, learner } = rolesOf(flexible, 'A', world.uids, UNTOUCHED);
  assert.deepEqual([proposer.quorum, learner.quorum], [4, 2]);
});
