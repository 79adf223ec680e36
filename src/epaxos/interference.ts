/**
 * Interference in EPaxos: the pairs of commands that every server must execute in the same order.
 *
 * Two commands interfere if they share a *conflict key*. Each key of the store and each lock that a
 * command names is a conflict key (see `store/machine/commands.ts`). So is the client that sent the
 * command, because a client's latest request and its answer are part of the state (see
 * `store/client-table.ts`). Two copies of one request thus interfere, and only the first has an
 * effect.
 *
 * All locks share one more conflict key, because the store limits the number of locks (see
 * `store/machine/locks.ts`). Commands that acquire or release a lock change the number of locks. If
 * they had no common order, each server could give the last free slot for a lock to a different
 * client.
 *
 * A *barrier* is a command that interferes with all others. It changes nothing, but every command
 * known so far comes before it, and every new one comes after it. So all servers have the same
 * state when they execute a barrier. That is why snapshots and reads of all keys happen at
 * barriers. The commands `import` and `floor` interfere with all others too, because they raise the
 * versions of all keys (see `store/machine/numbering.ts`).
 *
 * For each conflict key, `ConflictIndex` tracks the instances that the next command must depend on.
 * Of the executed instances, the last one is enough: it comes after all earlier ones.
 */

import { isUpdate, type LinkId, parseRequestId } from '../chain.ts';
import { commandConflictKeys, parseFloor } from '../store/machine/commands.ts';
import { unbatchLink } from '../store/messages/links.ts';
import { type Command, isBarrier } from './links.ts';

/** Creates a barrier. */
export function createBarrier(id: LinkId): Command {
  return { read: null, id };
}

/** Whether a command is a barrier, or sets a floor. */
export function interferesWithAll(command: Command | null): boolean {
  return command !== null && (isBarrier(command) || floorOf(command) > 0);
}

/** Returns the highest floor that a command or a batch sets; 0 if it sets none. */
function floorOf(command: Command): number {
  const updates = unbatchLink(command).filter(isUpdate);
  return updates.reduce((floor, { update }) => Math.max(floor, parseFloor(update)), 0);
}

/** Returns the conflict keys of a command or a batch of commands. Do not pass a barrier. */
export function conflictKeysOf(command: Command): ReadonlySet<string> {
  const keys = new Set<string>();
  for (const link of unbatchLink(command)) {
    if (!('update' in link)) continue;
    for (const key of commandConflictKeys(link.update)) keys.add(key);
    if ('request' in link) keys.add(`client ${parseRequestId(link.request).client}`);
  }
  return keys;
}

/** The last executed instance with a given conflict key. */
interface LastExecuted {
  /** The instance number. */
  readonly number: number;
  /** Its version: see `recordExecution`. */
  readonly version: number;
}

/** The last executed barrier and the highest version before it. Both are 0 until one executes. */
export type LastBarrier = LastExecuted;

export class ConflictIndex {
  #lastBarrier: LastBarrier = { number: 0, version: 0 };
  #highestVersion = 0;
  /** The last executed instance for each conflict key that was used since the last barrier. */
  readonly #lastExecuted = new Map<string, LastExecuted>();
  /** The unexecuted instances for each conflict key. */
  readonly #unexecutedByKey = new Map<string, Set<number>>();
  readonly #unexecutedBarriers = new Set<number>();
  /** The conflict keys of each unexecuted instance. */
  readonly #keysByInstance = new Map<number, readonly string[]>();

  /**
   * The last executed barrier. A new command depends on it for each conflict key that has not been
   * used since that barrier.
   */
  get lastBarrier(): LastBarrier {
    return this.#lastBarrier;
  }

  /** The highest version of any executed command. */
  get highestVersion(): number {
    return this.#highestVersion;
  }

  /** Resets the executed history to this barrier, after executing it or installing its snapshot. */
  resetToBarrier(barrier: LastBarrier): void {
    this.#lastBarrier = barrier;
    this.#highestVersion = barrier.version;
    this.#lastExecuted.clear();
  }

  /** Registers a command that may commit in this instance, so that new commands depend on it. */
  addUnexecuted(instanceNumber: number, command: Command): void {
    if (interferesWithAll(command)) {
      this.#unexecutedBarriers.add(instanceNumber);
      return;
    }
    if (this.#keysByInstance.has(instanceNumber)) return;
    const keys = [...conflictKeysOf(command)];
    this.#keysByInstance.set(instanceNumber, keys);
    for (const key of keys) {
      const instances = this.#unexecutedByKey.get(key) ?? new Set();
      this.#unexecutedByKey.set(key, instances.add(instanceNumber));
    }
  }

  /** Unregisters an instance that has been executed, possibly as a no-op. */
  removeUnexecuted(instanceNumber: number): void {
    this.#unexecutedBarriers.delete(instanceNumber);
    for (const key of this.#keysByInstance.get(instanceNumber) ?? []) {
      const instances = this.#unexecutedByKey.get(key);
      instances?.delete(instanceNumber);
      if (instances?.size === 0) this.#unexecutedByKey.delete(key);
    }
    this.#keysByInstance.delete(instanceNumber);
  }

  /**
   * Records that a command is executed. Returns its *version*, a logical timestamp that is the same
   * at every server: one more than the highest earlier version of its conflict keys. A barrier
   * raises all keys to the highest version so far. Instance numbers cannot serve as versions,
   * because a later command may have a lower one.
   */
  recordExecution(instanceNumber: number, command: Command): number {
    if (isBarrier(command)) {
      this.resetToBarrier({ number: instanceNumber, version: this.#highestVersion });
      return this.#highestVersion + 1;
    }
    const floor = floorOf(command);
    if (floor > 0) {
      const version = Math.max(floor, this.#highestVersion + 1);
      this.resetToBarrier({ number: instanceNumber, version });
      return version;
    }
    const keys = [...conflictKeysOf(command)];
    const version = 1 + Math.max(...keys.map((key) => this.#lastExecutedFor(key).version));
    for (const key of keys) this.#lastExecuted.set(key, { number: instanceNumber, version });
    this.#highestVersion = Math.max(this.#highestVersion, version);
    return version;
  }

  /**
   * Returns the dependencies of a new command with these conflict keys. May contain duplicates.
   * Leaves out instance 0, which stands for "no barrier yet".
   */
  dependenciesFor(keys: Iterable<string>): readonly number[] {
    const dependencies = [...this.#unexecutedBarriers];
    for (const key of keys) {
      dependencies.push(
        this.#lastExecutedFor(key).number,
        ...(this.#unexecutedByKey.get(key) ?? []),
      );
    }
    return dependencies.filter((number) => number > 0);
  }

  #lastExecutedFor(key: string): LastExecuted {
    return this.#lastExecuted.get(key) ?? this.#lastBarrier;
  }
}
