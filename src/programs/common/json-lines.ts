/**
 * Files with one JSON text in each line, as they are when their writer may have been killed at any
 * byte. A file that no longer grows and one that still does are read the same way: traces and
 * histories, by all programs.
 */
import { closeSync, fstatSync, openSync, readSync, type Stats } from 'node:fs';
import { describe, Failure } from '../../shell/failure.ts';
import { isMarked, TextDecoding } from '../../shell/text-file.ts';

const CHUNK_BYTES = 1 << 16;
/** Far more than the longest event or operation, which has a few values of 32 KiB. */
const MAX_LINE_BYTES = 1 << 20;
const [NEWLINE, RETURN] = [10, 13];
/** Every line of a trace begins so. */
const BEGINNING = '{"at":';

/** What a line says, and the number of that line, from 1 on. */
export interface JsonLine {
  readonly value: unknown;
  readonly number: number;
}

/** What such a file is called, who writes it, and what a run of the writer begins with. */
export interface Kind {
  readonly name: string;
  readonly writer: string;
  /** Null: the file is that of a single run. */
  readonly begins: ((value: unknown) => boolean) | null;
  /** What people write in such a file and does not count. */
  readonly passedOver?: RegExp;
}

/**
 * Tells whole lines from half ones. A killed writer leaves half a line at the end of its file. Its
 * next run ends that line, and may be killed before or while it writes its own first one; so there
 * may be several, but after them comes the beginning of a run. A line that is no JSON anywhere else
 * is not what a writer has written.
 */
export class JsonFile {
  readonly path: string;
  /** Sentences about half lines. */
  readonly remarks: string[] = [];
  readonly #kind: Kind;
  #file: number | null = null;
  #bytesRead = 0;
  /** Of a file that an editor saved in another encoding. */
  #decoding: TextDecoding | null = null;
  /** Its lines end with a CR alone: in JSON that is a blank like any other. */
  #isClassic = false;
  /** What has been read, and how much of it has been taken. */
  #bytes: Buffer = Buffer.alloc(0);
  #taken = 0;
  #number = 0;
  /** The numbers of lines that are no JSON, and not explained yet. */
  #unexplained: number[] = [];

  constructor(kind: Kind, path: string) {
    this.#kind = kind;
    this.path = path;
  }

  /** The next whole line; null: there is none, or not yet. Throws a `Failure`. */
  next(): JsonLine | null {
    for (;;) {
      const end = this.#bytes.indexOf(NEWLINE, this.#taken);
      if ((end < 0 ? this.#bytes.length : end) - this.#taken > MAX_LINE_BYTES) {
        const why = `is longer than the limit of ${MAX_LINE_BYTES} bytes`;
        const expected = 'expected one JSON object on each line';
        throw new Failure(`${this.path}:${this.#number + 1} ${why}: ${expected}`);
      }
      if (end < 0) {
        if (!this.#readOn()) return null;
        continue;
      }
      const text = this.#textUpTo(end);
      this.#taken = end + 1;
      const line = this.#lineOf(text);
      if (line !== null) return line;
    }
  }

  /** The file does not grow any more: what follows its last line end; null: nothing. */
  end(): JsonLine | null {
    const rest = this.#textUpTo(this.#bytes.length);
    this.#taken = this.#bytes.length;
    const line = rest === '' || parse(rest) !== undefined ? this.#lineOf(rest) : null;
    if (rest !== '' && line === null) this.#unexplained.push(this.#number + 1);
    this.#explain();
    return line;
  }

  /** All lines of a file that does not grow any more. */
  *all(): Generator<JsonLine> {
    try {
      for (let line = this.next(); line !== null; line = this.next()) yield line;
      const last = this.end();
      if (last !== null) yield last;
    } finally {
      this.close();
    }
  }

  /** What has been read so far is no longer all there. */
  isCutShort(): boolean {
    return this.#with((file) => fstatSync(file).size < this.#bytesRead);
  }

  /** Whether it is this file that is being read, and not another one of that name. */
  is({ ino, dev }: Stats): boolean {
    const own = this.#with(fstatSync);
    return own.ino === ino && own.dev === dev;
  }

  /** It can be read on later. */
  close(): void {
    if (this.#file !== null) closeSync(this.#file);
    this.#file = null;
  }

  #readOn(): boolean {
    const chunk = this.#with((file) => {
      const bytes = Buffer.allocUnsafe(CHUNK_BYTES);
      return bytes.subarray(0, readSync(file, bytes, 0, CHUNK_BYTES, this.#bytesRead));
    });
    if (chunk.length === 0) return false;
    const isFirst = this.#bytesRead === 0;
    if (isFirst && isMarked(chunk)) this.#decoding = new TextDecoding();
    this.#bytesRead += chunk.length;
    const fresh = Buffer.from(this.#with(() => this.#decoding?.decode(chunk) ?? chunk));
    if (isFirst) this.#isClassic = fresh.includes(RETURN) && !fresh.includes(NEWLINE);
    if (this.#isClassic) {
      for (const [at, byte] of fresh.entries()) if (byte === RETURN) fresh[at] = NEWLINE;
    }
    this.#bytes = Buffer.concat([this.#bytes.subarray(this.#taken), fresh]);
    this.#taken = 0;
    return true;
  }

  #with<T>(act: (file: number) => T): T {
    try {
      this.#file ??= openSync(this.path, 'r');
      return act(this.#file);
    } catch (error) {
      throw new Failure(`${this.#kind.name} ${this.path} cannot be read: ${describe(error)}`);
    }
  }

  /** What was written from what is taken up to here, and counts. */
  #textUpTo(end: number): string {
    const text = this.#bytes.toString('utf8', this.#taken, end);
    return text.replace(this.#kind.passedOver ?? '', '');
  }

  /** Null: the line says nothing. */
  #lineOf(text: string): JsonLine | null {
    this.#number += 1;
    const { begins } = this.#kind;
    if (text.trim() === '') return null;
    const value = parse(text);
    if (value === undefined) {
      if (begins === null || !isHalf(text)) throw this.#notJson(this.#number);
      this.#unexplained.push(this.#number);
      return null;
    }
    const [first] = this.#unexplained;
    if (first !== undefined && begins?.(value) !== true) throw this.#notJson(first);
    this.#explain();
    return { value, number: this.#number };
  }

  #explain(): void {
    for (const number of this.#unexplained.splice(0)) {
      const killed = `its ${this.#kind.writer} was killed while it wrote`;
      this.remarks.push(`${this.path}:${number} is not a whole line: ${killed}`);
    }
  }

  #notJson(number: number): Failure {
    return new Failure(`${this.path}:${number} is not JSON`);
  }
}

/** Whether this may be the beginning of a line as `TraceFile` writes it. */
function isHalf(text: string): boolean {
  return text.startsWith(BEGINNING) || BEGINNING.startsWith(text);
}

/** Undefined if the text is not JSON. */
function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
