/**
 * The disk of a real server: one JSON file, replaced as a whole and durably, see
 * `state-directory.ts`.
 *
 * The file begins with a checksum of the rest. Disks sometimes return other bytes than they were
 * given, and a server must not go on from a promise or a value that it did not save. To edit the
 * file on purpose, remove the checksum.
 *
 * Where a journal has taken its place, the file is a *signpost*. Versions before b0a1f58 know no
 * journals. Without a file here they would start with nothing promised, but they refuse this one.
 */

import { createHash } from 'node:crypto';
import * as nodeFs from 'node:fs';
import { join } from 'node:path';
import type { Uid } from '../composable-paxos.ts';
import { lostState, type ServerState, STATE_IS_MISSING } from '../state.ts';
import { MustStop } from '../trouble/other-cluster.ts';
import { isRecord } from '../wire/shapes.ts';
import { checkVersion } from '../wire/version.ts';
import { attempt, type FileSystem, StateDirectory, type StateFile } from './state-directory.ts';

const CHECKSUM_DIGITS = 16;

export class JsonStateFile implements StateFile {
  readonly path: string;
  readonly takesOver = null;
  isIntact = false;
  readonly #uid: Uid;
  readonly #directory: StateDirectory;
  /** Where a server keeps its state that has gone over to a journal. */
  readonly #journalPath: string;
  readonly #signpost: Buffer;

  /** The file of server `uid` in this directory. Throws a `Failure` if that cannot be had. */
  constructor(
    directory: string,
    uid: Uid,
    fs: FileSystem = nodeFs,
    platform: NodeJS.Platform = process.platform,
  ) {
    this.path = join(directory, `${uid}.json`);
    this.#journalPath = join(directory, `${uid}.journal`);
    this.#uid = uid;
    const said = { uid: `${uid} of a newer version`, see: `${uid}.journal` };
    this.#signpost = Buffer.from(`${JSON.stringify(said)}\n`);
    this.#directory = new StateDirectory(directory, uid, fs, platform);
  }

  /**
   * What was saved last, or null if nothing ever was; a power cut after this cannot bring an
   * older state back. Throws an `Error` with one sentence if there is none although there was, or
   * if it cannot be one, and a `Failure` if the system lets nobody at it.
   */
  load(): unknown {
    const directory = this.#directory;
    const [bytes, hasJournal] = attempt(this.path, 'read', () => {
      return [directory.read(this.path), directory.has(this.#journalPath)] as const;
    });
    if (hasJournal) {
      const advice = 'start it with --journal, or with --store if it is that of a store';
      throw new MustStop(`${this.#journalPath} has taken its place: ${advice}`);
    }
    if (bytes === null) {
      attempt(this.path, 'read', () => directory.checkNeverUsed());
      return null;
    }
    if (this.#signpost.equals(bytes)) throw new Error(STATE_IS_MISSING);
    if (bytes.length === 0) throw new Error('it is empty');
    // Who saved it may have been killed after the rename and before this, or before the mark.
    attempt(this.path, 'kept', () => {
      directory.sync();
      directory.mark();
    });

    const { state, isIntact } = storedIn(bytes);
    this.isIntact = isIntact;
    return state;
  }

  /** Returns once the state would survive a power cut. Throws a `Failure` otherwise. */
  save(state: ServerState): void {
    const bytes = withChecksum(state);
    attempt(this.path, 'written', () => {
      this.#directory.replace(this.path, bytes);
      this.#directory.mark();
    });
  }

  /** A file like this replaces none of the other kind. */
  settle(): void {}

  saveAsLost(members: readonly Uid[]): void {
    const directory = this.#directory;
    directory.checkLost(...(this.isThere ? [this.path] : []), this.#journalPath);
    this.save(lostState(this.#uid, members));
  }

  /** Whether there is anything but a signpost. */
  get isThere(): boolean {
    return this.#directory.has(this.path) && !this.#hasSignpost();
  }

  /** Durably replaces what is here by a signpost to the journal. */
  giveWay(): void {
    if (!this.#hasSignpost()) this.#directory.replace(this.path, this.#signpost);
  }

  #hasSignpost(): boolean {
    try {
      return this.#directory.read(this.path)?.equals(this.#signpost) ?? false;
    } catch {
      return false; // it is no plain file
    }
  }
}

/**
 * The state in these bytes of a file, and whether a checksum protects it. Throws an `Error` with
 * one sentence if they are no state, or are damaged.
 */
export function storedIn(bytes: Uint8Array): { state: object; isIntact: boolean } {
  const stored = parse(bytes);
  // A file that says `null` is not the same as no file at all.
  if (!isRecord(stored)) throw new Error('it does not hold a JSON object');
  const { checksum, version, ...state } = stored;
  checkVersion(version);
  const isIntact = checksum === checksumOf(state);
  // Files from before there were checksums have none; the next save adds it.
  if (checksum === undefined || isIntact) return { state, isIntact };
  throw new Error('its checksum is wrong: what it holds is not what was saved');
}

/** Encodes an object as one line of JSON that begins with its checksum. `storedIn` reads it. */
export function withChecksum(state: object): Buffer {
  return Buffer.from(`${JSON.stringify({ checksum: checksumOf(state), ...state })}\n`);
}

/** The JSON text of what was read is that of what was written, its white space aside. */
function checksumOf(state: object): string {
  const digest = createHash('sha256').update(JSON.stringify(state)).digest('hex');
  return digest.slice(0, CHECKSUM_DIGITS);
}

function parse(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes));
  } catch {
    throw new Error('it is not JSON in UTF-8');
  }
}
