/**
 * The lines of several processes, in the order of their times. Each process writes by itself, and a
 * server holds a line back until its disk is done. So a line waits here for a moment, and one that
 * was said earlier goes before it.
 */
import type { Readable } from 'node:stream';
import { stripVTControlCharacters } from 'node:util';
import { MAX_OUTPUT_BYTES, openLines } from '../common/line-input.ts';

/** A disk takes less than this for a save, unless the machine is very busy. */
const WAIT_MS = 300;
const [HOUR_MS, MINUTE_MS, SECOND_MS] = [3_600_000, 60_000, 1_000];
const TIME = /^(\d\d):(\d\d\.\d{3}) /;

interface Line {
  readonly atMs: number;
  readonly text: string;
}

export class LinesInOrder {
  readonly #write: (text: string) => void;
  #waiting: readonly Line[] = [];

  constructor(write: (text: string) => void) {
    this.#write = write;
  }

  /** Shows this text after all that was said before now. */
  say(text: string, atMs = Date.now()): void {
    this.#waiting = [...this.#waiting, { atMs, text }].sort((one, other) => one.atMs - other.atMs);
    setTimeout(() => this.#showUpTo(atMs), WAIT_MS);
  }

  /** Shows the lines of a process. One without a time belongs to the one before it. */
  async follow(stream: Readable): Promise<void> {
    let atMs = Date.now();
    for await (const text of openLines({ input: stream }, MAX_OUTPUT_BYTES)) {
      atMs = Math.max(atMs, timeIn(text, Date.now()) ?? atMs);
      this.say(text, atMs);
    }
  }

  /** Shows all that still waits. */
  end(): void {
    this.#showUpTo(Number.POSITIVE_INFINITY);
  }

  #showUpTo(atMs: number): void {
    const due = this.#waiting.filter((line) => line.atMs <= atMs);
    this.#waiting = this.#waiting.filter((line) => line.atMs > atMs);
    for (const { text } of due) this.#write(`${text}\n`);
  }
}

/** A line names the minute, and not the hour: it is the one that is nearest to now. */
function timeIn(text: string, nowMs: number): number | null {
  const [, minutes, seconds] = TIME.exec(stripVTControlCharacters(text)) ?? [];
  if (minutes === undefined) return null;
  const inHourMs = Number(minutes) * MINUTE_MS + Number(seconds) * SECOND_MS;
  const hours = Math.round((nowMs - inHourMs) / HOUR_MS);
  return hours * HOUR_MS + inHourMs;
}
