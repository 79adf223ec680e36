/** Tests `--transfer` in simulated clusters whose servers are far apart. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Uid } from '../../../src/composable-paxos.ts';
import type { Outcome } from '../../../src/layers/clients/session.ts';
import { LEASE_WINDOW_MS } from '../../../src/master-strategy.ts';
import type { PeerMessage } from '../../../src/messages.ts';
import { createClientSession } from '../../../src/simulator/clients/clients.ts';
import type { ReplicaClass } from '../../../src/simulator/world/machine.ts';
import { RELIABLE_NETWORK } from '../../../src/simulator/world/network.ts';
import { HeartbeatReplica, MasterReplica } from '../../../src/simulator/world/replicas.ts';
import { World } from '../../../src/simulator/world/world.ts';
import { MasterStoreReplica } from '../../../src/store/replicas.ts';

const UIDS = ['A', 'B', 'C'];

/** A store at which the messages of C arrive late, and its polls not at all. */
class SlowFollowerC extends MasterStoreReplica {
  override receive(from: Uid, message: PeerMessage): void {
    if (from !== 'C' || this.uid === 'C') return super.receive(from, message);
    if (message.type === 'sync_request') return;
    this.environment.clock.after(50, () => super.receive(from, message));
  }
}

function startWorld(replicaClass: ReplicaClass, seed: number): World {
  const wrong = (_: number, why: string) => assert.fail(why);
  const world = new World({ uids: UIDS, seed, replicaClass, trace: () => {}, wrong });
  for (const uid of UIDS) world.machine(uid).start();
  return world;
}

function requestTransfer(world: World, server: Uid, to: Uid): Outcome['outcome'][] {
  const outcomes: Outcome['outcome'][] = [];
  createClientSession(world, 'c1').inquire(
    { type: 'transfer', to },
    { server, timeoutMs: 35_000, mayMove: true },
    ({ outcome }) => outcomes.push(outcome),
  );
  return outcomes;
}

/** Elects a master, makes the round trip 300 ms, and asks the master for a transfer. */
function startTransfer(replicaClass: ReplicaClass, seed: number) {
  const world = startWorld(replicaClass, seed);
  world.runUntil(1_000);
  world.network.conditions = { ...RELIABLE_NETWORK, minDelayMs: 135, maxDelayMs: 165 };
  const findMaster = () => UIDS.find((uid) => world.machine(uid).replica?.isMaster);
  const server = findMaster() ?? assert.fail('there is no master');
  const to = server === 'A' ? 'B' : 'A';
  const outcomes = requestTransfer(world, server, to);
  return { world, to, findMaster, outcomes };
}

for (const Replica of [MasterReplica, HeartbeatReplica]) {
  test(`${Replica.name} hands the lease to the named server at the first attempt`, () => {
    for (let seed = 1; seed <= 5; seed += 1) {
      const { world, to, findMaster, outcomes } = startTransfer(Replica, seed);
      world.runUntil(4_000);
      assert.deepEqual([findMaster(), ...outcomes], [to, 'answered'], `seed ${seed}`);
    }
  });

  test(`${Replica.name} elects another master if the named server has crashed`, () => {
    const { world, to, findMaster } = startTransfer(Replica, 1);
    world.machine(to).crash('now', false);
    world.runUntil(2_500);
    assert.equal(findMaster(), undefined);
    world.runUntil(8_000);
    assert.notEqual(findMaster(), undefined);
  });
}

test('a store hands the lease to a follower whose votes always come second', () => {
  for (let seed = 1; seed <= 5; seed += 1) {
    const world = startWorld(SlowFollowerC, seed);
    world.runUntil(3 * LEASE_WINDOW_MS);
    const outcomes = requestTransfer(world, 'A', 'C');
    world.runUntil(4 * LEASE_WINDOW_MS);
    assert.deepEqual(outcomes, ['answered'], `seed ${seed}`);
  }
});
