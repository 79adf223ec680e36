/**
 * The file `<uid>.ids`, in which a server keeps its `IdRecord`.
 *
 * The file's *stamp* is its own inode number and birth time. Each save creates a new file, so the
 * server knows both before it writes. No tool gives a copy the same ones, and `chmod`, `chown`,
 * `mv` and hard links change neither.
 *
 * Some systems report no birth time, or change it at a rename. The inode number alone will not do
 * there, because a restored backup may get the number of the file that it replaces. So the stamp
 * also limits the file's ctime. A `chmod` then costs a wait.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import { isCount, isShortText } from '../../fields.ts';
import { type IdRecord, randomId } from '../../layers/lost-disk/id-record.ts';
import { isStorageIds, KNOWN_IDS_SCHEMA } from '../../layers/lost-disk/storage-id-claims.ts';
import { NewerVersionError } from '../../validation/format-version.ts';
import { ANY_UID, isBoolean, isObjectOf, isUid, orNull } from '../../validation/shapes.ts';
import { decodeTextFile } from '../cli/text-file.ts';
import { convertRecord, OLD_FILE_ENDINGS } from './earlier-id-files.ts';
import { parseStateFile, withChecksum } from './json-state-file.ts';
import { OwnFile } from './own-files.ts';
import { removeFile } from './remove-file.ts';
import { StateDirectory, withFileErrors, withOpenFile } from './state-directory.ts';

const VERSION = 3;
/** More than the time from creating the file to renaming it. */
const RENAMED_WITHIN_MS = 2_000;

/** `born` is in nanoseconds, and `changedBy` in milliseconds. A stamp has one of the two. */
const isStamp = isObjectOf({
  inode: isShortText,
  born: orNull(isShortText),
  changedBy: orNull(isShortText),
});
type Stamp = { inode: string; born: string | null; changedBy: string | null };

const isStoredRecord = isObjectOf({
  ...KNOWN_IDS_SCHEMA,
  isNew: isBoolean,
  hasState: isBoolean,
  saves: isCount,
  newPeers: isStorageIds,
  witness: orNull(isObjectOf({ peer: isUid, saves: isCount })),
  stamp: orNull(isStamp),
});

export class StorageIdFile {
  readonly path: string;
  readonly #uid: Uid;
  readonly #directory: StateDirectory;
  readonly #ownFile: OwnFile;
  #hasBirthTimes = true;
  #hasRemovedOldFiles = false;

  /** Throws a `Failure` if the directory cannot be opened. */
  constructor(directory: string, uid: Uid) {
    this.path = join(directory, `${uid}.ids`);
    this.#uid = uid;
    this.#ownFile = new OwnFile(this.path, fs);
    this.#directory = new StateDirectory(directory, fs, process.platform);
  }

  /** Like `readIdRecord`, and remembers the file, so that a save notices any change to it. */
  load(): IdRecord | null {
    return withFileErrors(this.path, 'read', () => {
      this.#ownFile.remember(this.#directory.read(this.path));
      return readIdRecord(this.#directory.path, this.#uid);
    });
  }

  /** Returns once the record would survive a power cut. Throws a `Failure` otherwise. */
  save(record: IdRecord): void {
    this.#directory.save(this.#ownFile, null, () => {
      const stamp = this.#replace(record);
      // Only a rename shows whether the system keeps birth times.
      const stats = fs.statSync(this.path, { bigint: true });
      if (stamp?.born && (stats.birthtimeNs === 0n || !matches(stamp, stats))) {
        this.#hasBirthTimes = false;
        this.#replace(record);
      }
      if (this.#hasRemovedOldFiles || !record.isOriginal) return;
      for (const ending of OLD_FILE_ENDINGS) {
        removeFile(join(this.#directory.path, `${this.#uid}.${ending}`), fs);
      }
      this.#hasRemovedOldFiles = true;
    });
  }

  /** Throws a `Failure` if another program has changed the file. */
  check(): void {
    this.#directory.check(this.#ownFile);
  }

  close(): void {
    this.#directory.close();
  }

  #replace({ isOriginal, ...fields }: IdRecord): Stamp | null {
    const file = this.#directory.createTemporary(this.path);
    const stats = fs.fstatSync(file, { bigint: true });
    const stamp = isOriginal ? createStamp(stats, this.#hasBirthTimes) : null;
    this.#directory.replaceOwn(this.#ownFile, withChecksum({ ...fields, stamp }, VERSION), file);
    return stamp;
  }
}

/**
 * Reads the record of server `uid`, in any format, and changes nothing. Returns null if there is
 * none. Throws if it is damaged, or cannot be read. A state of an early release gets `idIfNone`.
 */
export function readIdRecord(
  directory: string,
  uid: Uid,
  idIfNone = randomId(Math.random),
): IdRecord | null {
  const path = join(directory, `${uid}.ids`);
  const found = withOpenFile(path, fs, /* followSymlinks */ false, (file) => ({
    bytes: fs.readFileSync(file),
    stats: fs.fstatSync(file, { bigint: true }),
  }));
  let stored: unknown = null;
  try {
    // An operator may have restored the record with PowerShell's `>`, which writes UTF-16.
    if (found) stored = parseStateFile(Buffer.from(decodeTextFile(found.bytes)), VERSION).state;
  } catch (error) {
    const fromMarker =
      error instanceof NewerVersionError ? null : convertRecord(directory, uid, null, idIfNone);
    if (fromMarker === null) throw error;
    return fromMarker;
  }
  if (found === null || !isStoredRecord(stored, ANY_UID))
    return convertRecord(directory, uid, stored, idIfNone);
  const { stamp, ...fields } = stored;
  return { ...fields, isOriginal: stamp !== null && matches(stamp, found.stats) };
}

function createStamp(stats: fs.BigIntStats, hasBirthTimes: boolean): Stamp {
  const inode = String(stats.ino);
  if (hasBirthTimes) return { inode, born: String(stats.birthtimeNs), changedBy: null };
  return { inode, born: null, changedBy: String(Number(stats.ctimeMs) + RENAMED_WITHIN_MS) };
}

function matches({ inode, born, changedBy }: Stamp, stats: fs.BigIntStats): boolean {
  if (inode !== String(stats.ino)) return false;
  return born === null ? stats.ctimeMs <= Number(changedBy) : born === String(stats.birthtimeNs);
}
