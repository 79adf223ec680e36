/**
 * The disk of the log server: a file of JSON lines. The first line says whose file it is. Each save
 * appends one line with what has changed, so its cost does not grow with the log.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import type { Uid } from '../../composable-paxos.ts';
import { describeError, Failure } from '../../io/cli/failure.ts';
import { createUnlessLost } from '../../io/disk/used-files.ts';
import { isSavedLine } from '../../learn/textbook/log-schemas.ts';
import type { SavedState } from '../../learn/textbook/textbook-log.ts';
import { checkVersion } from '../../validation/format-version.ts';

export class LogFile {
  /** The saves of earlier runs, in order. */
  readonly saves: readonly SavedState[];
  /** What was dropped from the end of the file; empty if nothing was. */
  readonly tornText: string;
  readonly #file: number;

  /** Opens or creates the file. Throws a `Failure` if it is lost, damaged or another's. */
  constructor(directory: string, uid: Uid, uids: readonly Uid[]) {
    const path = join(directory, `${uid}.textbook.ndjson`);
    const header = JSON.stringify({ version: 1, format: 'textbook log', uid, uids });
    try {
      createUnlessLost(path, '');
      const text = fs.readFileSync(path, 'utf8');
      const isNew = header.startsWith(text); // a crash may have left a part of the first line
      const [first = '', ...lines] = (isNew ? header : text).split(/\r?\n/);
      checkVersion(parseJson(first)?.version);
      if (first !== header) throw new Error(`it is not the log of ${uid} in this cluster`);
      // A power cut may have torn the last line. No message depends on it, so it is dropped.
      this.tornText = parseJson(lines.at(-1)) === undefined ? (lines.pop() ?? '') : '';
      this.saves = lines.map((line, index) => parseLine(line, index + 2, uids));

      const kept = isNew ? '' : text.slice(0, text.length - this.tornText.length);
      if (kept !== text) fs.truncateSync(path, Buffer.byteLength(kept));
      this.#file = fs.openSync(path, 'a', 0o600);
      // Sync in any case: the last run may have been killed between a write and its fsync.
      this.#append((isNew ? header : '') + (kept.endsWith('\n') ? '' : '\n'));
    } catch (cause) {
      if (cause instanceof Failure) throw cause;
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
  const save: unknown = parseJson(line);
  if (!isSavedLine(save, uids)) {
    const advice = 'leave this server stopped, or start all servers with a new --state-dir';
    throw new Error(`line ${lineNumber} is damaged: ${advice}`);
  }
  return { ...save, entries: Object.fromEntries(save.entries.map((one) => [one.slot, one])) };
}

/** Returns undefined if the line is not JSON. */
function parseJson(line = ''): { readonly version?: unknown } | null | undefined {
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}
