/**
 * The line format of the journal, and the detection of damaged lines.
 *
 * A journal begins with a *checkpoint*: the whole state, in one or more lines. Each further line
 * holds the changes of one save. The file may end in zero bytes, which are preallocated space.
 *
 * The checksum of a line covers the line *and all lines before it*. So a reader detects a missing
 * line, and a line from another journal. A bad line is one of three kinds:
 *
 *   1. *A torn write.* The power failed, or the disk was full, while the last line was written. The
 *      server has sent nothing that depends on this line, so the line is discarded. A torn line
 *      lacks its newline or contains zero bytes, which a complete line never does.
 *   2. *A gap:* the line contains zero bytes, and more data follows. A copy of a running server's
 *      journal looks like this if the server wrote to the file while it was being copied. But a
 *      lost disk sector looks the same, so a server must not start from such a journal.
 *   3. *Corruption:* the line is complete, but its checksum is wrong. The server may have sent
 *      messages that depend on the line, so it must not start.
 *
 * A journal can be larger than the largest buffer, so it is read in chunks.
 */

import { checkVersion } from '../../wire/version.ts';

/** The changes to a record (a JSON object). A field that is not named here is unchanged. */
export interface RecordChange {
  /** Values that moved between fields: maps the new field name to the old one. */
  readonly move?: Record<string, string>;
  /** Fields with a new value. */
  readonly set?: Record<string, unknown>;
  /** Fields that were removed. */
  readonly unset?: readonly string[];
  /** Changes inside fields that are themselves records or lists. */
  readonly in?: Record<string, StateChange>;
}

/** The changes of a list. */
export interface ListChange {
  /** The ranges that were removed. */
  readonly cut?: readonly (readonly [index: number, count: number])[];
  /** The entries that were appended. */
  readonly add?: readonly unknown[];
  /**
   * Changes inside entries, by index. Only a checkpoint uses this, to spread a large entry over
   * several lines.
   */
  readonly in?: Record<string, StateChange>;
}

export type StateChange = RecordChange | ListChange;

/** A parsed line whose checksum is valid. */
export interface JournalEntry {
  /** The line number, from 1. The first line contains a state; the others contain changes. */
  readonly entry: number;
  /** The initial state. Only the first line has it. */
  readonly state?: unknown;
  /** What the line changes in the state. */
  readonly change: RecordChange;
  /** Whether the checkpoint continues in the next line. */
  readonly isPart: boolean;
  readonly checksum: number;
  /** The line as it is in the file, with its newline. */
  readonly bytes: Uint8Array;
  /** The byte offset of the next line. */
  readonly endsAt: number;
}

type ParsedLine = Omit<JournalEntry, 'bytes' | 'endsAt'>;

/**
 * A function that returns the next chunk of a file from this offset on, and an empty chunk at the
 * end of the file. It must not reuse a chunk's memory.
 */
export type ReadChunk = (offset: number) => Uint8Array;

/** A journal in memory, or in a file. */
export type JournalSource = Uint8Array | ReadChunk;

/** The error for a gap: a line that contains zero bytes and is followed by more data. */
export class JournalGapError extends Error {
  /** Counted from 1. */
  readonly lineNumber: number;

  constructor(lineNumber: number) {
    super(corruptLineMessage(lineNumber));
    this.lineNumber = lineNumber;
  }
}

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true });
/** The byte that ends a line. */
export const NEWLINE = 10;
const CHECKSUM_PREFIX = '{"checksum":"';
const CHECKSUM_DIGITS = 8;
/** Reserves the space for the checksum, which is computed once the line is encoded. */
const CHECKSUM_PLACEHOLDER = '0'.repeat(CHECKSUM_DIGITS);
/** The length of a line's prefix, which the checksum does not cover. */
const PREFIX_BYTES = `${CHECKSUM_PREFIX}${CHECKSUM_PLACEHOLDER}",`.length;
/** Matches a line that begins like `{"version":2,`, within the first `VERSION_PREFIX_BYTES`. */
const VERSION_PREFIX = /^\{"version":([0-9]+),/;
const VERSION_PREFIX_BYTES = 24;
/** The length of V8's longest string, rounded up. No server writes a longer line. */
const MAX_LINE_LENGTH = 2 ** 29;
/** A UTF-16 code unit takes up to three bytes in UTF-8. */
const MAX_LINE_BYTES = 3 * MAX_LINE_LENGTH;

/** Encodes the lines of one journal. Each checksum continues from the previous line's. */
export class JournalLineEncoder {
  /** The number of the last line. */
  lineNumber = 0;
  /** The checksum of the last line. */
  checksum = 0;
  /** The size of all lines so far. */
  bytes = 0;

  /** Resumes encoding after a line that was read from an existing journal. */
  resumeAfter({ entry, checksum, endsAt }: JournalEntry): void {
    this.lineNumber = entry;
    this.checksum = checksum;
    this.bytes = endsAt;
  }

  /** Encodes `body` as the next line, with its number, checksum and newline. */
  encode(body: object): Uint8Array {
    this.lineNumber += 1;
    const rest = JSON.stringify(body).slice(1); // drop the `{`; an empty body leaves only `}`
    const comma = rest.length > 1 ? ',' : '';
    const bytes = encoder.encode(
      `${CHECKSUM_PREFIX}${CHECKSUM_PLACEHOLDER}","entry":${this.lineNumber}${comma}${rest}\n`,
    );
    this.checksum = crc32(bytes.subarray(PREFIX_BYTES, -1), this.checksum);
    const digits = formatChecksum(this.checksum);
    for (let index = 0; index < CHECKSUM_DIGITS; index += 1) {
      bytes[CHECKSUM_PREFIX.length + index] = digits.charCodeAt(index);
    }
    this.bytes += bytes.length;
    return bytes;
  }
}

/**
 * Yields the valid lines of a journal, ignoring a torn last line. A server may append to the
 * journal meanwhile. Throws a `JournalGapError` at a gap, and an `Error` at a corrupt line.
 */
export function* readJournalEntries(source: JournalSource): Generator<JournalEntry> {
  const read =
    typeof source === 'function' ? source : (position: number) => source.subarray(position);
  const lines = readLines(read, 0);
  let lineOffset = 0;
  let checksum = 0;
  let isInCheckpoint = true;
  let lineNumber = 1;
  for (const bytes of lines) {
    if (lineNumber === 1) checkVersion(parseVersion(bytes));
    const parsed = parseTerminatedLine(bytes, lineNumber, checksum);
    if (parsed === null) {
      // The checkpoint was complete before the file was renamed into place, so it cannot be torn.
      if (isInCheckpoint) throw new Error(corruptLineMessage(lineNumber));
      if (isTorn(bytes, lines, lineNumber, checksum)) return;
      // A running server may have written the line since it was read.
      const [reread = bytes] = readLines(read, lineOffset);
      if (parseTerminatedLine(reread, lineNumber, checksum) !== null) return;
      const isGap = hasUnwrittenBytes(bytes.subarray(0, lengthWithoutPadding(bytes)));
      throw isGap ? new JournalGapError(lineNumber) : new Error(corruptLineMessage(lineNumber));
    }
    lineOffset += bytes.length;
    checksum = parsed.checksum;
    isInCheckpoint &&= parsed.isPart;
    yield { ...parsed, bytes, endsAt: lineOffset };
    lineNumber += 1;
  }
  if (isInCheckpoint && lineOffset > 0) {
    throw new Error(`line ${lineNumber} is missing: the journal ends inside its checkpoint`);
  }
}

function corruptLineMessage(lineNumber: number): string {
  return `line ${lineNumber} is corrupt`;
}

/**
 * Yields the lines from this byte offset on, each with its newline. The last line may lack one. A
 * line longer than `MAX_LINE_BYTES` is yielded in fragments.
 */
function* readLines(read: ReadChunk, offset: number): Generator<Uint8Array> {
  let parts: Uint8Array[] = [];
  let length = 0;
  let position = offset;
  for (let chunk = read(position); chunk.length > 0; chunk = read(position)) {
    position += chunk.length;
    while (chunk.length > 0) {
      const newline = chunk.indexOf(NEWLINE);
      const part = newline < 0 ? chunk : chunk.subarray(0, newline + 1);
      chunk = chunk.subarray(part.length);
      parts.push(part);
      length += part.length;
      if (newline < 0 && length <= MAX_LINE_BYTES) continue;
      yield parts.length === 1 ? part : concatBytes(parts);
      parts = [];
      length = 0;
    }
  }
  if (length > 0) yield concatBytes(parts);
}

/** Concatenates byte arrays. */
export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  const result = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let position = 0;
  for (const part of parts) {
    result.set(part, position);
    position += part.length;
  }
  return result;
}

/**
 * Returns the format version at the start of the first line; undefined for version 1, which has
 * none. Looks only at the prefix, because a newer version may change everything after it.
 */
function parseVersion(line: Uint8Array): unknown {
  const prefix = String.fromCharCode(...line.subarray(0, VERSION_PREFIX_BYTES));
  const [, version] = VERSION_PREFIX.exec(prefix) ?? [];
  return version === undefined ? undefined : Number(version);
}

/** Checks whether a bad line and the lines after it may come from a write that did not finish. */
function isTorn(
  line: Uint8Array,
  laterLines: Iterable<Uint8Array>,
  lineNumber: number,
  checksum: number,
): boolean {
  for (const bytes of laterLines) if (lengthWithoutPadding(bytes) > 0) return false;
  if (line.at(-1) === NEWLINE) return hasUnwrittenBytes(line);
  // If the line is valid except that another byte replaces its newline, it is corrupt, not torn.
  const withoutLastByte = line.subarray(0, lengthWithoutPadding(line)).subarray(0, -1);
  return parseLine(withoutLastByte, lineNumber, checksum) === null;
}

/** Returns the length without the zeros at the end, which are preallocated space. */
export function lengthWithoutPadding(bytes: Uint8Array): number {
  let length = bytes.length;
  while (length > 0 && bytes[length - 1] === 0) length -= 1;
  return length;
}

/** Parses a line with its newline. Returns null if it has none, or is damaged. */
function parseTerminatedLine(
  line: Uint8Array,
  lineNumber: number,
  previousChecksum: number,
): ParsedLine | null {
  return line.at(-1) === NEWLINE
    ? parseLine(line.subarray(0, -1), lineNumber, previousChecksum)
    : null;
}

/**
 * Detects unwritten space in a line: a leading zero byte, or two zero bytes in a row. A single zero
 * in the middle does not count, because it may be a bit flip.
 */
function hasUnwrittenBytes(line: Uint8Array): boolean {
  return line[0] === 0 || line.some((byte, index) => byte === 0 && line[index + 1] === 0);
}

/** Parses a line without its newline. Returns null if the line is damaged. */
function parseLine(
  line: Uint8Array,
  lineNumber: number,
  previousChecksum: number,
): ParsedLine | null {
  const rest = line.subarray(PREFIX_BYTES);
  const checksum = crc32(rest, previousChecksum);
  try {
    const text = decoder.decode(line);
    if (!text.startsWith(`${CHECKSUM_PREFIX}${formatChecksum(checksum)}",`)) return null;
    const { checksum: _, entry, state, isPart = false, ...change } = JSON.parse(text);
    return entry === lineNumber ? { entry: lineNumber, state, change, isPart, checksum } : null;
  } catch {
    return null; // not UTF-8, or not JSON
  }
}

// Checksums.

/** Computes CRC-32, as in zip files, continuing from `previousChecksum`. */
function crc32(bytes: Uint8Array, previousChecksum: number): number {
  let crc = ~previousChecksum;
  for (let index = 0; index < bytes.length; index += 1) {
    crc = (CRC_TABLE[(crc ^ (bytes[index] ?? 0)) & 0xff] ?? 0) ^ (crc >>> 8);
  }
  return ~crc >>> 0;
}

/** The generator polynomial of CRC-32, with its bits reversed. */
const CRC_POLYNOMIAL = 0xedb88320;
const CRC_TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit += 1)
    crc = (crc & 1) === 0 ? crc >>> 1 : (crc >>> 1) ^ CRC_POLYNOMIAL;
  return crc;
});

function formatChecksum(checksum: number): string {
  return checksum.toString(16).padStart(CHECKSUM_DIGITS, '0');
}
