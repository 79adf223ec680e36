/**
 * A server that was started with an empty disk and without `--rejoin`, as happens when someone
 * starts it from the wrong directory. It uses the address of the real server, which is down.
 *
 * Its events are not traced, so the checker knows nothing of its promises and acceptances. As long
 * as storage ids keep the others from counting them, that makes no difference. If they are counted,
 * an invariant fails.
 *
 * A *storage id* is a random id of a server's disk, which its peers record. A *founder* is an
 * initial member of the cluster.
 */
import type { Uid } from '../../composable-paxos.ts';
import { WrongStorageError } from '../../trouble/storage-ids.ts';
import { MachineClock } from './clock.ts';
import { Machine, type MachineHost } from './machine.ts';
import type { World } from './world.ts';

/**
 * Tests whether every other server has recorded the storage id of this founder. A server that is
 * still waiting to become a member has heard no one yet, and learns the id with its first datagram.
 */
export function isKnownToAll({ machines, founders }: World, uid: Uid): boolean {
  const hasRecordedId = ({ uid: other, storageIds }: Machine) => {
    const recorded = Object.keys(storageIds?.peers ?? {});
    const isOutside = !founders.includes(other) && recorded.length === 0;
    return other === uid || isOutside || recorded.includes(uid);
  };
  return founders.includes(uid) && [...machines.values()].every(hasRecordedId);
}

/** Creates a machine with an empty disk for server `uid`. The caller starts it. */
export function createWipedMachine(world: World, uid: Uid): Machine {
  const { founders, replicaClass, skippedSaveSteps, hasJournals } = world;
  const host: MachineHost = {
    seed: `${world.seed}/wiped at ${world.nowMs}`,
    founders,
    replicaClass,
    skippedSaveSteps,
    hasJournals,
    get nowMs() {
      return world.nowMs;
    },
    trace: () => {},
    later: (delayMs, action) => world.later(delayMs, action),
    // Sends a datagram through the simulated network, without tracing a loss.
    carry(datagram) {
      for (const delayMs of world.network.deliveryDelaysMs(datagram)) {
        world.later(delayMs, () => world.receiverAt(datagram.to).receive(datagram));
      }
    },
    carryToClient: (to, answer) => world.carryToClient(to, answer),
    sendIdConflict: (rejected, claim) => world.sendIdConflict(rejected, claim),
    beforeSend: () => {},
    afterTurn: () => {},
    failed(_uid, error) {
      if (!(error instanceof WrongStorageError)) world.failed(uid, error);
    },
  };
  return new Machine(host, uid, new MachineClock(1));
}
