/**
 * Stores a server's state in one JSON file, which each save replaces atomically and durably (see
 * `state-directory.ts`).
 *
 * The file begins with a checksum of the rest. Disks sometimes corrupt data, and a server must not
 * continue from a promise or a value that it did not save. To edit the file on purpose, remove the
 * checksum.
 *
 * In the error messages, "it" is the state file: callers prefix each message with the file's path.
 */

import { createHash } from 'node:crypto';
import * as nodeFs from 'node:fs';
import { join } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import {
  MissingStateError,
  readServerState,
  type ServerState,
  stateAfterDiskLoss,
} from '../../state.ts';
import { checkVersion } from '../../validation/format-version.ts';
import { isNestedTooDeeply, TOO_DEEP } from '../../validation/json-data.ts';
import { ANY_UID, isRecord } from '../../validation/shapes.ts';
import type { GuardedFile } from './changed-files.ts';
import { checkNotReplaced, isReplaced, isStub, stubOf } from './extension-files.ts';
import { OwnFile } from './own-files.ts';
import {
  type FileSystem,
  readRegularFile,
  StateDirectory,
  type StateFile,
  withFileErrors,
} from './state-directory.ts';
import { continuesState, isStateAhead } from './state-order.ts';

const CHECKSUM_DIGITS = 16;

export class JsonStateFile implements StateFile {
  readonly path: string;
  isIntact = false;
  readonly #uid: Uid;
  readonly #directory: StateDirectory;
  readonly #ownFile: OwnFile<Uint8Array>;

  /** Opens the state directory for server `uid`. Throws a `Failure` if that fails. */
  constructor(
    directory: string,
    uid: Uid,
    fs: FileSystem = nodeFs,
    platform: NodeJS.Platform = process.platform,
  ) {
    this.path = join(directory, `${uid}.json`);
    this.#uid = uid;
    this.#ownFile = new OwnFile<Uint8Array>(this.path, fs, {
      read: (path) => this.#directory.read(path) ?? new Uint8Array(),
      isAhead: (a, b) => isStateAhead(this.#stateIn(a), this.#stateIn(b)),
      continues: (a, b) => continuesState(this.#stateIn(a), this.#stateIn(b)),
      encode: (bytes) => bytes,
    });
    this.#directory = new StateDirectory(directory, uid, fs, platform);
  }

  /** Returns once the state survives a power cut, except on Windows. May throw a `Failure`. */
  save(state: ServerState): void {
    const bytes = withChecksum(state);
    this.#directory.save(this.#ownFile, bytes, () => {
      this.#directory.replaceOwn(this.#ownFile, bytes); // write, fsync, rename, fsync
      this.#directory.createMarkerFile();
    });
  }

  /**
   * Returns the last saved state, or null if none was ever saved. After it returns, a power cut
   * cannot bring back an older state. Throws an `Error` if the file is corrupt, or is missing
   * although it once existed, and a `Failure` on an I/O error.
   */
  load(): unknown {
    const directory = this.#directory;
    const bytes = withFileErrors(this.path, 'read', () => directory.read(this.path));
    this.#ownFile.saved = bytes;
    this.#ownFile.remember(bytes);
    withFileErrors(this.path, 'read', () => checkNotReplaced(directory, this.#uid)); // by a journal
    if (bytes === null) {
      withFileErrors(this.path, 'read', () => directory.checkNeverUsed());
      return null;
    }
    // A stub points to a journal, and that journal is gone.
    if (stubOf(this.#uid).equals(bytes)) throw new MissingStateError();
    if (bytes.length === 0) throw new Error('it is empty');
    // The previous process may have been killed after its rename, but before it fsynced the
    // directory or created the marker file.
    withFileErrors(this.path, 'updated', () => {
      directory.sync();
      directory.createMarkerFile();
    });

    const { state, isIntact } = parseStateFile(bytes);
    this.isIntact = isIntact;
    return state;
  }

  // A first reading may stop here.

  // Files that others have changed, lost disks, and the migration to a journal.

  repair(): void {
    this.#directory.repair(this.#ownFile, (bytes) => {
      this.#directory.replaceOwn(this.#ownFile, bytes);
    });
  }

  /** Parses a version of this file. Throws if it holds no state of this server. */
  #stateIn(bytes: Uint8Array): ServerState {
    const { state, isIntact } = parseStateFile(bytes);
    if (isStub(state)) checkNotReplaced(this.#directory, this.#uid);
    // As at a start, a state without `members` belongs to this cluster.
    const own = parseStateFile(this.#ownFile.saved ?? bytes).state as Partial<ServerState>;
    const { uid, members = own.members ?? [this.#uid] } = state as Partial<ServerState>;
    // An intact state may have fields that only an extension or a later version can validate.
    if (isIntact && uid === this.#uid) return { ...(state as ServerState), members };
    return readServerState(state, this.#uid, members, ANY_UID);
  }

  get guardedFiles(): readonly GuardedFile[] {
    return [this.#ownFile];
  }

  reportRepairsTo(onRepair: (path: string) => void): void {
    this.#directory.onRepair = onRepair;
  }

  identifyDirectoryBy(hasOwnId: () => boolean): void {
    this.#directory.hasOwnId = hasOwnId;
  }

  readonly takesOver = null;

  /** Does nothing: no other format migrates to this one. */
  settle(): void {}

  saveAsLost(members: readonly Uid[]): void {
    this.#ownFile.remember(this.#isStub() ? stubOf(this.#uid) : null);
    this.save(stateAfterDiskLoss(this.#uid, members));
  }

  get isLost(): boolean {
    const hasState = this.exists || isReplaced(this.#directory.path, this.#uid);
    return !hasState && (this.#directory.hasMarker || this.#isStub());
  }

  close(): void {
    this.#directory.close();
  }

  /** Whether the file exists and is not a stub. */
  get exists(): boolean {
    return this.#directory.has(this.path) && !this.#isStub();
  }

  /** Throws a `Failure` if the file is gone, is newer, or may belong to another server by now. */
  checkUnchanged(): void {
    this.#directory.checkMayReplace(this.#ownFile);
  }

  /** Durably replaces the file with a stub, once a file in another format has the state. */
  replaceWithStub(): void {
    if (!this.#isStub()) this.#directory.replaceOwn(this.#ownFile, stubOf(this.#uid));
    this.#ownFile.saved = null;
  }

  #isStub(): boolean {
    try {
      return this.#directory.read(this.path)?.equals(stubOf(this.#uid)) ?? false;
    } catch {
      return false; // for example, it is not a regular file
    }
  }
}

/**
 * Reads a server's JSON state file without changing anything. Returns null if the file is missing
 * or is a stub. Throws if it is corrupt.
 */
export function readJsonState(directory: string, uid: Uid): ServerState | null {
  const file = readRegularFile(join(directory, `${uid}.json`), nodeFs, /* followSymlinks */ true);
  if (file === null) return null;
  const { state } = parseStateFile(file);
  return isStub(state) ? null : (state as ServerState);
}

/**
 * Parses the contents of a state file. `isIntact` is true if it has a valid checksum, and false if
 * it has no checksum. Throws an `Error` if the contents are invalid or the checksum is wrong.
 */
export function parseStateFile(
  bytes: Uint8Array,
  latestVersion = 1,
): { state: object; isIntact: boolean } {
  const stored = parse(bytes);
  // A file that says `null` is not the same as no file at all.
  if (!isRecord(stored)) throw new Error('it does not hold a JSON object');
  const { checksum, version, ...state } = stored;
  checkVersion(version, latestVersion);
  const isIntact = checksum === checksumOf(state);
  if (checksum === undefined || isIntact) return { state, isIntact };
  throw new Error('its checksum is wrong: the content changed after it was saved');
}

/**
 * Encodes an object as one line of JSON that begins with its checksum. `parseStateFile` reads it.
 */
export function withChecksum(state: object, version?: number): Buffer {
  return Buffer.from(`${JSON.stringify({ checksum: checksumOf(state), version, ...state })}\n`);
}

/** Hashes the re-serialised state, so whitespace in the file does not affect the checksum. */
function checksumOf(state: object): string {
  const digest = createHash('sha256').update(JSON.stringify(state)).digest('hex');
  return digest.slice(0, CHECKSUM_DIGITS);
}

function parse(bytes: Uint8Array): unknown {
  try {
    const text = new TextDecoder('utf-8', { fatal: true }).decode(bytes);
    if (!isNestedTooDeeply(text)) return JSON.parse(text);
  } catch {
    throw new Error('it is not JSON in UTF-8');
  }
  throw new Error(`it ${TOO_DEEP}`);
}
