/**
 * The disk of the log server: a file of JSON lines. The first line says whose file it is. Each save
 * appends one line with what has changed, so its cost does not grow with the log.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import { describeError, Failure } from '../../io/cli/failure.ts';
import { openDirectory, syncDirectory } from '../../io/disk/directories.ts';
import { isSavedLine } from '../../learn/textbook/log-schemas.ts';
import type { SavedState } from '../../learn/textbook/textbook-log.ts';
import { checkVersion } from '../../validation/format-version.ts';

export class LogFile {
  /** The saves of earlier runs, in order. */
  readonly saves: readonly SavedState[];
  readonly #file: number;

  /** Opens or creates the file. Throws a `Failure` if it is damaged, or another server's. */
  constructor(directory: string, uid: Uid, uids: readonly Uid[]) {
    const path = join(directory, `${uid}.textbook.ndjson`);
    const header = JSON.stringify({ version: 1, format: 'textbook log', uid, uids });
    try {
      // A power cut may have torn the last line. No message depends on it, so it is dropped.
      const bytes = fs.existsSync(path) ? fs.readFileSync(path) : Buffer.of();
      const whole = bytes.subarray(0, bytes.lastIndexOf('\n') + 1);
      const [first = header, ...lines] = String(whole).split('\n').slice(0, -1);
      checkVersion(JSON.parse(first).version);
      if (first !== header) throw new Error(`it belongs to another server or cluster: ${first}`);
      this.saves = lines.map((line, index) => parseLine(line, index + 2, uids));

      if (whole.length < bytes.length) fs.truncateSync(path, whole.length);
      this.#file = fs.openSync(path, 'a', 0o600);
      // Sync in any case: the last run may have been killed between a write and its fsync.
      this.#append(whole.length === 0 ? `${header}\n` : '');
      const parent = openDirectory(directory, fs, process.platform);
      syncDirectory(parent, fs, process.platform);
      fs.closeSync(parent);
    } catch (cause) {
      throw new Failure(`${path} cannot be used: ${describeError(cause)}`, { cause });
    }
  }

  /** Returns once the changes would survive a power cut. An exception ends the server. */
  save({ promisedId, entries }: SavedState): void {
    this.#append(`${JSON.stringify({ promisedId, entries: Object.values(entries) })}\n`);
  }

  close(): void {
    fs.closeSync(this.#file);
  }

  #append(text: string): void {
    fs.appendFileSync(this.#file, text);
    fs.fdatasyncSync(this.#file);
  }
}

function parseLine(line: string, lineNumber: number, uids: readonly Uid[]): SavedState {
  try {
    const save: unknown = JSON.parse(line);
    if (!isSavedLine(save, uids)) throw new Error('it is not a save');
    return { ...save, entries: Object.fromEntries(save.entries.map((one) => [one.slot, one])) };
  } catch (cause) {
    const advice = 'leave this server stopped, or start all servers with a new --state-dir';
    throw new Error(`line ${lineNumber} is damaged: ${advice}`, { cause });
  }
}
