/**
 * Reads text files that users write. A file is UTF-8, unless its byte order mark says UTF-16. Any
 * other encoding causes an `Error` that names the line. Lines may end with LF, CRLF or CR.
 */
import { closeSync, openSync, readSync } from 'node:fs';
import { createRequire } from 'node:module';
import { TextDecoder } from 'node:util';

const NEWLINE = 10;
/** The default limit for a line: enough for a client's largest value, even if fully escaped. */
const MAX_LINE_BYTES = 1 << 20;
/** The limit for a text that is read as a whole, such as a cluster file or a story. */
const MAX_TEXT_BYTES = 16 * 2 ** 20;
const CHUNK_BYTES = 64 * 1_024;
/** No byte order mark begins with a lower byte. */
const MIN_MARK_BYTE = 0xef;

/** Returns the encoding that a text's byte order mark names, or null if it has none. */
export function markedEncoding(bytes: Uint8Array): string | null {
  // Few files have a mark, and loading the library would slow the start of every server and client.
  if ((bytes[0] ?? 0) < MIN_MARK_BYTE) return null;
  const library: typeof import('@exodus/bytes/encoding-lite.js') = createRequire(import.meta.url)(
    '@exodus/bytes/encoding-lite.js',
  );
  return library.getBOMEncoding(bytes);
}

/**
 * Returns the decoder for a text that begins with these bytes, which must be at least two unless
 * the text is shorter. The decoder throws a `TypeError` for invalid bytes.
 */
export function decoderFor(firstBytes: Uint8Array): TextDecoder {
  return new TextDecoder(markedEncoding(firstBytes) ?? 'utf-8', { fatal: true });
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
  const decoder = decoderFor(bytes);
  let text: string;
  try {
    text = decoder.decode(bytes);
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
  let decoder: TextDecoder | undefined;
  let number = 1;
  let line = '';
  let bytes = 0;
  let endedWithCr = false; // a CR at the end of a piece may be half of a CRLF
  function* splitLines(piece: Uint8Array, isLast: boolean): Generator<string> {
    let text: string;
    try {
      text = decoder?.decode(piece, { stream: !isLast }) ?? '';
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
  for await (const chunk of withWholeMark(stream)) {
    decoder ??= decoderFor(chunk);
    for (const piece of splitAfterNewlines(chunk)) yield* splitLines(piece, /* isLast */ false);
  }
  yield* splitLines(new Uint8Array(), /* isLast */ true);
  if (line !== '') yield line;
}

/** Joins the first chunks of a stream until they have the two bytes that `decoderFor` needs. */
async function* withWholeMark(stream: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let head: Uint8Array = new Uint8Array();
  for await (const chunk of stream) {
    if (head.length >= 2) yield chunk;
    else {
      head = Buffer.concat([head, chunk]);
      if (head.length >= 2) yield head;
    }
  }
  if (head.length < 2) yield head;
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
