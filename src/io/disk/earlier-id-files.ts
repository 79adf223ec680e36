/**
 * Converts what releases up to 2.0 have stored in place of today's `IdRecord`: versions 1 and 2 of
 * `<uid>.ids`, and the marker `<uid>.mark`. The marker shows that there was a state. From release
 * 1.4 on it has a copy of the record, which is never older. Before 1.3 it may list the peers that
 * have voted.
 *
 * None of these files has today's stamp, so each may be a copy.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import { isCount } from '../../fields.ts';
import { createRecord, type IdRecord, type StorageId } from '../../layers/lost-disk/id-record.ts';
import { isStorageId, isStorageIds } from '../../layers/lost-disk/storage-id-claims.ts';
import {
  ANY_UID,
  isBoolean,
  isObjectOf,
  isObjectWithAtLeast,
  isRecordByUid,
  isUid,
  orMissing,
  orNull,
} from '../../validation/shapes.ts';
import { parseStateFile } from './json-state-file.ts';
import { readRegularFile } from './state-directory.ts';

/** The files that today's record replaces. */
export const OLD_FILE_ENDINGS = ['mark', 'stamp'];

/** In place of a peer's id: the peer has a state, but has never sent its id. */
const UNKNOWN_ID = 'unknown';
/** The id of a server that has no state yet. No server draws it, but release 1.4 could keep it. */
export const PLACEHOLDER_ID = '00000000';

const isOldRecord = isObjectWithAtLeast({
  id: isStorageId,
  hasState: isBoolean,
  /** Whether the id was drawn for a state that had none. */
  predatesId: isBoolean,
  peers: isRecordByUid((id: unknown): id is string => id === UNKNOWN_ID || isStorageId(id)),
  // Version 1 lacks these.
  isNew: orMissing(isBoolean),
  newPeers: orMissing(isStorageIds),
  witness: orMissing(orNull(isObjectOf({ peer: isUid, saves: isCount }))),
});

/**
 * Returns the record of server `uid`, given the contents of its file of ids (null if it has none).
 * Returns null if the server is new. Throws if the contents are invalid, and have no valid copy.
 */
export function convertRecord(
  directory: string,
  uid: Uid,
  stored: unknown,
  idIfNone: StorageId,
): IdRecord | null {
  const marker = readRegularFile(join(directory, `${uid}.mark`), fs)?.toString() ?? null;
  const old = pickRecord(stored, parseCopy(marker ?? ''));
  if (old === null && marker === null) return null;
  const { id = idIfNone, isNew = false, witness = null } = old ?? {};
  const hasState = marker !== null || old?.hasState === true;

  const notes = Array.from(marker?.matchAll(/^([A-Z][0-9]*) has voted$/gm) ?? []);
  const noted = Object.fromEntries(notes.map(([, peer]) => [peer, UNKNOWN_ID]));
  const [peers, newPeers] = [{} as Record<Uid, string>, { ...old?.newPeers }];
  for (const [peer, peerId] of Object.entries<string>({ ...noted, ...old?.peers })) {
    // Like a new peer's id, this refuses an empty server, and yields to the peer's own id.
    if (peerId === UNKNOWN_ID) newPeers[peer] = PLACEHOLDER_ID;
    else peers[peer] = peerId;
  }
  // Version 1 wrote a record before the first vote. After a read, such a record has peers.
  const isUnused = old?.isNew === undefined && !hasState && Object.keys(peers).length === 0;
  return isUnused ? null : createRecord(id, { isNew, hasState, peers, newPeers, witness });
}

/** Returns the record, or its copy if the record is missing, invalid or not that of the state. */
function pickRecord(stored: unknown, storedCopy: unknown) {
  const copy = isOldRecord(storedCopy, ANY_UID) ? storedCopy : null;
  if (!isOldRecord(stored, ANY_UID)) {
    if (stored !== null && copy === null) throw new Error('it is not a record of storage ids');
    return copy;
  }
  if (stored.id === PLACEHOLDER_ID) return copy; // only a copy shows that the server has kept it
  if (copy === null) return stored;
  return stored.hasState && (stored.id === copy.id || copy.predatesId) ? stored : copy;
}

/** Returns the copy of the record in a marker, or null if it is missing or damaged. */
function parseCopy(marker: string): unknown {
  try {
    return parseStateFile(Buffer.from(/^\{.*/m.exec(marker)?.[0] ?? ''), 2).state;
  } catch {
    return null;
  }
}
