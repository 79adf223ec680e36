/**
 * The file `<uid>.ids`, in which a server keeps its storage id and those of its peers
 * (`trouble/storage-ids.ts`). The ids are not in the state file, because that would prevent a
 * downgrade: earlier releases refuse a state file with unknown fields.
 *
 * A *storage id* is a random id of a saved state, by which peers notice a lost disk. The *marker*
 * is the file `<uid>.mark`, which records that this server has saved a state here before.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import { type IdRecord, type IdStorage, UNKNOWN_ID } from '../../trouble/storage-ids.ts';
import {
  ANY_UID,
  isBoolean,
  isListOf,
  isObjectOf,
  isRecordByUid,
  isStringMatching,
  isUid,
} from '../../wire/shapes.ts';
import { STORAGE_ID } from '../../wire/storage-id-claims.ts';
import { parseStateFile, withChecksum } from './json-state-file.ts';
import { StateDirectory, withFileErrors } from './state-directory.ts';

const isIdRecord = isObjectOf({
  id: isStringMatching(new RegExp(`^${STORAGE_ID}$`)),
  /** Whether a state has been saved under this id. */
  hasState: isBoolean,
  /** Whether this server may have voted before it had a storage id. */
  predatesId: isBoolean,
  /** The peers that ran an earlier release, and so sent this server messages without an id. */
  olderPeers: isListOf(isUid),
  /** Each peer's id; `UNKNOWN_ID` if the peer has a state but has never sent its id. */
  peers: isRecordByUid(isStringMatching(new RegExp(`^(?:${STORAGE_ID}|${UNKNOWN_ID})$`))),
});

/**
 * Releases 1.1 and 1.2 append a line like `B has voted` to the marker for each peer that is known
 * to have saved a state.
 */
const MARKER_NOTE = /^([A-Z][0-9]*) has voted$/gm;

export class StorageIdFile implements IdStorage {
  readonly path: string;
  readonly #directory: StateDirectory;
  readonly #markerPath: string;
  #hasState: boolean;

  /** Throws a `Failure` if the directory cannot be opened. */
  constructor(directory: string, uid: Uid) {
    const pathOf = (extension: string) => join(directory, `${uid}.${extension}`);
    this.path = pathOf('ids');
    this.#directory = new StateDirectory(directory, uid, fs, process.platform);
    this.#markerPath = pathOf('mark');
    this.#hasState = ['json', 'journal'].map(pathOf).some(fs.existsSync);
  }

  /** Whether this server has ever saved a state here. Its first save creates the marker. */
  get hasState(): boolean {
    this.#hasState ||= fs.existsSync(this.#markerPath);
    return this.#hasState;
  }

  /** Throws an `Error` if the file is damaged, and a `Failure` if it cannot be read. */
  load(): IdRecord | null {
    const bytes = withFileErrors(this.path, 'read', () => this.#directory.read(this.path));
    if (bytes === null) return null;
    const { state } = parseStateFile(bytes);
    if (!isIdRecord(state, ANY_UID)) {
      const fields = 'id, hasState, predatesId, olderPeers and peers';
      throw new Error(
        `the file is not a valid record of storage ids: expected the fields ${fields}`,
      );
    }
    return state;
  }

  save(record: IdRecord): void {
    withFileErrors(this.path, 'written', () =>
      this.#directory.replace(this.path, withChecksum(record)),
    );
  }

  /** Removes the file. A server that has lost its disk learns its peers' ids again later. */
  remove(): void {
    withFileErrors(this.path, 'removed', () => fs.rmSync(this.path, { force: true }));
  }

  /** Returns the peers that release 1.1 or 1.2 has listed in the marker as having voted. */
  readLegacyPeers(): readonly Uid[] {
    const bytes = withFileErrors(this.#markerPath, 'read', () =>
      this.#directory.read(this.#markerPath),
    );
    const notes = bytes?.toString('latin1').matchAll(MARKER_NOTE) ?? [];
    return Array.from(notes, ([, uid = '']) => uid);
  }
}
