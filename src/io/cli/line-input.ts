/**
 * `readline` with a limit on the length of a line. By itself `readline` buffers a line of any
 * length, so a binary file in a pipe, or a paste by mistake, could use up all memory.
 */
import { emitKeypressEvents, type Key } from 'node:readline';
import { createInterface, type Interface, type ReadLineOptions } from 'node:readline/promises';
import { PassThrough, type Readable, Transform } from 'node:stream';
import type { ReadStream } from 'node:tty';

/**
 * The limit for a command at a prompt. It leaves room for the largest value that a server accepts,
 * even if the value has escapes.
 */
export const MAX_COMMAND_BYTES = 65_536;
/** The limit for a line that a child process prints. */
export const MAX_OUTPUT_BYTES = 8_192;

/** Replaces the part of a line that is beyond the limit. */
const TRUNCATION_MARK = '… [cut: the line is too long]';
const TEXT_OR_TAB = /^[\P{Cc}\t]+$/u;
const LINE_END = /([\r\n])/;
/**
 * In a terminal, the keys that delete text or send a signal must pass even when the line is full.
 */
// biome-ignore lint/suspicious/noControlCharactersInRegex: Ctrl-C, -D, -H, -U, -W, -Z, backspace
const LINE_END_OR_KEY = /([\r\n\x03\x04\x08\x15\x17\x1a\x7f])/;

/**
 * Creates a `readline` interface that truncates each line at `maxBytes`. Call `checkLineLength` on
 * each line before you act on it, to reject the truncated ones.
 */
export function createLineReader(options: ReadLineOptions, maxBytes: number): Interface {
  const source = options.input;
  const isTerminal = options.terminal ?? (options.output as Partial<ReadStream>)?.isTTY === true;
  const truncator = createLineTruncator(maxBytes, isTerminal ? LINE_END_OR_KEY : LINE_END);
  const input = Object.assign(isTerminal ? decodeKeys(truncator) : truncator, {
    setRawMode: (isRaw: boolean) => (source as Partial<ReadStream>).setRawMode?.(isRaw),
  });
  const lines = createInterface({ ...options, input });
  const forward = (error: Error) => input.emit('error', error);
  source.on('error', forward).pipe(truncator);
  lines.once('close', () => source.off('error', forward).unpipe(truncator).pause());
  return lines;
}

/**
 * Returns a stream of `keypress` events, in which a run of pasted text is a single key. If
 * `readline` decodes a paste itself, it loses count of the rows, and in Node 20 it appends the text
 * to the line wherever the cursor is.
 */
function decodeKeys(bytes: Readable): Readable {
  const keys = new PassThrough();
  let text = '';
  const flushText = () => {
    if (text !== '') keys.emit('keypress', text, {});
    text = '';
  };
  const press = (character: string | undefined, key: Key) => {
    flushText();
    keys.emit('keypress', character, key);
  };
  emitKeypressEvents(bytes);
  bytes.on('keypress', (character: string | undefined, key: Key) => {
    if (TEXT_OR_TAB.test(character ?? '')) text += character;
    else press(character, key);
  });
  // This runs after the keys of each chunk. Only a Tab at the end asks for completion.
  bytes.on('data', () => {
    if (!text.endsWith('\t')) return flushText();
    text = text.slice(0, -1);
    press('\t', { name: 'tab' });
  });
  bytes.on('end', () => keys.end());
  return keys.on('pause', () => bytes.pause()).on('resume', () => bytes.resume());
}

/**
 * Returns the error for a line of `createLineReader` that exceeds `maxBytes`, or null if it fits.
 */
export function checkLineLength(line: string, maxBytes: number): string | null {
  const fits = Buffer.byteLength(line) <= maxBytes && !line.includes(TRUNCATION_MARK);
  return fits ? null : `the line is longer than the limit of ${maxBytes} bytes, and is ignored`;
}

/** Passes on at most `maxBytes` between two separators. `separator` must capture its match. */
function createLineTruncator(maxBytes: number, separator: RegExp): Transform {
  // In Latin-1 a character is a byte.
  const mark = Buffer.from(TRUNCATION_MARK).toString('latin1');
  let length = 0;
  const truncate = (part: string): string => {
    const remainingBytes = maxBytes - length;
    length += part.length;
    if (remainingBytes < 0) return '';
    return part.length > remainingBytes ? part.slice(0, remainingBytes) + mark : part;
  };
  return new Transform({
    transform(chunk: Buffer, _encoding, done) {
      let output = '';
      for (const [index, part] of chunk.toString('latin1').split(separator).entries()) {
        const isSeparator = index % 2 === 1;
        if (isSeparator) length = 0;
        output += isSeparator ? part : truncate(part);
      }
      done(null, output === '' ? undefined : Buffer.from(output, 'latin1'));
    },
  });
}
