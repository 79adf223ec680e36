/** Records the states that a server saves in a simulated cluster. */
import assert from 'node:assert/strict';
import type { Uid } from '../../src/composable-paxos.ts';
import type { Environment } from '../../src/environment.ts';
import type { ReplicaClass } from '../../src/simulator/world/machine.ts';
import { World } from '../../src/simulator/world/world.ts';
import type { ServerState } from '../../src/state.ts';

/** Returns the id of the first request of a client that has heard of the instance `since`. */
export function firstRequestOf(client: number, since = 1): string {
  return `${String(client).padStart(16, '0')}-${since}-1`;
}

/** Starts A, B and C. `saves` grows by each state that A saves, as a restart would read it. */
export function recordSaves(Replica: ReplicaClass, seed = 'saves') {
  const saves: ServerState[] = [];
  class Recorded extends Replica {
    constructor(uid: Uid, uids: readonly Uid[], environment: Environment) {
      const save = (state: ServerState) => {
        environment.storage.save(state);
        if (uid === 'A') saves.push(JSON.parse(JSON.stringify(state)));
      };
      const storage = { load: () => environment.storage.load(), save };
      super(uid, uids, { ...environment, storage });
    }
  }
  const uids = ['A', 'B', 'C'];
  const wrong = (_: unknown, message: string) => assert.fail(message);
  const world = new World({ uids, seed, replicaClass: Recorded, trace: () => {}, wrong });
  for (const uid of uids) world.machine(uid).start();
  world.addClient('client', () => {});
  /** Sends a value, lets time pass, and returns the states that A has saved meanwhile. */
  const write = (to: Uid, value: string, forMs: number, requestId?: string) => {
    const before = saves.length;
    if (requestId === undefined) world.sendFromClient('client', to, { type: 'propose', value });
    else world.sendFromClient('client', to, { type: 'request', requestId, value });
    world.runUntil(world.nowMs + forMs);
    return saves.slice(before);
  };
  return { world, saves, write };
}
