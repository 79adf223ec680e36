/** What a server keeps on disk about storage ids, and how it finds that record at its start. */

import type { Uid } from '../../composable-paxos.ts';
import { FatalStateError } from '../../validation/cluster-check.ts';

/** Eight random hexadecimal digits, or `r7` for a server that has rejoined from instance 7 on. */
export type StorageId = string;
export type StorageIds = Readonly<Record<Uid, StorageId>>;

/** In a record of version 1: the peer has a state, but has never sent its id. See `acceptsId`. */
export const UNKNOWN_ID = 'unknown';
/** In a record of version 1: the server has no state yet, and so no id. */
export const PLACEHOLDER_ID = '00000000';
/** A recorded stamp that no file has, so that the server takes its files for a copy. */
export const NO_STAMP = 'none';
/** A recorded stamp that every file matches: the server was about to write a new one. */
export const ANY_STAMP = 'any';

export interface IdRecord {
  readonly id: StorageId;
  /** Whether the server still waits for its first vote. */
  readonly isNew: boolean;
  /** Whether a state has been saved under `id`. */
  readonly hasState: boolean;
  /** The stamp of the files when the server last trusted them; null if it never did. */
  readonly stamp: string | null;
  /** The id of each peer that has had a vote. */
  readonly peers: StorageIds;
  /** The id of each new peer for which this server has vouched. It yields to an id in `peers`. */
  readonly newPeers: StorageIds;
  /** Set if `peer` has shown that this server once had more `saves` than its state. */
  readonly witness: { readonly peer: Uid; readonly saves: number } | null;
  /** Whether the state is older than `id`, which was drawn because the state had none. */
  readonly predatesId: boolean;
  /** Peers that may have recorded `UNKNOWN_ID` for this server. Only version 1 added any. */
  readonly olderPeers: readonly Uid[];
}

/** The place where a server keeps its `IdRecord`. */
export interface IdStorage {
  /** Whether the server has ever saved a state on this disk. */
  readonly hasState: boolean;
  /** Returns the record saved last, or null if there is none. */
  load(): IdRecord | null;
  /** Returns once the record would survive a power cut. Throws otherwise. */
  save(record: IdRecord): void;
  /** A second place for the record. It comes into being with the state, and is never older. */
  readonly copy?: Pick<IdStorage, 'load' | 'save'>;
  /** Returns the *stamp*: a text that changes when the files are copied. Null if there is none. */
  readStamp(): string | null;
  /** Gives the files a new stamp, durably, and returns it. */
  writeStamp(): string;
  /** Returns the peers of which the files say only that they have a state. */
  loadPeersWithoutId?(): readonly Uid[];
}

/** Returns the record of a new server, with these fields changed. */
export function createRecord(id: StorageId, fields: Partial<IdRecord> = {}): IdRecord {
  return {
    id,
    isNew: true,
    hasState: false,
    stamp: null,
    peers: {},
    newPeers: {},
    witness: null,
    predatesId: false,
    olderPeers: [],
    ...fields,
  };
}

export interface FoundRecord {
  readonly record: IdRecord;
  /** Whether the disk has this very record, in both places. */
  readonly isSaved: boolean;
  /** Whether the disk had nothing that belongs to this server. */
  readonly isEmpty: boolean;
}

/** Returns the record with which a server starts. Writes nothing. Throws if it is damaged. */
export function findRecord(storage: IdStorage, random: () => number): FoundRecord {
  const { stored, isSaved } = loadRecord(storage);
  if (storage.hasState) {
    const record = withPeersWithoutId(recordWithState(stored, random), storage);
    return { record, isSaved: isSaved && record === stored, isEmpty: false };
  }
  if (stored !== null && isValidWithoutState(stored)) {
    return { record: stored, isSaved: true, isEmpty: false };
  }
  return { record: createRecord(randomId(random)), isSaved: false, isEmpty: true };
}

/** Loads the record, or its copy if the record is missing, damaged or not that of the state. */
function loadRecord(storage: IdStorage): { stored: IdRecord | null; isSaved: boolean } {
  const copy = storage.copy?.load() ?? null;
  let record: IdRecord | null = null;
  try {
    record = storage.load();
    // Version 1 saved the placeholder with `hasState`, and release 1.4 could adopt it as an id.
    // Only the copy shows whether that has happened.
    if (record?.id === PLACEHOLDER_ID) record = { ...record, hasState: false };
  } catch (error) {
    const isNeeded = storage.hasState && copy === null;
    if (isNeeded || error instanceof FatalStateError) throw error;
  }
  if (copy === null) return { stored: record, isSaved: storage.copy === undefined };
  // An id that was drawn for an existing state gives way if the state's own record is put back.
  const isOwn = record?.hasState === true && (record.id === copy.id || copy.predatesId);
  const isSaved = JSON.stringify(record) === JSON.stringify(copy);
  return { stored: isOwn ? record : copy, isSaved };
}

function recordWithState(stored: IdRecord | null, random: () => number): IdRecord {
  if (stored?.hasState === true) return stored;
  // The server has died between its first save and that of the record.
  if (stored !== null && stored.id !== PLACEHOLDER_ID) return { ...stored, hasState: true };
  const fields = stored ?? { predatesId: true };
  const id = randomId(random);
  return createRecord(id, { ...fields, id, isNew: false, hasState: true });
}

function withPeersWithoutId(record: IdRecord, storage: IdStorage): IdRecord {
  const uids = (storage.loadPeersWithoutId?.() ?? []).filter((uid) => !(uid in record.peers));
  if (uids.length === 0) return record;
  const unknown = Object.fromEntries(uids.map((uid) => [uid, UNKNOWN_ID]));
  return { ...record, peers: { ...unknown, ...record.peers } };
}

/** Tests whether a server that has no state may keep this record. Otherwise it is new. */
function isValidWithoutState({ id, isNew, hasState, stamp, peers }: IdRecord): boolean {
  if (hasState || id === PLACEHOLDER_ID) return false;
  // In release 1.3, a server that had only taken part in reads had such a record, with peers.
  return isNew || stamp !== null || Object.keys(peers).length > 0;
}

/** Returns a new id, which is never `PLACEHOLDER_ID`. `random` returns a number from 0 up to 1. */
export function randomId(random: () => number): StorageId {
  const number = Math.max(1, Math.floor(random() * 2 ** 32));
  return number.toString(16).padStart(8, '0');
}

/** Returns whether `id` says more about a peer than the id that is recorded for it, if any. */
export function isNewerId(id: StorageId, recorded: StorageId | undefined): boolean {
  if (recorded === undefined || recorded === UNKNOWN_ID) return id !== recorded;
  return generationOf(id) > generationOf(recorded);
}

/**
 * Returns an id's generation: the first instance in which the state with this id may vote. An id
 * that replaces another one has a higher generation.
 */
export function generationOf(id: StorageId): number {
  return id.startsWith('r') ? Number(id.slice(1)) : 1;
}
