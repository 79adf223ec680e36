/** What a server keeps on disk about storage ids, and how it finds that record at its start. */

import type { Uid } from '../../composable-paxos.ts';
import type { ServerState } from '../../state.ts';

/** Eight random hexadecimal digits, or `r7` for a server that has rejoined from instance 7 on. */
export type StorageId = string;
export type StorageIds = Readonly<Record<Uid, StorageId>>;
/** A number for each server. A missing one is 0. */
export type Counts = Readonly<Record<Uid, number>>;

/** The part of a record that each save repeats in the state, so that the record can be lost. */
export interface KnownIds {
  readonly id: StorageId;
  /** The id of each peer that has had a vote. */
  readonly peers: StorageIds;
  /** How often this server and each peer have moved to a copy of their files. */
  readonly moves: Counts;
}

export interface IdRecord extends KnownIds {
  /** Whether the server still waits for its first vote. */
  readonly isNew: boolean;
  /**
   * Whether the server has trusted these very files. The disk keeps this as the *stamp*, which
   * does not survive a copy.
   */
  readonly isOriginal: boolean;
  /** Whether a state has been saved under `id`. */
  readonly hasState: boolean;
  /** The state's save count when this record was written. */
  readonly saves: number;
  /** The id of each new peer for which this server has vouched. It yields to an id in `peers`. */
  readonly newPeers: StorageIds;
  /** Set if `peer` has shown that this server once had more `saves` than its state. */
  readonly witness: { readonly peer: Uid; readonly saves: number } | null;
}

/** The fields of a state that matter for trusting it. */
export interface StateOutline extends Pick<ServerState, 'instanceNumber' | 'votesFrom' | 'saves'> {
  readonly storageIds?: KnownIds | undefined;
}

/** Returns the record of a new server, with these fields changed. */
export function createRecord(id: StorageId, fields: Partial<IdRecord> = {}): IdRecord {
  return {
    id,
    peers: {},
    moves: {},
    isNew: true,
    isOriginal: false,
    hasState: false,
    saves: 0,
    newPeers: {},
    witness: null,
    ...fields,
  };
}

/** Returns the record of server `uid`, given the one that was `found` beside its state, if any. */
export function findRecord(
  uid: Uid,
  found: IdRecord | null,
  state: StateOutline | null,
  random: () => number,
): IdRecord {
  if (state === null) return found ?? createRecord(randomId(random));
  const { storageIds, saves } = state;
  const isStateLater = (record: IdRecord) => (saves?.[uid] ?? 0) > record.saves;
  if (storageIds === undefined) {
    // The state is from an earlier release, or was saved before the server had a vote.
    const record = found ?? createRecord(randomId(random), { isNew: false });
    return { ...record, hasState: true, isOriginal: record.isOriginal && !isStateLater(record) };
  }
  const record = found?.id === storageIds.id ? found : createRecord(storageIds.id);
  return { ...record, ...(isStateLater(record) && storageIds), isNew: false, hasState: true };
}

/** Returns a new id, which is never all zeros. `random` returns a number from 0 up to 1. */
export function randomId(random: () => number): StorageId {
  const number = Math.max(1, Math.floor(random() * 2 ** 32));
  return number.toString(16).padStart(8, '0');
}

/**
 * Returns an id's generation: the first instance in which the state with this id may vote. An id
 * that replaces another one has a higher generation.
 */
export function generationOf(id: StorageId): number {
  return id.startsWith('r') ? Number(id.slice(1)) : 1;
}
