/**
 * The file `<uid>.ids`, in which a server keeps its `IdRecord`.
 *
 * The file's *stamp* is the inode number and birth time of the file itself, and of its directory.
 * Each save creates a new file, so the server knows them before it writes. A copy has another file,
 * and a backup of hard links has another directory. `chmod`, `chown`, and `mv` of the directory
 * change neither.
 *
 * Some systems report no birth time, or change it at a rename. The inode number alone will not do
 * there, because a restored backup may get the number of the file that it replaces. So the stamp
 * limits the file's ctime instead. A `chmod` then costs a wait.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import { isCount, isShortText } from '../../fields.ts';
import { type IdRecord, randomId } from '../../layers/lost-disk/id-record.ts';
import { isStorageIds, KNOWN_IDS_SCHEMA } from '../../layers/lost-disk/storage-id-claims.ts';
import { NewerVersionError } from '../../validation/format-version.ts';
import {
  ANY_UID,
  isBoolean,
  isObjectOf,
  isUid,
  orMissing,
  orNull,
} from '../../validation/shapes.ts';
import { decodeTextFile } from '../cli/text-file.ts';
import { convertRecord, OLD_FILE_ENDINGS } from './earlier-id-files.ts';
import { statePathsOf } from './extension-files.ts';
import { parseStateFile, withChecksum } from './json-state-file.ts';
import { OwnFile } from './own-files.ts';
import { removeFile } from './remove-file.ts';
import { StateDirectory, withFileErrors, withOpenFile } from './state-directory.ts';

const VERSION = 4;
/** The first guess at the time from creating the file to renaming it. */
const RENAMED_WITHIN_MS = 2_000;
/** FAT rounds a file's mtime to two seconds, and `tar` to one. Finer clocks tick within 20 ms. */
const MTIME_STEP_MS = { coarse: 2_000, fine: 20 };

/** `born` is in nanoseconds, and `changedBy` in milliseconds. A stamp has one of the two. */
const isStamp = isObjectOf({
  inode: isShortText,
  born: orNull(isShortText),
  changedBy: orNull(isShortText),
  directory: orMissing(isShortText),
});
interface Stamp {
  readonly inode: string;
  readonly born: string | null;
  readonly changedBy: string | null;
  /** Left out in version 3, and if the stamp has `changedBy`: a hard link changes the ctime. */
  readonly directory?: string | undefined;
}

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

  /**
   * Like `readIdRecord`, and remembers the file, so that a save notices any change to it. Removes
   * the stamp if the state beside it is a copy. Call it before the state is loaded: that writes to
   * a journal, which then no longer looks like a copy.
   */
  load(): IdRecord | null {
    const { path } = this.#directory;
    return withFileErrors(this.path, 'read', () => {
      this.#ownFile.remember(this.#directory.read(this.path));
      const record = readIdRecord(path, this.#uid);
      if (!record?.isOriginal || !statePathsOf(path, this.#uid).some(isCopy)) return record;
      const unstamped = { ...record, isOriginal: false };
      this.save(unstamped);
      return unstamped;
    });
  }

  /** Returns once the record would survive a power cut. Throws a `Failure` otherwise. */
  save(record: IdRecord): void {
    this.#directory.save(this.#ownFile, null, () => {
      // Only the rename shows whether the system keeps birth times, and how slow the disk is.
      for (let withinMs = RENAMED_WITHIN_MS; !this.#replace(record, withinMs); ) {
        if (!this.#hasBirthTimes) withinMs *= 2;
        this.#hasBirthTimes = false;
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

  /** Writes the file, and returns false if its times do not match its stamp. */
  #replace({ isOriginal, ...fields }: IdRecord, renamedWithinMs: number): boolean {
    const file = this.#directory.createTemporary(this.path);
    const { ino, birthtimeNs, ctimeMs } = fs.fstatSync(file, { bigint: true });
    const times = this.#hasBirthTimes
      ? { born: `${birthtimeNs}`, changedBy: null, directory: stampOf(this.#directory.path) }
      : { born: null, changedBy: `${Number(ctimeMs) + renamedWithinMs}` };
    const stamp = isOriginal ? { inode: `${ino}`, ...times } : null;
    this.#directory.replaceOwn(this.#ownFile, withChecksum({ ...fields, stamp }, VERSION), file);
    const stats = fs.statSync(this.path, { bigint: true });
    return stamp === null || hasTimes(stamp, stats, this.#directory.path);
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
  const isOriginal =
    stamp?.inode === `${found.stats.ino}` && hasTimes(stamp, found.stats, directory);
  return { ...fields, isOriginal };
}

function hasTimes(stamp: Stamp, stats: fs.BigIntStats, directory: string): boolean {
  if (stamp.born === null) return stats.ctimeMs <= Number(stamp.changedBy);
  const isBornThen = stats.birthtimeNs !== 0n && stamp.born === `${stats.birthtimeNs}`;
  return isBornThen && stampOf(directory).startsWith(stamp.directory ?? '');
}

/**
 * Returns a directory's part of the stamp. It has no device number, which a reboot may change, and
 * no birth time that may really be the ctime, which each save changes.
 */
function stampOf(directory: string): string {
  const { ino, birthtimeNs, ctimeNs } = fs.statSync(directory, { bigint: true });
  return `${ino} ${birthtimeNs === ctimeNs ? '' : birthtimeNs}`;
}

/**
 * Tests whether a file was born after its contents were last changed. `rsync -a`, `tar` and `cp -a`
 * make such a file. A write after the clock was set back does not count: it sets the ctime too.
 */
function isCopy(path: string): boolean {
  const stats = fs.statSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return false;
  const { birthtimeMs, mtimeMs, ctimeMs } = stats;
  const stepMs = mtimeMs % 1_000 === 0 ? MTIME_STEP_MS.coarse : MTIME_STEP_MS.fine;
  return mtimeMs + stepMs < birthtimeMs && birthtimeMs <= ctimeMs;
}
