/** The files of other servers in a state directory: see `layers/lost-disk/shared-directory.ts`. */
import type { Uid } from '../../composable-paxos.ts';
import type { IdRecord } from '../../layers/lost-disk/id-record.ts';
import type { PeerFiles } from '../../layers/lost-disk/shared-directory.ts';
import { hasFiles } from './extension-files.ts';
import { readIdRecord } from './storage-id-file.ts';

type PeerState = ReturnType<PeerFiles['stateOf']>;

export class PeerFilesOnDisk implements PeerFiles {
  readonly isLocal: boolean;
  readonly #directory: string;
  readonly #readState: (uid: Uid) => PeerState;
  /** A long journal is read only once. If its server runs later, that server answers itself. */
  readonly #states = new Map<Uid, PeerState>();

  /** `readState` may throw. */
  constructor(directory: string, isLocal: boolean, readState: (uid: Uid) => PeerState) {
    this.isLocal = isLocal;
    this.#directory = directory;
    this.#readState = readState;
  }

  has(uid: Uid): boolean {
    return hasFiles(this.#directory, uid);
  }

  recordOf(uid: Uid): IdRecord | null {
    return unlessUnusable(() => readIdRecord(this.#directory, uid));
  }

  stateOf(uid: Uid): PeerState {
    const state = this.#states.get(uid) ?? unlessUnusable(() => this.#readState(uid));
    this.#states.set(uid, state);
    return state;
  }
}

/** A damaged file is for its own server to report. */
function unlessUnusable<Contents>(read: () => Contents): Contents | null {
  try {
    return read();
  } catch {
    return null;
  }
}
