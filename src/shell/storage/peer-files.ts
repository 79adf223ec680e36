/**
 * Lets the files of a peer answer for it while it is down. Without this check, servers that start
 * in each other's directories would find no state, and form an empty cluster.
 */
import { existsSync } from 'node:fs';
import type { Uid } from '../../composable-paxos.ts';
import {
  type IdRecord,
  type StorageIdCheck,
  WrongStorageError,
} from '../../trouble/storage-ids.ts';
import { statePathsOf } from './extension-files.ts';
import { StorageIdFile } from './storage-id-file.ts';

/** Stops a server without a state, because the files of `peer` in its directory record one. */
export class PeerFilesError extends WrongStorageError {}

/**
 * Throws a `PeerFilesError` if a peer that ran from this directory would refuse the server. That
 * its files are there proves nothing, because servers may share a directory. Changes no file.
 */
export function checkPeerFiles(
  check: StorageIdCheck,
  directory: string,
  peers: readonly Uid[],
): void {
  for (const uid of peers) {
    const record = readRecord(directory, uid);
    try {
      if (record !== null) check.verify(uid, { ...record, uid });
    } catch (error) {
      throw error instanceof WrongStorageError ? new PeerFilesError(uid) : error;
    }
  }
}

/** Returns null if the peer has no state here, or no readable record. */
function readRecord(directory: string, peer: Uid): IdRecord | null {
  // A record without a state is left over from a reset. Its owner discards it before the first
  // save, and may be starting now, so look for the state first.
  if (!statePathsOf(directory, peer).some(existsSync)) return null;
  let file: StorageIdFile | undefined;
  try {
    file = new StorageIdFile(directory, peer);
    return file.copy.load() ?? file.load(); // the copy is never the older one
  } catch {
    return null; // the peer reports its own damaged files
  } finally {
    file?.close();
  }
}
