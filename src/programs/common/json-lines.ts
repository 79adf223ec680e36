/**
 * Reads newline-delimited JSON (traces and histories) whose writer may have been killed in the
 * middle of a line. Works for finished files and for files that are still growing.
 */
import { closeSync, fstatSync, openSync, readSync, type Stats } from 'node:fs';
import { describeError, Failure } from '../../shell/runtime/failure.ts';
import { ChunkDecoder, hasByteOrderMark } from '../../shell/runtime/text-file.ts';

const CHUNK_BYTES = 64 * 1_024;
/** The maximum line length. Even the longest valid line holds only a few values of 32 KiB each. */
const MAX_LINE_BYTES = 1_024 * 1_024;
const NEWLINE = 10;
const CARRIAGE_RETURN = 13;
/** The prefix of every line of a trace. */
const TRACE_LINE_PREFIX = '{"at":';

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
}

/**
 * A reader that tolerates torn (partly written) lines. A killed writer leaves a torn line at the
 * end of its file. After a restart the writer appends a newline, and may be killed again during its
 * first line. So several torn lines may follow each other, but the next complete line must be one
 * that the writer writes on startup. Invalid JSON anywhere else is an error.
 */
export class JsonLinesReader {
  readonly path: string;
  /** Notes about the torn lines that were skipped. */
  readonly remarks: string[] = [];
  readonly #format: JsonLinesFormat;
  #descriptor: number | null = null;
  #bytesRead = 0;
  /** The decoder for a file that starts with a byte order mark, as some editors write. */
  #decoder: ChunkDecoder | null = null;
  /** Whether lines end with a lone CR, as on classic Mac OS. Each CR is then read as LF. */
  #hasCrLineEnds = false;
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
        const expected = 'expected one JSON object on each line';
        throw new Failure(`${this.path}:${this.#lineNumber + 1} ${why}: ${expected}`);
      }
      if (end < 0) {
        if (!this.#readChunk()) return null;
        continue;
      }
      const text = this.#textUpTo(end);
      this.#consumed = end + 1;
      const line = this.#parseLine(text);
      if (line !== null) return line;
    }
  }

  /** Finishes a file that no longer grows. Returns its unterminated last line if that is valid. */
  end(): JsonLine | null {
    const rest = this.#textUpTo(this.#bytes.length);
    this.#consumed = this.#bytes.length;
    const line = tryParseJson(rest) === undefined ? null : this.#parseLine(rest);
    if (rest.trim() !== '' && line === null) this.#suspectLines.push(this.#lineNumber + 1);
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
    const isFirst = this.#bytesRead === 0;
    if (isFirst && hasByteOrderMark(chunk)) this.#decoder = new ChunkDecoder();
    this.#bytesRead += chunk.length;
    const decoded = Buffer.from(this.#withFile(() => this.#decoder?.decode(chunk) ?? chunk));
    if (isFirst)
      this.#hasCrLineEnds = decoded.includes(CARRIAGE_RETURN) && !decoded.includes(NEWLINE);
    if (this.#hasCrLineEnds) {
      for (const [at, byte] of decoded.entries())
        if (byte === CARRIAGE_RETURN) decoded[at] = NEWLINE;
    }
    this.#bytes = Buffer.concat([this.#bytes.subarray(this.#consumed), decoded]);
    this.#consumed = 0;
    return true;
  }

  #withFile<T>(action: (file: number) => T): T {
    try {
      this.#descriptor ??= openSync(this.path, 'r');
      return action(this.#descriptor);
    } catch (error) {
      throw new Failure(
        `${this.#format.name} ${this.path} cannot be read: ${describeError(error)}`,
      );
    }
  }

  /** Returns the unconsumed text before `end`, without the parts that the format ignores. */
  #textUpTo(end: number): string {
    const text = this.#bytes.toString('utf8', this.#consumed, end);
    const { passedOver = '' } = this.#format;
    return text.replace(passedOver, '');
  }

  /** Parses a line. Returns null if it is blank or may be torn. */
  #parseLine(text: string): JsonLine | null {
    this.#lineNumber += 1;
    const { begins } = this.#format;
    if (text.trim() === '') return null;
    const value = tryParseJson(text);
    if (value === undefined) {
      if (begins === null || !mayBeTorn(text)) throw this.#invalidJsonError(this.#lineNumber);
      this.#suspectLines.push(this.#lineNumber);
      return null;
    }
    const [firstSuspect] = this.#suspectLines;
    if (firstSuspect !== undefined && begins?.(value) !== true)
      throw this.#invalidJsonError(firstSuspect);
    this.#noteTornLines();
    return { value, number: this.#lineNumber };
  }

  #noteTornLines(): void {
    for (const number of this.#suspectLines.splice(0)) {
      const reason = `its ${this.#format.writer} was killed while writing it`;
      this.remarks.push(`${this.path}:${number} is not a whole line: ${reason}`);
    }
  }

  #invalidJsonError(number: number): Failure {
    return new Failure(`${this.path}:${number} is not JSON`);
  }
}

/** Whether the text could be a prefix of a line of a trace. */
function mayBeTorn(text: string): boolean {
  return text.startsWith(TRACE_LINE_PREFIX) || TRACE_LINE_PREFIX.startsWith(text);
}

/** Parses JSON. Returns undefined if the text is invalid. */
function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
