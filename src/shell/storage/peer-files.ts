/**
 * Lets the files of a peer answer for it while it is down. Without this check, servers that start
 * in each other's directories would find no state, and form an empty cluster.
 */
import { existsSync } from 'node:fs';
import type { Uid } from '../../composable-paxos.ts';
import {
  type IdRecord,
  PLACEHOLDER_ID,
  type StorageIdCheck,
  WrongStorageError,
} from '../../trouble/storage-ids.ts';
import { statePathsOf } from './extension-files.ts';
import { StorageIdFile } from './storage-id-file.ts';

/** Stops a server without a state, because the files of `peer` in its directory record one. */
export class PeerFilesError extends WrongStorageError {}

/** What a directory has of one peer. */
interface PeerFiles {
  readonly uid: Uid;
  /** Null if the peer has no state here, or no readable record. */
  readonly record: IdRecord | null;
  /** Whether the peer has started here, and has not yet saved a state. */
  readonly isNew: boolean;
}

/**
 * Throws a `PeerFilesError` if a peer that ran from this directory would refuse the server. That
 * its files are there proves nothing, because servers may share a directory. Changes no file.
 */
export function checkPeerFiles(
  check: StorageIdCheck,
  directory: string,
  peers: readonly Uid[],
): void {
  const files = peers.map((uid) => readPeerFiles(directory, uid));
  if (isSharedByAll(files)) return;
  for (const { uid, record } of files) {
    try {
      if (record !== null) check.verify(uid, { ...record, uid });
    } catch (error) {
      throw error instanceof WrongStorageError ? new PeerFilesError(uid) : error;
    }
  }
}

/**
 * Tests whether all peers use this directory. It is then not a wrong one, and its servers may be
 * reset one at a time. With a single peer, such a reset looks like a swap. A peer that rejoins
 * shows that the data is meant to be kept.
 */
function isSharedByAll(files: readonly PeerFiles[]): boolean {
  const usesDirectory = ({ uid, record, isNew }: PeerFiles) =>
    record === null ? isNew : !isRejoining(uid, record, files);
  return files.length > 1 && files.every(usesDirectory);
}

/**
 * Tests whether a peer seems to be rejoining: it has met no server yet, or one still knows it by
 * its lost id. `predatesId` is not enough, because it stays set, and a rescued server has it too.
 */
function isRejoining(peer: Uid, record: IdRecord, files: readonly PeerFiles[]): boolean {
  const knownIds = files.flatMap((other) => other.record?.peers[peer] ?? []);
  const hasLostId = knownIds.some((id) => id !== record.id && !id.startsWith('r'));
  return record.predatesId && (Object.keys(record.peers).length === 0 || hasLostId);
}

function readPeerFiles(directory: string, uid: Uid): PeerFiles {
  // An id without a state is left over from a reset. Its owner replaces it with the placeholder
  // before the first save, and may be starting now, so look for the state first.
  const hasState = () => statePathsOf(directory, uid).some(existsSync);
  let file: StorageIdFile | undefined;
  try {
    file = new StorageIdFile(directory, uid);
    const isNew = !hasState() && file.load()?.id === PLACEHOLDER_ID;
    // The peer may have saved a state meanwhile. The copy is never the older record.
    return { uid, isNew, record: hasState() ? (file.copy.load() ?? file.load()) : null };
  } catch {
    return { uid, isNew: false, record: null }; // the peer reports its own damaged files
  } finally {
    file?.close();
  }
}
