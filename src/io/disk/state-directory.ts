/**
 * The directory that holds a server's files, and durable file operations in it.
 *
 * A file is replaced atomically: write a temporary file, fsync it, and rename it. The directory is
 * then fsynced too, because a power cut could otherwise undo the rename and bring back an old
 * promise. Windows may refuse to fsync a directory, so there the file is fsynced again after the
 * rename.
 *
 * The first save also creates a *marker file* next to the state file. The marker therefore exists
 * before any message depends on the state. If the state file is ever missing, the marker shows that
 * it was lost, and that the server is not new.
 */
import type * as nodeFs from 'node:fs';
import { constants } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import type { Storage } from '../../environment.ts';
import { MissingStateError } from '../../state.ts';
import { describeError, errorCodeOf, Failure } from '../cli/failure.ts';
import { explainRefusal, type GuardedFile, unusedPath, whyNotReplace } from './changed-files.ts';
import { openDirectory, syncDirectory } from './directories.ts';
import { createInodeCheck, FilesTakenError, type InodeCheck, type OwnFile } from './own-files.ts';
import { removeFile } from './remove-file.ts';
import { retryWhileLocked } from './retry-while-locked.ts';

/** The subset of `node:fs` that is used. Tests substitute one that fails, like a full disk. */
export interface FileSystem
  extends Pick<
      typeof nodeFs,
      | 'openSync'
      | 'closeSync'
      | 'fstatSync'
      | 'readFileSync'
      | 'fsyncSync'
      | 'fdatasyncSync'
      | 'renameSync'
      | 'mkdirSync'
      | 'rmSync'
      | 'readdirSync'
    >,
    Partial<Pick<typeof nodeFs, 'readSync' | 'statSync' | 'existsSync'>> {
  /** Writes up to `length` bytes at the file offset `position`, and returns how many it wrote. */
  writeSync(
    file: number,
    bytes: Uint8Array,
    from: number,
    length: number,
    position: number,
  ): number;
}

const { O_RDONLY, O_WRONLY, O_RDWR, O_CREAT, O_EXCL } = constants;
const { O_NOFOLLOW, O_NONBLOCK } = constants;
/** The first line of the marker file, for people who open it. The server ignores this line. */
export const MARKER_TEXT =
  'A server has saved its state here. If the state file is missing, start the server for advice.\n';
const FILE_MODE = 0o600;
/** `writeSync` refuses 2 GiB or more. */
const MAX_WRITE_BYTES = 2 ** 30;

/** A server's state on disk. */
export interface StateFile extends Storage {
  readonly path: string;
  /** During a migration from another format, the path of the file in that format; else null. */
  readonly takesOver: string | null;
  /** Whether a checksum has verified the loaded state. False if the file has no checksum. */
  readonly isIntact: boolean;
  /** Reads the state, and changes nothing. May throw. */
  peek?(): unknown;
  /**
   * Completes a migration, so that the file in the old format is never loaded again. Call it once
   * the loaded state is validated, and before the server sends anything. Throws a `Failure` if the
   * old file cannot be replaced.
   */
  settle(): void;
  /** Whether the state is missing, although other files show that there was one. */
  readonly isLost: boolean;
  /** Saves the state from which a server rejoins. Call it only if the state `isLost`. */
  saveAsLost(members: readonly Uid[]): void;
  /** The files that can be compared with their `.conflict` files. */
  readonly guardedFiles?: readonly GuardedFile[];
  /** Sets `StateDirectory.hasOwnId`, by which a save recognises the server's directory. */
  identifyDirectoryBy?(hasOwnId: () => boolean): void;
  /** Sets `StateDirectory.onRepair`. */
  reportRepairsTo?(onRepair: (path: string) => void): void;
  /**
   * Writes the state again if another program has changed the file since the last save. Call it
   * before the server stops. Throws like `save`, and does nothing after a failed one.
   */
  repair?(): void;
  /** Closes the file descriptors, without writing anything. A later `save` throws. */
  close?(): void;
}

/**
 * Reads a whole file, or returns null if it does not exist. Throws an `Error` if it is not a
 * regular file. Symbolic links are refused because a save would replace the link itself; callers
 * that only read can allow them with `followSymlinks`.
 */
export function readRegularFile(
  path: string,
  fs: Pick<FileSystem, 'openSync' | 'closeSync' | 'fstatSync' | 'readFileSync'>,
  followSymlinks = false,
): Buffer | null {
  return withOpenFile(path, fs, followSymlinks, (file) => fs.readFileSync(file));
}

/**
 * Opens a file as `readRegularFile` does, and returns the result of `read`. Returns null if the
 * file is missing.
 */
export function withOpenFile<Result>(
  path: string,
  fs: Pick<FileSystem, 'openSync' | 'closeSync' | 'fstatSync'>,
  followSymlinks: boolean,
  read: (file: number) => Result,
): Result | null {
  let file: number;
  try {
    // O_NONBLOCK: opening a named pipe must not wait for a writer.
    file = fs.openSync(path, O_RDONLY | O_NONBLOCK | (followSymlinks ? 0 : O_NOFOLLOW));
  } catch (error) {
    if (errorCodeOf(error) === 'ENOENT') return null; // only ENOENT proves that there is no file
    if (errorCodeOf(error) === 'ELOOP') throw new Error('it is a symbolic link');
    throw error;
  }
  try {
    if (!fs.fstatSync(file).isFile()) throw new Error('it is not a regular file');
    return read(file);
  } finally {
    fs.closeSync(file);
  }
}

export class StateDirectory {
  readonly path: string;
  /** Tests whether the directory still has the server's storage id; null if the server has none. */
  hasOwnId: (() => boolean) | null = null;
  /** Called when a file that another program had changed has been replaced. */
  onRepair: (path: string) => void = () => {};
  readonly #markerPath: string;
  readonly #fs: FileSystem;
  readonly #platform: NodeJS.Platform;
  /** The directory's file descriptor. It stays open because many saves fsync it. */
  readonly #directory: number;
  readonly #checkInPlace: InodeCheck | null;
  #hasMarkerFile = false;
  #isClosed = false;

  /**
   * Opens the state directory of server `uid`, creating it if necessary, without changing its
   * contents. A caller that writes must hold the lock of `file-lock.ts`. Throws a `Failure` if the
   * directory cannot be created or opened.
   */
  constructor(path: string, uid: Uid, fs: FileSystem, platform: NodeJS.Platform) {
    this.path = path;
    this.#markerPath = join(path, `${uid}.mark`);
    this.#fs = fs;
    this.#platform = platform;
    this.#directory = openDirectory(path, fs, platform);
    this.#checkInPlace = createInodeCheck(path, this.#directory, fs);
  }

  /** Closes the directory, and these open files in it. A second call does nothing. */
  close(...files: readonly (number | null)[]): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    for (const file of [...files, this.#directory]) {
      try {
        if (file !== null) this.#fs.closeSync(file);
      } catch {
        // The descriptor is free in any case, and all data that the server relies on was fsynced.
      }
    }
  }

  read(path: string): Buffer | null {
    return readRegularFile(path, this.#fs);
  }

  has(path: string): boolean {
    return this.#fs.readdirSync(dirname(path)).includes(basename(path));
  }

  get hasMarker(): boolean {
    return this.has(this.#markerPath);
  }

  /** Throws an `Error` if the marker file exists. Call it when the state file is missing. */
  checkNeverUsed(): void {
    if (this.hasMarker) throw new MissingStateError();
  }

  /**
   * Replaces the file atomically: write a temporary file, fsync, rename, fsync the directory. The
   * caller must also call `createMarkerFile`.
   */
  replace(path: string, bytes: Uint8Array): void {
    this.#writeAndClose(this.createTemporary(path), bytes);
    this.rename(path);
  }

  /** Calls `write`, and notes that the file has `contents`. Throws a `Failure` on an I/O error. */
  save<Contents>(file: OwnFile<Contents>, contents: Contents, write: () => void): void {
    try {
      withFileErrors(file.path, 'written', write);
      file.hasSaved ||= contents !== file.saved;
      file.saved = contents;
    } catch (error) {
      // The write may be half done. A repair must neither retry it, nor take it for another's.
      file.saved = null;
      throw error;
    }
  }

  /** Like `replace`, but calls `checkMayReplace` before the rename. */
  replaceOwn(file: OwnFile, bytes: Uint8Array): void {
    this.#writeAndClose(this.createTemporary(file.path), bytes);
    this.renameOver(file);
    file.remember(bytes);
  }

  /**
   * Like `rename`, but calls `checkMayReplace` first. The check comes this late because a server
   * may be suspended at any point: if its files are removed after the check, so is the temporary
   * file, and the rename fails. But the check is no lock: it misses a change that another program
   * makes between the check and the rename.
   */
  renameOver(file: OwnFile): void {
    this.#checkOwned();
    let isRepair: boolean;
    try {
      isRepair = this.checkMayReplace(file);
    } catch (error) {
      removeFile(`${file.path}.tmp`, this.#fs);
      throw error;
    }
    this.rename(file.path);
    if (isRepair) this.onRepair(file.path);
  }

  /**
   * Returns whether another program has changed the file. The caller should then replace it,
   * because a restart would trust an older copy.
   *
   * Throws a `FilesTakenError` if the file is gone, or the directory is no longer ours: the storage
   * id shows that, or else the inode does. If the rule of `changed-files.ts` protects the file,
   * writes the server's own contents beside it, and throws a `Failure`.
   */
  checkMayReplace(file: OwnFile): boolean {
    if (file.isUnchanged()) return false;
    this.#checkOwned();
    const { path, format, saved } = file;
    const isOwnDirectory = this.hasOwnId?.() ?? this.#checkInPlace !== null;
    if (!isOwnDirectory || saved === null) throw new FilesTakenError(path);
    const refusal = whyNotReplace(file, saved);
    if (refusal === null) return true;
    const kept = `${path}.${refusal}`;
    if (this.has(kept)) this.#fs.renameSync(kept, unusedPath(kept));
    this.replace(kept, format.encode(saved));
    throw explainRefusal(path, refusal);
  }

  /**
   * Calls `write` with the saved contents if the file needs a repair. The check comes before any
   * write, because a second server with this name may be using the temporary file.
   */
  repair<Contents>(file: OwnFile<Contents>, write: (saved: Contents) => void): void {
    const { saved } = file;
    if (saved === null) return;
    this.save(file, saved, () => {
      if (this.checkMayReplace(file)) write(saved);
    });
  }

  /**
   * Renames `path.tmp` to `path`, and fsyncs the directory. The caller must fsync the file first.
   */
  rename(path: string): void {
    retryWhileLocked(() => this.#fs.renameSync(`${path}.tmp`, path), this.#platform);
    if (this.#platform === 'win32') this.#syncAgain(path);
    this.sync();
  }

  /** Fsyncs a file that was just renamed, which also writes the file system's log of the rename. */
  #syncAgain(path: string): void {
    const file = retryWhileLocked(() => this.#fs.openSync(path, O_RDWR), this.#platform);
    try {
      this.#fs.fsyncSync(file);
    } finally {
      this.#fs.closeSync(file);
    }
  }

  /** Creates the empty file `path.tmp`, and returns its file descriptor. */
  createTemporary(path: string): number {
    this.#checkOwned();
    const temporaryPath = `${path}.tmp`;
    const flags = O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW;
    const create = () => this.#fs.openSync(temporaryPath, flags, FILE_MODE);
    try {
      return create();
    } catch (error) {
      if (errorCodeOf(error) !== 'EEXIST') throw error;
      // The file is left over from a crash. It was never renamed, so no message depends on it.
      retryWhileLocked(() => removeFile(temporaryPath, this.#fs), this.#platform);
      // Windows delays the removal of a locked file.
      return retryWhileLocked(create, this.#platform);
    }
  }

  /** Opens an existing file for writing and reading, without truncating it. */
  openToWrite(path: string): number {
    this.#checkOwned();
    return this.#fs.openSync(path, O_RDWR | O_NOFOLLOW);
  }

  /** Writes all the bytes, starting at the file offset `position`. */
  write(file: number, bytes: Uint8Array, position: number): void {
    for (let written = 0; written < bytes.length; ) {
      const length = Math.min(bytes.length - written, MAX_WRITE_BYTES);
      written += this.#fs.writeSync(file, bytes, written, length, position + written);
    }
  }

  /** Fsyncs a directory, so that its new entries survive a power cut. */
  sync(directory = this.#directory): void {
    syncDirectory(directory, this.#fs, this.#platform);
  }

  /** Durably creates the marker file, unless it exists. */
  createMarkerFile(): void {
    if (this.#hasMarkerFile) return;
    if (!this.hasMarker) this.writeInPlace(this.#markerPath, MARKER_TEXT);
    this.#hasMarkerFile = true;
  }

  /** Durably writes a file whose contents do not matter, so that a torn write does no harm. */
  writeInPlace(path: string, text: string): void {
    this.#checkOwned();
    const flags = O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK;
    this.#writeAndClose(this.#fs.openSync(path, flags, FILE_MODE), Buffer.from(text));
    this.sync();
  }

  /** Throws if the directory is closed or replaced: another server may own the files by then. */
  #checkOwned(): void {
    if (this.#isClosed) throw new Error(`the state directory ${this.path} is closed`);
    this.#checkInPlace?.();
  }

  /** Writes the bytes to a new file, fsyncs it and closes it. */
  #writeAndClose(file: number, bytes: Uint8Array): void {
    try {
      this.write(file, bytes, 0);
      this.#fs.fsyncSync(file);
    } finally {
      this.#fs.closeSync(file);
    }
  }
}

/**
 * Runs `operation`, and converts a system error into a `Failure` that says what could not be done
 * with the file: `action` is a word like "read" or "written". Other errors are rethrown unchanged.
 */
export function withFileErrors<Result>(
  path: string,
  action: string,
  operation: () => Result,
): Result {
  try {
    return operation();
  } catch (error) {
    if (errorCodeOf(error) === null) throw error;
    const why = `cannot be ${action}: ${describeError(error)}`;
    const advice = 'fix that, then restart the server';
    throw new Failure(`the state file ${path} ${why}; ${advice}`, { cause: error });
  }
}

/** Returns a startup warning if saves are not known to be durable here, or else null. */
export function durabilityWarning(platform: NodeJS.Platform = process.platform): string | null {
  if (platform !== 'win32') return null;
  return 'power cuts on Windows are untested: one may undo the last save, and with it a promise';
}
