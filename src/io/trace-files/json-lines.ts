/**
 * Reads newline-delimited JSON (traces and histories) whose writer may have been killed in the
 * middle of a line. Works for finished files and for files that are still growing.
 */

import { isUtf8 } from 'node:buffer';
import { closeSync, fstatSync, openSync, readSync, type Stats } from 'node:fs';
import type { TextDecoder } from 'node:util';
import { isNestedTooDeeply, TOO_DEEP } from '../../validation/json-data.ts';
import { describeError, errorCodeOf, Failure } from '../cli/failure.ts';
import { decoderFor } from '../cli/text-file.ts';

const CHUNK_BYTES = 64 * 1_024;
/** The maximum line length. Even the longest valid line holds only a few values of 32 KiB each. */
const MAX_LINE_BYTES = 1_024 * 1_024;
const NEWLINE = 10;
const ONE_OBJECT_PER_LINE = 'expected one whole object on each line';
const NOT_UTF8 = 'is not UTF-8: save the file as UTF-8';
/** The codes with which a read at an offset fails in a pipe, and an `open` fails for a socket. */
const PIPE_ERRORS: readonly unknown[] = ['ESPIPE', 'ENXIO'];

/** A parsed line and its line number, counted from 1. */
export interface JsonLine {
  readonly value: unknown;
  readonly number: number;
}

/** A kind of JSON Lines file, such as a trace or a history. */
export interface JsonLinesFormat {
  /** The name for such a file in error messages, such as "the trace". */
  readonly name: string;
  /** The name in messages for the program that writes the file, such as "server". */
  readonly writer: string;
  /**
   * Tests whether a parsed line can be the first that the writer writes after it starts or
   * restarts. Null if the writer never restarts.
   */
  readonly begins: ((value: unknown) => boolean) | null;
  /** Matches text to ignore in each line, such as comments in a hand-written file. */
  readonly passedOver?: RegExp;
  /** Tests whether an unfinished line has so much that it is a typo, and must not be skipped. */
  readonly isTypo?: (text: string) => boolean;
}

/**
 * A reader that tolerates torn (partly written) lines. A killed writer leaves a torn line at the
 * end of its file. After a restart the writer appends a newline, and may be killed again during its
 * first line. So several torn lines may follow each other, but the next complete line must be one
 * that the writer writes on startup. Any other line that is not a JSON value is an error.
 */
export class JsonLinesReader {
  readonly path: string;
  /** Notes about the torn lines that were skipped. */
  readonly remarks: string[] = [];
  readonly #format: JsonLinesFormat;
  #descriptor: number | null = null;
  #bytesRead = 0;
  /** Chosen by the first bytes of the file. */
  #decoder: TextDecoder | null = null;
  /** The read buffer. Its first `#consumed` bytes have been consumed. */
  #bytes: Buffer = Buffer.alloc(0);
  #consumed = 0;
  #lineNumber = 0;
  /** The numbers of invalid lines that are not yet known to be torn writes. */
  #suspectLines: number[] = [];

  constructor(format: JsonLinesFormat, path: string) {
    this.#format = format;
    this.path = path;
  }

  /**
   * Returns the next complete line, or null if there is none yet. Throws a `Failure` if the file is
   * unreadable, or a line is invalid or too long.
   */
  next(): JsonLine | null {
    for (;;) {
      const end = this.#bytes.indexOf(NEWLINE, this.#consumed);
      if ((end < 0 ? this.#bytes.length : end) - this.#consumed > MAX_LINE_BYTES) {
        const why = `is longer than the limit of ${MAX_LINE_BYTES} bytes`;
        throw this.#lineError(this.#lineNumber + 1, `${why}: ${ONE_OBJECT_PER_LINE}`);
      }
      if (end < 0) {
        if (!this.#readChunk()) return null;
        continue;
      }
      const bytes = this.#bytes.subarray(this.#consumed, end);
      this.#consumed = end + 1;
      const line = this.#parseLine(bytes, /* mayBeTorn */ this.#format.begins !== null);
      if (line !== null) return line;
    }
  }

  /**
   * Finishes a file that no longer grows. Returns its unterminated last line, unless that is torn.
   * Throws a `Failure` if it is invalid.
   */
  end(): JsonLine | null {
    const rest = this.#bytes.subarray(this.#consumed);
    this.#consumed = this.#bytes.length;
    const line = this.#parseLine(rest, /* mayBeTorn */ true);
    this.#noteTornLines();
    return line;
  }

  /** Yields all lines of a file that no longer grows, then closes it. */
  *all(): Generator<JsonLine> {
    try {
      for (let line = this.next(); line !== null; line = this.next()) yield line;
      const last = this.end();
      if (last !== null) yield last;
    } finally {
      this.close();
    }
  }

  /** Whether the file has been truncated to less than was already read. */
  isTruncated(): boolean {
    return this.#withFile((file) => fstatSync(file).size < this.#bytesRead);
  }

  /** Whether these stats belong to the open file, and not to a replacement with the same name. */
  isSameFile({ ino, dev }: Stats): boolean {
    const openStats = this.#withFile(fstatSync);
    return openStats.ino === ino && openStats.dev === dev;
  }

  /** Closes the descriptor. A later read reopens the file and continues at the same offset. */
  close(): void {
    if (this.#descriptor !== null) closeSync(this.#descriptor);
    this.#descriptor = null;
  }

  #readChunk(): boolean {
    const chunk = this.#withFile((file) => {
      const bytes = Buffer.allocUnsafe(CHUNK_BYTES);
      return bytes.subarray(0, readSync(file, bytes, 0, CHUNK_BYTES, this.#bytesRead));
    });
    if (chunk.length === 0) return false;
    this.#bytesRead += chunk.length;
    this.#decoder ??= decoderFor(chunk);
    const decoder = this.#decoder;
    // UTF-8 is decoded line by line, because a torn line may end within a character.
    const utf8 =
      decoder.encoding === 'utf-8'
        ? chunk
        : Buffer.from(this.#withFile(() => decoder.decode(chunk, { stream: true })));
    this.#bytes = Buffer.concat([this.#bytes.subarray(this.#consumed), utf8]);
    this.#consumed = 0;
    return true;
  }

  #withFile<T>(action: (file: number) => T): T {
    try {
      this.#descriptor ??= openSync(this.path, 'r');
      return action(this.#descriptor);
    } catch (error) {
      const why = PIPE_ERRORS.includes(errorCodeOf(error))
        ? 'it is a pipe or a terminal, not a regular file: save its text to a file first'
        : describeError(error);
      throw new Failure(`${this.#format.name} ${this.path} cannot be read: ${why}`);
    }
  }

  /** Parses a line. Returns null if it is blank, or if it `mayBeTorn` and looks so. */
  #parseLine(bytes: Buffer, mayBeTorn: boolean): JsonLine | null {
    this.#lineNumber += 1;
    const number = this.#lineNumber;
    const { begins, passedOver = '', isTypo } = this.#format;
    // `trimStart` removes a byte order mark too.
    const text = bytes.toString().trimStart().replace(passedOver, '');
    if (text === '') return null;
    if (isNestedTooDeeply(text)) throw this.#lineError(number, TOO_DEEP);
    const value = tryParseJson(text);
    if (value === undefined && mayBeTorn && looksTorn(text) && !isTypo?.(text)) {
      this.#suspectLines.push(number);
      return null;
    }
    // Each invalid byte has become U+FFFD, which would make different values equal. Zero bytes are
    // a sign of UTF-16 without a byte order mark.
    const isMisread = (text.includes('\ufffd') && !isUtf8(bytes)) || /\0[^\0]/.test(text);
    if (isMisread) throw this.#lineError(number, NOT_UTF8);
    if (value === undefined) throw this.#invalidJsonError(this.#suspectLines[0] ?? number);
    if (Array.isArray(value)) throw this.#lineError(number, `is a list: ${ONE_OBJECT_PER_LINE}`);
    const [firstSuspect] = this.#suspectLines;
    if (firstSuspect !== undefined && begins?.(value) !== true)
      throw this.#invalidJsonError(firstSuspect);
    this.#noteTornLines();
    return { value, number };
  }

  #noteTornLines(): void {
    for (const number of this.#suspectLines.splice(0)) {
      const reason = `its ${this.#format.writer} may have been killed while writing it`;
      this.remarks.push(`${this.path}:${number} is not a whole line, and is skipped: ${reason}`);
    }
  }

  #invalidJsonError(number: number): Failure {
    return this.#lineError(number, `is not JSON: ${ONE_OBJECT_PER_LINE}`);
  }

  #lineError(number: number, problem: string): Failure {
    return new Failure(`${this.path}:${number} ${problem}`);
  }
}

/** Whether a JSON object may begin with this text. After a power cut, zero bytes may follow. */
function looksTorn(text: string): boolean {
  const written = text.replace(/(?<!\0)\0+$/, '');
  return written === '' || (written.startsWith('{') && isJsonPrefix(written));
}

/** Whether `JSON.parse` finds nothing wrong before the end of the text. */
function isJsonPrefix(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch (error) {
    const why = describeError(error);
    const [, position] = /at position (\d+)/.exec(why) ?? [];
    return why.includes('end of JSON input') || Number(position) >= text.length;
  }
}

/** Parses JSON. Returns undefined if the text is invalid. */
function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
