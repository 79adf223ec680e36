/**
 * Lets the files of a peer answer for it while it is down. Without this check, servers that start
 * in each other's directories would find no state, and form an empty cluster.
 */
import { existsSync } from 'node:fs';
import type { Uid } from '../../composable-paxos.ts';
import type { ServerState } from '../../state.ts';
import {
  type IdRecord,
  PLACEHOLDER_ID,
  type StorageIdCheck,
  WrongStorageError,
} from '../../trouble/storage-ids.ts';
import { statePathsOf } from './extension-files.ts';
import { readJsonState } from './json-state-file.ts';
import type { StateFile } from './state-directory.ts';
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
 *
 * But if all peers seem to vote from the directory, the server is assumed to be reset, and may
 * start. That needs two peers, because with one, a reset looks like a swap. The assumption can be
 * wrong: a copy of a directory keeps the placeholder id of a server that once started in it.
 *
 * If the server is assumed to be reset although a peer has recorded its votes, returns that peer,
 * and the caller must warn. Otherwise returns null.
 */
export function checkPeerFiles(
  check: StorageIdCheck,
  directory: string,
  peers: readonly Uid[],
  ownFile: StateFile,
): Uid | null {
  const files = peers.map((uid) => readPeerFiles(directory, uid));
  // A rejoin sets `predatesId`, so most states, which may be large, need not be read.
  const votesHere = ({ uid, record, isNew }: PeerFiles) =>
    record === null ? isNew : !(record.predatesId && isRejoining(directory, uid, ownFile));
  for (const { uid, record } of files) {
    try {
      if (record !== null) check.verify(uid, { ...record, uid });
    } catch (error) {
      if (!(error instanceof WrongStorageError)) throw error;
      if (files.length > 1 && files.every(votesHere)) return uid;
      throw new PeerFilesError(uid);
    }
  }
  return null;
}

/**
 * Tests whether a peer's saved state forbids it to vote, or cannot be read. A server with a JSON
 * state file cannot read a peer's state in another format.
 */
function isRejoining(directory: string, peer: Uid, ownFile: StateFile): boolean {
  try {
    const state = ownFile.peek?.(peer) ?? readJsonState(directory, peer);
    const { instanceNumber, votesFrom = 1 } = state as ServerState;
    return votesFrom === null || instanceNumber < votesFrom;
  } catch {
    return true;
  }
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
