/**
 * Checks that a server saves only among the files that it opened. They may be removed, moved or
 * replaced while it runs. It must then neither confirm a write that a restart would not find, nor
 * write its old state over a new one.
 *
 * A file is recognised by its contents, not by its inode. That works on every file system, and
 * notices a backup that is copied over the file. It is also faster: after a `stat`, Linux gives the
 * file a new timestamp at the next write, which slows down the fsync.
 */
import type * as nodeFs from 'node:fs';
import { constants } from 'node:fs';
import { errorCodeOf, Failure } from '../runtime/failure.ts';

/** A check is skipped if a substitute for `node:fs` lacks the optional function that it needs. */
type Reader = Pick<typeof nodeFs, 'openSync' | 'closeSync' | 'fstatSync'> &
  Partial<Pick<typeof nodeFs, 'readSync' | 'statSync' | 'existsSync'>>;

const READ_FLAGS = constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW;
/** The errors that prove that a file is gone. Others, such as `EMFILE`, say nothing about it. */
const GONE_ERROR_CODES = ['ENOENT', 'ENOTDIR', 'EISDIR', 'ELOOP', 'ESPIPE', 'ESTALE'];

/** Stops a server whose file or state directory is no longer the one that it opened. */
export class FilesTakenError extends Failure {
  constructor(path: string) {
    super(`${path} was removed, moved or replaced while it was in use`);
  }
}

/** Remembers what a server last read or wrote in one of its files, and checks that it is there. */
export class OwnFile {
  readonly path: string;
  readonly #fs: Reader;
  #expected: { readonly bytes: Uint8Array; readonly at: number } | 'no file' | 'anything' =
    'anything';
  /** The read buffer of `checkContents`. It is reused: each save of a journal reads twice. */
  #found = Buffer.alloc(0);

  constructor(path: string, fs: Reader) {
    this.path = path;
    this.#fs = fs;
  }

  /** Notes that the file has `bytes` at the offset `at`. Null means that there is no file. */
  remember(bytes: Uint8Array | null, at = 0): void {
    this.#expected = bytes === null ? 'no file' : { bytes, at };
  }

  /**
   * Throws a `FilesTakenError` unless the path leads to what was remembered. Throws the system's
   * error if access is denied, as it is after another user has restored a backup. Calls
   * `checkOtherwise` if the file cannot be opened for a passing reason.
   */
  check(checkOtherwise?: () => void): void {
    if (this.#expected === 'anything') return;
    try {
      const file = this.#fs.openSync(this.path, READ_FLAGS);
      try {
        this.checkContents(file);
      } finally {
        this.#fs.closeSync(file);
      }
    } catch (error) {
      const code = errorCodeOf(error);
      if (code === null || code === 'EACCES') throw error;
      const isMissing = isGone(error) || this.#fs.existsSync?.(this.path) === false;
      if (isMissing && this.#expected !== 'no file') throw new FilesTakenError(this.path);
      checkOtherwise?.();
    }
  }

  /** Throws a `FilesTakenError` unless this open file has the remembered bytes. */
  checkContents(file: number): void {
    if (this.#expected === 'anything' || this.#fs.readSync === undefined) return;
    if (this.#expected === 'no file') throw new FilesTakenError(this.path);
    const { bytes, at } = this.#expected;
    if (this.#found.length !== bytes.length) this.#found = Buffer.allocUnsafe(bytes.length);
    const found = this.#found;
    for (let length = 0; length < found.length; ) {
      const count = this.#fs.readSync(file, found, length, found.length - length, at + length);
      if (count === 0) throw new FilesTakenError(this.path);
      length += count;
    }
    if (!found.equals(bytes)) throw new FilesTakenError(this.path);
  }
}

/**
 * Returns a function that throws a `FilesTakenError` if `path` no longer leads to the directory
 * or file that was just opened there. Even an exact copy will not do: it is neither locked nor
 * fsynced. The function does nothing on a file system that reports different inodes for the path
 * and for the descriptor from the start.
 */
export function createInodeCheck(path: string, descriptor: number, fs: Reader): () => void {
  let opened = fs.fstatSync(descriptor);
  const hasLeftPath = () => {
    try {
      const found = fs.statSync?.(path) ?? opened;
      // Some file systems renumber their inodes.
      if (!isSameInode(found, opened)) opened = fs.fstatSync(descriptor);
      return !isSameInode(found, opened);
    } catch (error) {
      return isGone(error);
    }
  };
  const hasUsableInodes = !hasLeftPath();
  return () => {
    if (hasUsableInodes && hasLeftPath()) throw new FilesTakenError(path);
  };
}

function isSameInode(a: nodeFs.Stats, b: nodeFs.Stats): boolean {
  return a.ino === b.ino && a.dev === b.dev;
}

function isGone(error: unknown): boolean {
  return GONE_ERROR_CODES.includes(errorCodeOf(error) ?? '');
}
