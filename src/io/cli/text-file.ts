/**
 * Tolerant reading of text files that users write. It accepts byte order marks, UTF-16,
 * and LF, CRLF or CR line endings. Invalid input causes an `Error` that names the line.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { TextDecoder } from 'node:util';

const NEWLINE = 10;
/** The default limit for a line: enough for a client's largest value, even if fully escaped. */
const MAX_LINE_BYTES = 1 << 20;
/** The limit for a text that is read as a whole, such as a cluster file or a story. */
const MAX_TEXT_BYTES = 16 * 2 ** 20;
const CHUNK_BYTES = 64 * 1_024;

/** Decodes a text that arrives in pieces, according to its byte order mark, or as UTF-8. */
export class ChunkDecoder {
  #decoder: TextDecoder | null = null;
  #firstBytes: Uint8Array = new Uint8Array();

  /** Decodes the next chunk. Throws a `TypeError` if the bytes are invalid in the encoding. */
  decode(bytes: Uint8Array): string {
    if (this.#decoder !== null) return this.#decoder.decode(bytes, { stream: true });
    this.#firstBytes = Buffer.concat([this.#firstBytes, bytes]);
    return this.#firstBytes.length < 2
      ? ''
      : this.#createDecoder().decode(this.#firstBytes, { stream: true });
  }

  /** Returns the remaining text. Call it after the last chunk. */
  end(): string {
    return this.#decoder === null
      ? this.#createDecoder().decode(this.#firstBytes)
      : this.#decoder.decode();
  }

  #createDecoder(): TextDecoder {
    const [first, second] = this.#firstBytes;
    let encoding = 'utf-8';
    if (first === 0xff && second === 0xfe) encoding = 'utf-16le';
    if (first === 0xfe && second === 0xff) encoding = 'utf-16be';
    this.#decoder = new TextDecoder(encoding, { fatal: true });
    return this.#decoder;
  }
}

/** Whether the first byte is that of a byte order mark. */
export function hasByteOrderMark([first]: Uint8Array): boolean {
  return first === 0xef || first === 0xfe || first === 0xff;
}

/** Reads a text file, and converts its line endings to `\n`. */
export function readText(path: string): string {
  return decodeTextFile(readTextBytes(path));
}

/** Reads a file, pipe or device without decoding it. Throws an `Error` above `MAX_TEXT_BYTES`. */
export function readTextBytes(path: string): Buffer {
  const file = openSync(path, 'r');
  try {
    return Buffer.concat([...readChunks(file, MAX_TEXT_BYTES)]);
  } finally {
    closeSync(file);
  }
}

/** Yields the rest of an open file, which may never end. Throws an `Error` above `maxBytes`. */
export function* readChunks(file: number, maxBytes: number): Generator<Buffer> {
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  let bytes = 0;
  for (let count = readSync(file, buffer); count > 0; count = readSync(file, buffer)) {
    bytes += count;
    checkSize(bytes, maxBytes);
    yield Buffer.from(buffer.subarray(0, count));
  }
}

/**
 * Reads a stream as `readText` reads a file. Throws an `Error` above `MAX_TEXT_BYTES`, or if a line
 * exceeds `MAX_LINE_BYTES`.
 */
export async function readStreamText(stream: AsyncIterable<Uint8Array>): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of stream) {
    bytes += chunk.length;
    checkSize(bytes, MAX_TEXT_BYTES);
    chunks.push(chunk);
  }
  const text = decodeTextFile(Buffer.concat(chunks));
  for (let start = 0, number = 1; start < text.length; number += 1) {
    const end = text.indexOf('\n', start) + 1 || text.length + 1;
    if (end - 1 - start > MAX_LINE_BYTES) throw longLineError(number, MAX_LINE_BYTES);
    start = end;
  }
  return text;
}

function longLineError(number: number, maxBytes: number): Error {
  const why = `line ${number} is longer than the limit of ${maxBytes} bytes`;
  return new Error(`${why}; it and the lines after it were not used`);
}

function checkSize(bytes: number, maxBytes: number): void {
  if (bytes > maxBytes) throw new Error(`it is longer than the limit of ${maxBytes} bytes`);
}

/** Decodes the bytes of a text file, as `readText` does. Throws an `Error` if they are not text. */
export function decodeTextFile(bytes: Uint8Array): string {
  let text: string;
  try {
    const decoder = new ChunkDecoder();
    text = decoder.decode(bytes) + decoder.end();
  } catch {
    throw new Error(`${lineOfFirst('\ufffd', bytes)} is not UTF-8: save the file as UTF-8`);
  }
  if (text.includes('\0')) {
    throw new Error(`${lineOfFirst('\0', bytes)} has a zero byte: save it as UTF-8`);
  }
  return text.replaceAll(/\r\n?/g, '\n');
}

/**
 * Yields the lines of a stream as they arrive. If a line is not text, or exceeds `maxBytes` in
 * UTF-8, stops reading at once and throws an `Error` that names the line.
 */
export async function* readStreamLines(
  stream: AsyncIterable<Uint8Array>,
  maxBytes = MAX_LINE_BYTES,
): AsyncGenerator<string> {
  const decoder = new ChunkDecoder();
  let number = 1;
  let line = '';
  let bytes = 0;
  let endedWithCr = false; // a CR at the end of a piece may be half of a CRLF
  function* splitLines(decode: () => string): Generator<string> {
    let text: string;
    try {
      text = decode();
    } catch {
      throw new Error(`line ${number} is not UTF-8: save the file as UTF-8`);
    }
    const parts = (endedWithCr ? text.replace(/^\n/, '') : text).split(/\r\n?|\n/);
    if (text !== '') endedWithCr = text.endsWith('\r');
    for (const [index, part] of parts.entries()) {
      if (index > 0) {
        yield line;
        number += 1;
        line = '';
        bytes = 0;
      }
      line += part;
      bytes += Buffer.byteLength(part);
      if (bytes > maxBytes) throw longLineError(number, maxBytes);
    }
  }
  for await (const chunk of stream) {
    for (const piece of splitAfterNewlines(chunk)) yield* splitLines(() => decoder.decode(piece));
  }
  yield* splitLines(() => decoder.end());
  if (line !== '') yield line;
}

/** Splits a chunk after each newline, so that the lines before an invalid one are still decoded. */
function* splitAfterNewlines(bytes: Uint8Array): Generator<Uint8Array> {
  for (let from = 0; from < bytes.length; ) {
    const newlineAt = bytes.indexOf(NEWLINE, from);
    const end = newlineAt < 0 ? bytes.length : newlineAt + 1;
    yield bytes.subarray(from, end);
    from = end;
  }
}

/** Returns "line N" for the line in which `token` first occurs. */
function lineOfFirst(token: string, bytes: Uint8Array): string {
  const [before = ''] = new TextDecoder().decode(bytes).split(token, 1);
  return `line ${before.split(/\r\n?|\n/).length}`;
}
