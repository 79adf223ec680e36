/**
 * Interference in EPaxos: the pairs of commands that every server must execute in the same order.
 *
 * Two commands interfere if they touch the same *place*. A place is a key of the store or a lock,
 * as the command's syntax shows (see `store/commands.ts`). A client is a place, too: its latest
 * request and the answer are part of the state (see `store/client-table.ts`). So two copies of one
 * request interfere, and only the first has an effect.
 *
 * All locks share one more place, because their number is limited (see `store/locks.ts`). Commands
 * that acquire or release a lock change that number. If they had no common order, each server could
 * give the last free lock to a different client.
 *
 * A *barrier* touches all places. It changes nothing, but every command
 * known so far comes before it, and every new one comes after it. So all servers have the same
 * state there. That is why snapshots and reads of all keys happen at barriers.
 *
 * For each place, `ConflictIndex` tracks the dependencies of the next command there. Of the
 * executed instances, the last one is enough: it comes after all earlier ones.
 */

import { parseRequestId } from '../../chain.ts';
import { commandConflictKeys as placesOfLine } from '../store/commands.ts';
import { unbatchLink } from '../store/links.ts';
import { queryConflictKey as placeOfQuery } from '../store/queries.ts';
import type { Command } from './links.ts';

/** Whether a command is a barrier, which is encoded as a link that only reads. */
export function isBarrier(command: Command | null): boolean {
  return command !== null && 'read' in command;
}

/** Returns the first place that a command or query touches. Kept for users of version 1.1. */
export function firstConflictKeyOf(line: string): string {
  return placeOfQuery(line) ?? placesOfLine(line)[0] ?? '';
}

/** Returns all places that a command touches. Not for barriers, which have no list of places. */
export function conflictKeysOf(command: Command): ReadonlySet<string> {
  const places = new Set<string>();
  for (const link of unbatchLink(command)) {
    if (!('update' in link)) continue;
    for (const place of placesOfLine(link.update)) places.add(place);
    if ('request' in link) places.add(`client ${parseRequestId(link.request).client}`);
  }
  return places;
}

/** The last instance that was executed at a place. */
interface LastExecuted {
  readonly number: number;
  /** One more than the highest earlier version at the command's places; equal on all servers. */
  readonly version: number;
}

/** The last executed barrier and the highest version before it. Both are 0 before the first. */
export type LastBarrier = LastExecuted;

export class ConflictIndex {
  #lastBarrier: LastBarrier = { number: 0, version: 0 };
  #highestVersion = 0;
  /** The last executed instance at each place that was touched since the last barrier. */
  readonly #lastExecuted = new Map<string, LastExecuted>();
  /** The unexecuted instances at each place. */
  readonly #openByPlace = new Map<string, Set<number>>();
  readonly #openBarriers = new Set<number>();
  /** The places that each unexecuted instance touches. */
  readonly #placesByInstance = new Map<number, readonly string[]>();

  /** The last executed barrier. It is the dependency at places not touched since. */
  get lastBarrier(): LastBarrier {
    return this.#lastBarrier;
  }

  /** Resets the executed history to this barrier, after executing it or installing its snapshot. */
  resetToBarrier(barrier: LastBarrier): void {
    this.#lastBarrier = barrier;
    this.#highestVersion = barrier.version;
    this.#lastExecuted.clear();
  }

  /** Registers a command that may commit in this instance, so that new commands depend on it. */
  addUnexecuted(number: number, command: Command): void {
    if (isBarrier(command)) {
      this.#openBarriers.add(number);
      return;
    }
    if (this.#placesByInstance.has(number)) return;
    const places = [...conflictKeysOf(command)];
    this.#placesByInstance.set(number, places);
    for (const place of places) {
      const instances = this.#openByPlace.get(place) ?? new Set();
      this.#openByPlace.set(place, instances.add(number));
    }
  }

  /** Unregisters an instance that has been executed, possibly as a no-op. */
  removeUnexecuted(number: number): void {
    this.#openBarriers.delete(number);
    for (const place of this.#placesByInstance.get(number) ?? []) {
      const instances = this.#openByPlace.get(place);
      instances?.delete(number);
      if (instances?.size === 0) this.#openByPlace.delete(place);
    }
    this.#placesByInstance.delete(number);
  }

  /**
   * Records that a command is executed. Returns its *version*, which is the same at every server
   * and higher than those of all earlier commands at its places. Instance numbers cannot serve as
   * versions, because a later command may have a lower one.
   */
  recordExecution(number: number, command: Command): number {
    if (isBarrier(command)) {
      this.resetToBarrier({ number, version: this.#highestVersion });
      return this.#highestVersion + 1;
    }
    const places = [...conflictKeysOf(command)];
    const version = 1 + Math.max(...places.map((place) => this.#lastExecutedAt(place).version));
    for (const place of places) this.#lastExecuted.set(place, { number, version });
    this.#highestVersion = Math.max(this.#highestVersion, version);
    return version;
  }

  /**
   * Returns the dependencies of a new command that touches these places. May contain duplicates.
   */
  dependenciesFor(places: Iterable<string>): readonly number[] {
    const dependencies = [...this.#openBarriers];
    for (const place of places) {
      dependencies.push(
        this.#lastExecutedAt(place).number,
        ...(this.#openByPlace.get(place) ?? []),
      );
    }
    return dependencies.filter((number) => number > 0);
  }

  #lastExecutedAt(place: string): LastExecuted {
    return this.#lastExecuted.get(place) ?? this.#lastBarrier;
  }
}
