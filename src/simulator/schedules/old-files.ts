/**
 * The faults that give a server older files: backups, moves and wiped disks. Each happens only if
 * the rules of `layers/lost-disk/` promise to notice it, so any harm is a bug in those rules.
 */

import type { Uid } from '../../composable-paxos.ts';
import { copyOf, NO_FILES, type ServerFiles } from '../world/server-files.ts';
import { createWipedMachine, findWitnesses, type Leftover } from '../world/wiped-server.ts';
import type { World } from '../world/world.ts';

export class OldFiles {
  readonly #world: World;
  /** The latest backup of each server. */
  readonly #backups = new Map<Uid, ServerFiles>();
  /** The files that each server has left behind in its latest move. */
  readonly #originals = new Map<Uid, ServerFiles>();
  /** For each wiped server, the peers that can tell that it is; null if it needs none. */
  #witnesses = new Map<Uid, readonly Uid[] | null>();

  constructor(world: World) {
    this.#world = world;
  }

  backUp(uid: Uid): void {
    const { state, record } = this.#world.machine(uid).files;
    this.#backups.set(uid, { state, record: copyOf(record) });
  }

  /** Gives a server that is down a copy of its files: a false alarm, which must stop nobody. */
  move(uid: Uid): void {
    const machine = this.#world.machine(uid);
    // A wiped peer would record the move, and forget it when its own files return.
    const isRecorded = this.#witnesses.size === 0 && !this.#world.sharesDirectory;
    if (isRecorded && machine.record?.isOriginal) this.#originals.set(uid, machine.files);
    machine.record = copyOf(machine.record);
  }

  /** Removes the record of a server that is down, if its state has all the ids too. */
  loseIds(uid: Uid): void {
    const machine = this.#world.machine(uid);
    const { state, record } = machine.files;
    const { id, peers, moves } = record ?? {};
    const hasAllIds = JSON.stringify(state?.storageIds) === JSON.stringify({ id, peers, moves });
    if (hasAllIds) machine.record = null;
  }

  /**
   * Calls `crash` to kill a server, and starts it with a `leftover` of its files. Does nothing
   * unless it, and every server that is wiped already, has a witness that is not wiped.
   */
  wipe(uid: Uid, leftover: Leftover, crash: () => void): void {
    const world = this.#world;
    const files = this.#filesFor(uid, leftover);
    // A server that has joined cannot start without a state: its name is taken.
    const canStart = files !== null && (files.state !== null || world.founders.includes(uid));
    if (world.machine(uid).replica === null || !canStart) return;
    const own = files.record?.isOriginal ? null : findWitnesses(world, uid, files);
    const witnesses = new Map(this.#witnesses).set(uid, own);
    const isSeen = (peers: readonly Uid[] | null) =>
      peers?.some((it) => !witnesses.has(it)) ?? true;
    if (![...witnesses.values()].every(isSeen)) return;
    this.#witnesses = witnesses;
    for (const mover of this.#originals.keys()) {
      if (!this.#hasMoved(mover)) this.#originals.delete(mover);
    }
    crash();
    const wiped = createWipedMachine(world, uid, files);
    world.wipedMachines.set(uid, wiped);
    wiped.start();
  }

  /** Kills the wiped server with this name, if there is one. */
  endWipe(uid: Uid): void {
    this.#world.wipedMachines.get(uid)?.kill();
    this.#world.wipedMachines.delete(uid);
    this.#witnesses.delete(uid);
  }

  /** Returns null if there are no such files, or if they have a stamp that nothing contradicts. */
  #filesFor(uid: Uid, leftover: Leftover): ServerFiles | null {
    const { record } = this.#world.machine(uid);
    const backup = this.#backups.get(uid) ?? null;
    switch (leftover) {
      case 'nothing':
        return NO_FILES;
      case 'ids':
        return record?.hasState ? { state: null, record } : null;
      case 'old copy':
        return backup;
      case 'old state': {
        const state = backup?.state ?? null;
        const hasSameId = state?.storageIds?.id === record?.id && state?.votesFrom !== null;
        const isSeen = hasSameId && (record?.saves ?? 0) > (state?.saves?.[uid] ?? 0);
        return isSeen ? { state, record } : null;
      }
      case 'original':
        return this.#hasMoved(uid) ? (this.#originals.get(uid) ?? null) : null;
    }
  }

  /** Tests whether the wait after a server's latest move has ended. */
  #hasMoved(uid: Uid): boolean {
    return this.#world.machine(uid).record?.isOriginal === true;
  }
}
