/**
 * Simulates a *wiped* server: one that starts without its latest state, and without `--rejoin`. Its
 * directory is empty, or has older files. It has the address of the original, which is down.
 *
 * The wiped server's events are not traced, so the invariant checker knows nothing of its promises
 * and acceptances. If the peers wrongly count these votes, an invariant fails.
 */

import type { Uid } from '../../composable-paxos.ts';
import { generationOf } from '../../layers/lost-disk/id-record.ts';
import { WrongStorageError } from '../../layers/lost-disk/storage-ids.ts';
import { MissingStateError } from '../../state.ts';
import { MachineClock } from './clock.ts';
import { Machine, type MachineHost } from './machine.ts';
import { type Directory, type ServerFiles, votersIn } from './server-files.ts';
import type { World } from './world.ts';

/** What a wiped server finds in its directory. */
export const LEFTOVERS = {
  nothing: 'an empty disk',
  'wrong directory': 'the wrong directory',
  ids: 'only its ids on the disk',
  'old copy': 'its backup',
  'old directory': 'a backup of all servers in a directory of its own',
  'old state': 'the state from its backup, written in place',
  'copied state': 'the state from its backup, in a new file',
  original: 'the files that it has left behind in a move',
} as const;
export type Leftover = keyof typeof LEFTOVERS;

/**
 * Returns the servers whose disks show that `files` are not the latest of server `uid`, and which
 * the wiped server would ask. Without such a witness, no design could see the loss.
 */
export function findWitnesses(world: World, uid: Uid, { state, record }: ServerFiles): Uid[] {
  const { votesFrom = 1, saves } = state ?? {};
  if (votesFrom === null) return []; // it would rejoin, and replace the original for good
  return votersIn(state, world.founders).filter((peer) => {
    const peerFiles = world.machine(peer).files;
    const id = peerFiles.record?.peers[uid];
    if (peer === uid || id === undefined) return false;
    if (record?.isNew ?? state === null) return true;
    if (generationOf(id) !== votesFrom) return generationOf(id) > votesFrom;
    return (peerFiles.state?.saves?.[`${uid} ${id}`] ?? 0) > (saves?.[uid] ?? 0);
  });
}

/** Creates a machine with these files in this directory for server `uid`. The caller starts it. */
export function createWipedMachine(
  world: World,
  uid: Uid,
  { state, record }: ServerFiles,
  directory: Directory,
): Machine {
  const { founders, replicaClass, skippedSaveSteps, hasJournals, omitsSaveCounts } = world;
  // The machine uses the world's network and timers, but none of its tracing and checks.
  const host: MachineHost = {
    seed: `${world.seed}/wiped at ${world.nowMs}`,
    uids: world.uids,
    founders,
    replicaClass,
    skippedSaveSteps,
    hasJournals,
    omitsSaveCounts,
    mayFoundWithQuorum: world.mayFoundWithQuorum,
    get nowMs() {
      return world.nowMs;
    },
    trace: () => {},
    directoryOf: () => directory,
    later: (delayMs, action) => world.later(delayMs, action),
    // Sends a datagram through the simulated network, without tracing a loss.
    carry(datagram) {
      for (const delayMs of world.network.deliveryDelaysMs(datagram)) {
        world.later(delayMs, () => world.receiverAt(datagram.to).receive(datagram));
      }
    },
    carryToClient: (to, answer) => world.carryToClient(to, answer),
    carryStorageMessage: (...args) => world.carryStorageMessage(...args),
    beforeSend: () => {},
    afterTurn: () => {},
    // The server is expected to stop when a peer or its own record refuses it.
    failed(_uid, error) {
      const isRefused = error instanceof WrongStorageError || error instanceof MissingStateError;
      if (!isRefused) world.failed(uid, error);
    },
  };
  const wiped = new Machine(host, uid, new MachineClock());
  wiped.record = record;
  if (state !== null) for (const step of wiped.disk.open([]).save(state)) step.act();
  return wiped;
}
