/**
 * Simulates a *wiped* server: one that starts without its latest state, and without `--rejoin`. Its
 * directory is empty, or has an old copy. It has the address of the original, which is down.
 *
 * The wiped server's events are not traced, so the invariant checker knows nothing of its promises
 * and acceptances. If the peers wrongly count these votes, an invariant fails.
 */

import type { Uid } from '../../composable-paxos.ts';
import { generationOf } from '../../layers/lost-disk/id-record.ts';
import { WrongStorageError } from '../../layers/lost-disk/storage-ids.ts';
import type { ServerState } from '../../state.ts';
import { MachineClock } from './clock.ts';
import { IdFiles } from './id-files.ts';
import { Machine, type MachineHost } from './machine.ts';
import type { World } from './world.ts';

/** What a wiped disk may still hold: the file of storage ids, current or from before any save. */
export const LEFTOVERS = ['nothing', 'ids', 'early ids'] as const;
export type Leftover = (typeof LEFTOVERS)[number] | 'old copy';

export function describeLeftover(leftover: Leftover): string {
  if (leftover === 'old copy') return 'its backup';
  return leftover === 'nothing' ? 'an empty disk' : `only its ${leftover} on the disk`;
}

/** The files in a server's directory. */
export interface Backup {
  readonly state: ServerState | null;
  readonly idFiles: IdFiles;
}

export function backUp({ disk, idFiles }: Machine): Backup {
  return { state: disk.synced, idFiles: idFiles.copied() };
}

/** Returns the files of a directory that has lost all but a `leftover` of this machine's. */
export function leftoverOf({ idFiles }: Machine, leftover: Leftover): Backup {
  const left = new IdFiles();
  if (leftover === 'ids') left.record = idFiles.record;
  if (leftover === 'early ids') left.record = idFiles.earlyRecord;
  return { state: null, idFiles: left };
}

/**
 * Returns the servers whose disks show that `files` are not the latest of server `uid`, and which
 * the wiped server would ask. Without such a witness, no design could see the loss.
 */
export function findWitnesses(world: World, uid: Uid, { state, idFiles }: Backup): Uid[] {
  const record = idFiles.copy ?? idFiles.record;
  const isNew = record === null || record.isNew || (record.hasState && state === null);
  const { votesFrom = 1, membership, saves } = state ?? {};
  if (votesFrom === null) return []; // it would rejoin, and replace the original for good
  const members = Object.entries(membership?.members ?? {});
  const voters = members.filter(([, { role }]) => role === 'voting').map(([voter]) => voter);
  return (members.length > 0 ? voters : world.founders).filter((peer) => {
    const { idFiles: peerFiles, disk } = world.machine(peer);
    const id = (peerFiles.copy ?? peerFiles.record)?.peers[uid];
    if (peer === uid || id === undefined) return false;
    if (isNew || generationOf(id) !== votesFrom) return isNew || generationOf(id) > votesFrom;
    return (disk.synced?.saves?.[`${uid} ${id}`] ?? 0) > (saves?.[uid] ?? 0);
  });
}

/** Creates a machine with these files for server `uid`. The caller starts it. */
export function createWipedMachine(world: World, uid: Uid, { state, idFiles }: Backup): Machine {
  const { founders, replicaClass, skippedSaveSteps, hasJournals, omitsSaveCounts } = world;
  // The machine uses the world's network and timers, but none of its tracing and checks.
  const host: MachineHost = {
    seed: `${world.seed}/wiped at ${world.nowMs}`,
    founders,
    replicaClass,
    skippedSaveSteps,
    hasJournals,
    omitsSaveCounts,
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
    carryStorageMessage: (...args) => world.carryStorageMessage(...args),
    beforeSend: () => {},
    afterTurn: () => {},
    // The server is expected to stop when a peer refuses it.
    failed(_uid, error) {
      if (!(error instanceof WrongStorageError)) world.failed(uid, error);
    },
  };
  const wiped = new Machine(host, uid, new MachineClock());
  wiped.idFiles = Object.assign(new IdFiles(), idFiles);
  if (state !== null) for (const step of wiped.disk.open([]).save(state)) step.act();
  return wiped;
}
