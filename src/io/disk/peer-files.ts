/** The files of other servers in a state directory: see `layers/lost-disk/shared-directory.ts`. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import type { IdRecord } from '../../layers/lost-disk/id-record.ts';
import type { PeerFiles, PeerState } from '../../layers/lost-disk/shared-directory.ts';
import { readOutline } from '../../layers/lost-disk/storage-id-claims.ts';
import { type Cluster, isLoopback } from '../cluster.ts';
import { identifyDirectory } from './directories.ts';
import { hasFiles } from './extension-files.ts';
import { readJsonState } from './json-state-file.ts';
import { readIdRecord } from './storage-id-file.ts';

/** What a server knows of its cluster before it starts. */
interface Members {
  readonly founders: readonly Uid[];
  readonly cluster: Cluster;
  findVoters?(stored: unknown): readonly Uid[] | null;
}

/** Returns a view of the directory, which reads a file only when it is asked for it. */
export async function openPeerFiles(directory: string, members: Members): Promise<PeerFiles> {
  const { founders, cluster } = members;
  // A plain server loads the code for journals only if a peer has one.
  const hasJournal = readdirSync(directory).some((name) => name.endsWith('.journal'));
  const journals = hasJournal ? await import('./journal-outline.ts') : null;
  const readState = (uid: Uid): PeerState | null => {
    const stored =
      journals?.readJournalOutline(join(directory, `${uid}.journal`)) ??
      readJsonState(directory, uid);
    const outline = readOutline(stored);
    const { members: theirs = founders } = Object(stored);
    const isOfOtherCluster = `${[...theirs].sort()}` !== `${founders.toSorted()}`;
    const uids = members.findVoters?.(stored) ?? founders;
    return outline && { ...outline, uids, isOfOtherCluster };
  };
  // A long journal is read only once. If its server runs later, that server answers itself.
  const states = new Map<Uid, PeerState | null>();
  return {
    directory: [...cluster.values()].every(isLoopback) ? identifyDirectory(directory) : null,
    has: (uid) => hasFiles(directory, uid),
    recordOf: (uid): IdRecord | null => unlessUnusable(() => readIdRecord(directory, uid)),
    stateOf(uid) {
      states.set(uid, states.get(uid) ?? unlessUnusable(() => readState(uid)));
      return states.get(uid) ?? null;
    },
  };
}

/** A damaged file is for its own server to report. */
function unlessUnusable<Contents>(read: () => Contents): Contents | null {
  try {
    return read();
  } catch {
    return null;
  }
}
