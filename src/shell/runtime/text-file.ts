/**
 * Tolerant reading of text and JSON files that users write. It accepts byte order marks, UTF-16,
 * and LF, CRLF or CR line endings. Invalid input causes an `Error` that names the line.
 */
import { readFileSync } from 'node:fs';
import { TextDecoder } from 'node:util';
import { describeError } from './failure.ts';

const NEWLINE = 10;
/** The default limit for a line: enough for a client's largest value, even if fully escaped. */
const MAX_LINE_BYTES = 1 << 20;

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
  return decodeTextFile(readFileSync(path));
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
      if (bytes <= maxBytes) continue;
      const why = `line ${number} is longer than the limit of ${maxBytes} bytes`;
      throw new Error(`${why}; it and the lines after it were not used`);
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
  const [before = ''] = new TextDecoder().decode(bytes).split(token);
  return `line ${before.split(/\r\n?|\n/).length}`;
}

/** A JSON string, including its escapes. */
const STRING = /"(?:[^"\\\n]|\\.)*"/;
/** A line comment or a block comment, as in JavaScript. */
const COMMENT = /\/\/.*|\/\*[\s\S]*?\*\//;
/** Unicode spaces, which often come with text that was copied from a web page. */
const UNICODE_SPACE = /[\u00a0\u2000-\u200b\u202f\u3000\ufeff]/;
/** A comma directly before a closing brace or bracket. */
const TRAILING_COMMA = /,(?=\s*[}\]])/;
const anyOf = (...parts: readonly RegExp[]) =>
  new RegExp(parts.map(({ source }) => source).join('|'), 'g');

/**
 * Parses JSON that may contain comments and trailing commas. Throws an `Error` that names the line
 * of the first mistake.
 */
export function parseJson(text: string): unknown {
  if (text.trim() === '') throw new Error('it is empty');
  const strict = toStrictJson(text);
  const why = jsonError(strict);
  if (why === null) {
    checkDuplicateKeys(strict);
    return JSON.parse(strict);
  }
  const errorAt = errorOffset(strict);
  const before = strict.slice(0, errorAt).trimEnd();
  const syntaxError = (offset: number, problem: string) =>
    new Error(`line ${lineAt(strict, offset)} is not JSON: ${problem}`);
  // The parser notices some mistakes only at the next token, which may be lines later.
  if (strict.slice(errorAt).trim() === '') {
    throw syntaxError(before.length, 'the text ends too early: a closing ", } or ] is missing');
  }
  if (strict[errorAt] === '\n') throw syntaxError(errorAt, 'a string has no closing "');
  if (before.endsWith(':') && /[,}]/.test(strict[errorAt] ?? '')) {
    throw syntaxError(before.length, 'a value is missing after the colon');
  }
  if (strict.startsWith('```', errorAt))
    throw syntaxError(errorAt, 'remove the ``` lines of Markdown');
  const isCommaMissing = jsonPrefixError(`${before},${strict[errorAt]}`) === null;
  if (isCommaMissing && /^\s/.test(strict.slice(before.length))) {
    throw syntaxError(before.length, 'a comma is missing after an entry');
  }
  // The error is at a single or typographic quote, or at an unquoted word.
  if (/^['“”„‘’a-z]/i.test(strict.slice(errorAt))) {
    throw syntaxError(
      errorAt,
      'names and strings need straight double quotes, as in {"A": "text"}',
    );
  }
  throw syntaxError(errorAt, why.replace(ERROR_LOCATION_SUFFIX, ''));
}

/** Blanks out comments, trailing commas and non-breaking spaces. Offsets stay the same. */
function toStrictJson(text: string): string {
  const blankUnlessString = (part: string) =>
    part.startsWith('"') ? part : part.replaceAll(/[^\n]/g, ' ');
  return text
    .replace(anyOf(STRING, COMMENT, UNICODE_SPACE), blankUnlessString)
    .replace(anyOf(STRING, TRAILING_COMMA), blankUnlessString);
}

/** Returns the length of the longest prefix that could begin valid JSON, by binary search. */
function errorOffset(text: string): number {
  let valid = 0;
  let invalid = text.length + 1;
  while (invalid - valid > 1) {
    const length = Math.floor((valid + invalid) / 2);
    if (jsonPrefixError(text.slice(0, length)) === null) valid = length;
    else invalid = length;
  }
  return valid;
}

function lineAt(text: string, offset: number): number {
  return text.slice(0, offset).split('\n').length;
}

/** Returns the line of a top-level key, in a text that `parseJson` accepts. */
export function lineOfKey(text: string, key: string): number {
  let depth = 0;
  for (const { 0: token, 1: name, index } of toStrictJson(text).matchAll(KEYS_AND_BRACES)) {
    if (token === '{') depth += 1;
    if (token === '}') depth -= 1;
    if (depth === 1 && name !== undefined && JSON.parse(name) === key) return lineAt(text, index);
  }
  return 1;
}

/** How `JSON.parse` describes the place of an error, which may span lines. */
const ERROR_LOCATION_SUFFIX =
  /(?: in JSON)? at position.*|, (?:\.\.\.)?".*"(?:\.\.\.)? is not valid JSON$/s;
/** Matches an object key (captured), any other string (so that it is skipped), or a brace. */
const KEYS_AND_BRACES = /("(?:[^"\\]|\\.)*")\s*:|"(?:[^"\\]|\\.)*"|[{}]/g;

/** Throws if an object has a duplicate key. `JSON.parse` would silently keep the last value. */
function checkDuplicateKeys(text: string): void {
  const openObjects: Set<string>[] = [];
  for (const { 0: token, 1: name, index } of text.matchAll(KEYS_AND_BRACES)) {
    if (token === '{') openObjects.push(new Set());
    if (token === '}') openObjects.pop();
    if (name === undefined) continue;
    if (openObjects.at(-1)?.has(name)) {
      throw new Error(`line ${lineAt(text, index)} has the duplicate key ${name}`);
    }
    openObjects.at(-1)?.add(name);
  }
}

function jsonError(text: string): string | null {
  try {
    JSON.parse(text);
    return null;
  } catch (error) {
    return describeError(error);
  }
}

/** Like `jsonError`, but also accepts a prefix of valid JSON. */
function jsonPrefixError(text: string): string | null {
  const why = jsonError(text);
  const [, position] = /at position (\d+)/.exec(why ?? '') ?? [];
  return /end of JSON input/.test(why ?? '') || Number(position) >= text.length ? null : why;
}
