/**
 * Merges the output of several processes in timestamp order. A server holds its lines back until
 * its write to disk is complete, so the lines of different servers can arrive out of order. Each
 * line is therefore buffered briefly, and lines with earlier timestamps overtake it.
 */
import type { Readable } from 'node:stream';
import { stripVTControlCharacters } from 'node:util';
import { createLineReader, MAX_OUTPUT_BYTES } from '../../io/cli/line-input.ts';
import { wrapChildOutput } from '../../io/cli/print-prose.ts';

/** How long a line is buffered. A write to disk takes less, unless the machine is very busy. */
const BUFFER_MS = 300;
const HOUR_MS = 3_600_000;
const MINUTE_MS = 60_000;
const SECOND_MS = 1_000;
/** Matches the `MM:SS.mmm` at the start of a server's line. */
const TIMESTAMP = /^(\d\d):(\d\d\.\d{3}) /;

interface Line {
  readonly atMs: number;
  readonly text: string;
}

export class TimestampOrderedWriter {
  readonly #write: (text: string) => void;
  #buffered: readonly Line[] = [];

  constructor(write: (text: string) => void) {
    this.#write = write;
  }

  /** Prints the text after a short delay, behind all lines with earlier timestamps. */
  print(text: string, atMs = Date.now()): void {
    this.#buffered = [...this.#buffered, { atMs, text }].sort((a, b) => a.atMs - b.atMs);
    setTimeout(() => this.#flushUpTo(atMs), BUFFER_MS);
  }

  /** Prints a process's output. A line without a timestamp inherits that of the previous line. */
  async pipeFrom(stream: Readable): Promise<void> {
    let atMs = Date.now();
    for await (const text of createLineReader({ input: stream }, MAX_OUTPUT_BYTES)) {
      atMs = Math.max(atMs, parseTimestamp(text, Date.now()) ?? atMs);
      this.print(wrapChildOutput(text).join('\n'), atMs);
    }
  }

  /** Prints all buffered lines now. */
  flush(): void {
    this.#flushUpTo(Number.POSITIVE_INFINITY);
  }

  #flushUpTo(atMs: number): void {
    const due = this.#buffered.filter((line) => line.atMs <= atMs);
    this.#buffered = this.#buffered.filter((line) => line.atMs > atMs);
    for (const { text } of due) this.#write(`${text}\n`);
  }
}

/**
 * Parses a line's timestamp, or returns null. A timestamp has no hour, so the time nearest to
 * `nowMs` is assumed.
 */
function parseTimestamp(text: string, nowMs: number): number | null {
  const [, minutes, seconds] = TIMESTAMP.exec(stripVTControlCharacters(text)) ?? [];
  if (minutes === undefined) return null;
  const inHourMs = Number(minutes) * MINUTE_MS + Number(seconds) * SECOND_MS;
  const hours = Math.round((nowMs - inHourMs) / HOUR_MS);
  return hours * HOUR_MS + inHourMs;
}
