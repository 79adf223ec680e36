/**
 * The file `<uid>.ids`, in which a server keeps its `IdRecord`. The marker holds a copy, so the
 * server can lose either file.
 *
 * The server's *stamp* is the ctime of `<uid>.stamp`, a file that no save touches. Tools do not
 * set a ctime, so a copy by `cp` or `tar` has another one. Renaming the directory keeps it.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import type { Uid } from '../../composable-paxos.ts';
import { isCount, isShortText } from '../../fields.ts';
import {
  createRecord,
  type IdRecord,
  type IdStorage,
  isNewerId,
  NO_STAMP,
  PLACEHOLDER_ID,
} from '../../layers/lost-disk/id-record.ts';
import { isStorageId, isStorageIds } from '../../layers/lost-disk/storage-id-claims.ts';
import {
  ANY_UID,
  isBoolean,
  isListOf,
  isObjectOf,
  isUid,
  orMissing,
  orNull,
} from '../../validation/shapes.ts';
import { describeError, Failure } from '../cli/failure.ts';
import { decodeTextFile } from '../cli/text-file.ts';
import type { GuardedFile } from './changed-files.ts';
import { statePathsOf } from './extension-files.ts';
import { parseStateFile, withChecksum } from './json-state-file.ts';
import { OwnFile } from './own-files.ts';
import { removeFile } from './remove-file.ts';
import { MARKER_TEXT, StateDirectory, withFileErrors } from './state-directory.ts';

const isIdRecord = isObjectOf({
  id: isStorageId,
  hasState: isBoolean,
  predatesId: isBoolean,
  olderPeers: isListOf(isUid),
  peers: isStorageIds,
  // Version 1 lacks these.
  isNew: orMissing(isBoolean),
  stamp: orMissing(orNull(isShortText)),
  newPeers: orMissing(isStorageIds),
  witness: orMissing(orNull(isObjectOf({ peer: isUid, saves: isCount }))),
});
const VERSION = 2;
const STAMP_TEXT = 'A server tells by the ctime of this file whether its files are a copy.\n';

/** The line of the marker that holds the copy. */
const COPY_LINE = /^\{.*\n?/m;

export class StorageIdFile implements IdStorage {
  readonly path: string;
  readonly copy = {
    load: () => this.#loadCopy(),
    save: (record: IdRecord) => {
      this.#replaceCopy(String(encodeRecord(record)));
      this.#record = record;
    },
  };
  readonly #directory: StateDirectory;
  readonly #ownFile: OwnFile<IdRecord>;
  readonly #markerPath: string;
  readonly #stampPath: string;
  #hasState: boolean;
  /** The record that was last loaded or saved, in this file or in its copy. */
  #record: IdRecord | null = null;

  /** Throws a `Failure` if the directory cannot be opened. */
  constructor(directory: string, uid: Uid) {
    const pathOf = (extension: string) => join(directory, `${uid}.${extension}`);
    this.path = pathOf('ids');
    this.#ownFile = new OwnFile<IdRecord>(this.path, fs, {
      read: (path) => parseRecord(this.#directory.read(path) ?? new Uint8Array()),
      isAhead: hasNewerIds,
      continues: (a, b) => isDeepStrictEqual(a, b) || (a.id === b.id && hasNewerIds(a, b)),
      encode: encodeRecord,
    });
    this.#directory = new StateDirectory(directory, uid, fs, process.platform);
    this.#directory.hasOwnId = () => this.hasOwnId();
    this.#markerPath = pathOf('mark');
    this.#stampPath = pathOf('stamp');
    this.#hasState = statePathsOf(directory, uid).some(fs.existsSync);
  }

  /** Whether this server has ever saved a state here. Its first save creates the marker. */
  get hasState(): boolean {
    this.#hasState ||= fs.existsSync(this.#markerPath);
    return this.#hasState;
  }

  /** Throws an `Error` if the file is damaged, and a `Failure` if it cannot be read. */
  load(): IdRecord | null {
    const bytes = withFileErrors(this.path, 'read', () => this.#directory.read(this.path));
    this.#ownFile.remember(bytes);
    this.#record = bytes === null ? null : parseRecord(bytes);
    this.#ownFile.saved = this.#record;
    return this.#record;
  }

  save(record: IdRecord): void {
    this.#directory.save(this.#ownFile, record, () =>
      this.#directory.replaceOwn(this.#ownFile, encodeRecord(record)),
    );
    this.#record = record;
  }

  readStamp(): string | null {
    const options = { bigint: true, throwIfNoEntry: false } as const;
    const stats = withFileErrors(this.#stampPath, 'read', () =>
      fs.lstatSync(this.#stampPath, options),
    );
    return stats === undefined ? null : String(stats.ctimeNs);
  }

  writeStamp(): string {
    const write = () => this.#directory.writeInPlace(this.#stampPath, STAMP_TEXT);
    withFileErrors(this.#stampPath, 'written', write);
    return this.readStamp() ?? NO_STAMP;
  }

  /** Writes the record again if another program has changed the file. Throws like `save`. */
  repair(): void {
    this.#directory.repair(this.#ownFile, (record) => this.save(record));
  }

  get guardedFiles(): readonly GuardedFile[] {
    return [this.#ownFile];
  }

  reportRepairsTo(onRepair: (path: string) => void): void {
    this.#directory.onRepair = onRepair;
  }

  /** Tests whether this file or its copy has this server's id, and neither has another one. */
  hasOwnId(): boolean {
    const ids = [this.path, this.#markerPath].flatMap((path) => {
      try {
        const bytes = this.#directory.read(path) ?? Buffer.alloc(0);
        return parseRecord(path === this.path ? bytes : Buffer.from(copyLineOf(String(bytes)))).id;
      } catch {
        return []; // a missing, damaged or unreadable record names no id
      }
    });
    const ownId = this.#record?.id;
    const hasOtherId = ids.some((id) => id !== ownId && id !== PLACEHOLDER_ID);
    return !hasOtherId && ids.some((id) => id === ownId);
  }

  /**
   * Throws a `Failure` if the server has no state yet, and this file was removed or replaced. Until
   * the first save, no other file can show that the directory was emptied.
   */
  checkIfStateless(): void {
    if (!this.#hasState) this.#checkMayReplace();
  }

  /** Removes the file and its copy. A server that has lost its disk learns the ids again. */
  remove(): void {
    if (this.#loadCopy() !== null) this.#replaceCopy('');
    withFileErrors(this.path, 'removed', () => removeFile(this.path, fs));
    this.#ownFile.remember(null);
  }

  close(): void {
    this.#directory.close();
  }

  /** Reads a marker of release 1.1 or 1.2, which lists the peers that have saved a state. */
  loadPeersWithoutId(): readonly Uid[] {
    const notes = this.#readMarker().matchAll(/^([A-Z][0-9]*) has voted$/gm);
    return Array.from(notes, ([, uid = '']) => uid);
  }

  /** Returns null if the copy is missing or damaged. */
  #loadCopy(): IdRecord | null {
    const line = copyLineOf(this.#readMarker());
    try {
      return parseRecord(Buffer.from(line));
    } catch {
      return null;
    }
  }

  #replaceCopy(line: string): void {
    this.#checkMayReplace(); // the copy is saved first, and must not end up among other files
    const text = this.#readMarker().replace(COPY_LINE, '') || MARKER_TEXT;
    const bytes = Buffer.from(`${text.trimEnd()}\n${line}`);
    const path = this.#markerPath;
    withFileErrors(path, 'written', () => this.#directory.replace(path, bytes));
  }

  #checkMayReplace(): void {
    withFileErrors(this.path, 'read', () => this.#directory.checkMayReplace(this.#ownFile));
  }

  #readMarker(): string {
    try {
      return String(this.#directory.read(this.#markerPath) ?? '');
    } catch (error) {
      const why = `the marker file ${this.#markerPath} cannot be read: ${describeError(error)}`;
      throw new Failure(`${why}; fix that, then restart the server`, { cause: error });
    }
  }
}

function hasNewerIds(a: IdRecord, b: IdRecord): boolean {
  return Object.entries(a.peers).some(([peer, id]) => isNewerId(id, b.peers[peer]));
}

function copyLineOf(markerText: string): string {
  return COPY_LINE.exec(markerText)?.[0] ?? '';
}

function encodeRecord(record: IdRecord): Buffer {
  return withChecksum(record, VERSION);
}

function parseRecord(bytes: Uint8Array): IdRecord {
  // An operator may have restored the record with PowerShell's `>`, which writes UTF-16.
  const { state } = parseStateFile(Buffer.from(decodeTextFile(bytes)), VERSION);
  if (isIdRecord(state, ANY_UID)) return createRecord(state.id, { isNew: false, ...state });
  const fields = 'id, hasState, predatesId, olderPeers and peers';
  throw new Error(`the file is not a valid record of storage ids: expected the fields ${fields}`);
}
