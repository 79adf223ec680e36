/**
 * Tells a cluster from the one before its reset. Their servers have the same names, so only their
 * storage ids differ.
 */
import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Uid } from '../../composable-paxos.ts';
import { Failure, RECOVERY_GUIDE } from '../../io/cli/failure.ts';
import { PLACEHOLDER_ID } from '../../io/disk/earlier-id-files.ts';
import { readIdRecord } from '../../io/disk/storage-id-file.ts';
import type { IdRecord, StorageId } from '../../layers/lost-disk/id-record.ts';
import { readOutline } from '../../layers/lost-disk/storage-id-claims.ts';
import type { ServerState } from '../../state.ts';

interface SavedState {
  readonly path: string;
  readonly state: ServerState;
}

/**
 * The id that each known server has drawn at random, or null if it has none. The id of a rejoined
 * server says nothing: it changes within a cluster, and can be the same in two.
 */
type RandomIds = ReadonlyMap<Uid, StorageId | null>;

/** Throws a `Failure` that names two of these files, if their ids show different clusters. */
export function refuseMixedClusters(saved: readonly SavedState[]): void {
  const files = saved.map((file) => ({ ...file, ids: readRandomIds(file) }));
  for (const a of files) {
    const isOnlyServer = isDeepStrictEqual(a.state.members, [a.state.uid]);
    const b = files.find(({ ids }) => haveOnlyOtherIds(a.ids, ids, isOnlyServer));
    if (b === undefined) continue;
    throw new Failure(
      `${a.path} and ${b.path} are states of different clusters with the same names: ` +
        'leave out any backup from before a reset. If there was no reset, servers have run ' +
        `without their files: see "Resolve a split brain" in ${RECOVERY_GUIDE}`,
    );
  }
}

/**
 * Tests whether all comparable ids differ, as after a reset. A server that has met none of its
 * peers is not compared: it may have started with an empty disk, and has chosen nothing since.
 */
function haveOnlyOtherIds(a: RandomIds, b: RandomIds, isOnlyServer: boolean): boolean {
  if (!isOnlyServer && (a.size < 2 || b.size < 2)) return false;
  const comparable = [...a.keys()].filter((uid) => a.get(uid) && b.get(uid));
  return comparable.length > 0 && comparable.every((uid) => a.get(uid) !== b.get(uid));
}

function readRandomIds({ path, state }: SavedState): RandomIds {
  const { uid, votesFrom } = state;
  const record = readOutline(state)?.storageIds ?? readRecord(dirname(path), uid);
  if (record === null) return new Map();
  const ifRandom = (id: StorageId) => (id === PLACEHOLDER_ID || id.startsWith('r') ? null : id);
  const peers = Object.entries(record.peers).map(([peer, id]) => [peer, ifRandom(id)] as const);
  // A rejoined server has a random id in its record too, but its peers never learn that one.
  return new Map([...peers, [uid, votesFrom === 1 ? ifRandom(record.id) : null]]);
}

/** Returns null if the record is missing or damaged: the state can be rescued without it. */
export function readRecord(directory: string, uid: Uid): IdRecord | null {
  try {
    return readIdRecord(directory, uid, /* idIfNone */ PLACEHOLDER_ID);
  } catch {
    return null;
  }
}
