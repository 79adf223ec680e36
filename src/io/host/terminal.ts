/**
 * Writes a server's log lines to standard output without blocking, in colour on a terminal.
 *
 * A terminal may stop reading: the user presses Ctrl-S or scrolls back, or the remote shell hangs.
 * That must not stall the server, so output is buffered. When the buffer is full, lines are
 * dropped, and the server later prints how many.
 */
import { isatty } from 'node:tty';
import type { Uid } from '../../composable-paxos.ts';
import { NO_COLOURS, type TimeStyle } from '../../trace/line.ts';
import { RenewalFilter } from '../../trace/renewals.ts';
import { RetransmissionFilter } from '../../trace/retransmissions.ts';
import { createColourScheme } from '../cli/colours.ts';
import { keepLoggingAfterFailure } from '../cli/redirected.ts';
import type { Sink } from '../turns.ts';

export interface TerminalOptions {
  readonly isVerbose: boolean;
  /** False if `--no-color` was given. */
  readonly isColoured: boolean;
  readonly time: TimeStyle;
}

/** The size of the output buffer: about 800 lines. */
const MAX_BUFFERED_BYTES = 64 * 1_024;
/** How long an exiting server waits for its output to be flushed. */
const FLUSH_TIMEOUT_MS = 200;

/** The part of a writable stream that `LineWriter` uses. */
export interface LineStream {
  write(text: string, onWritten?: () => void): boolean;
  once(event: 'drain', listener: () => void): unknown;
  readonly writableLength: number;
}

/** Creates the sink that prints trace events as terminal lines. */
export function createTerminalSink(
  uids: readonly Uid[],
  options: TerminalOptions,
  lines: LineWriter,
): Sink {
  const rows: string[] = [];
  const renewals = new RenewalFilter();
  let isHidden = false;
  const filter = new RetransmissionFilter({
    uids,
    verbose: options.isVerbose,
    time: options.time,
    paint: wantsColour(options) ? createColourScheme(uids) : NO_COLOURS,
    write(row, _, parts) {
      // A row without parts continues the one above it.
      if (parts !== undefined) isHidden = !options.isVerbose && renewals.hides(parts);
      if (!isHidden) rows.push(row);
    },
  });
  // Servers may share a terminal. One write keeps the lines of others out of an event's rows.
  const flush = () => {
    if (rows.length > 0) lines.write(rows.splice(0).join('\n'));
  };
  return {
    show(event) {
      renewals.observe(event);
      filter.show(event);
      flush();
    },
    endTurn() {
      filter.endTurn();
      flush();
    },
  };
}

/** A non-blocking line writer that drops lines under backpressure. */
export class LineWriter {
  readonly #stream: LineStream;
  #dropped = 0;

  constructor(stream: LineStream) {
    this.#stream = stream;
  }

  /** Writes one or more lines at once, or drops them if the buffer is full. Never blocks. */
  write(line: string): void {
    if (this.#dropped === 0 && this.#stream.writableLength < MAX_BUFFERED_BYTES) {
      this.#stream.write(`${line}\n`);
      return;
    }
    if (this.#dropped === 0) this.#stream.once('drain', () => this.#reportDropped());
    this.#dropped += line.split('\n').length;
  }

  /** Calls `done` once the output is flushed, or after a short timeout. */
  end(done: () => void): void {
    let isDone = false;
    const end = () => {
      if (!isDone) done();
      isDone = true;
    };
    setTimeout(end, FLUSH_TIMEOUT_MS);
    this.#stream.write('', end);
  }

  #reportDropped(): void {
    const subject = this.#dropped === 1 ? '1 line was' : `${this.#dropped} lines were`;
    const notice = `-- ${subject} not shown: the output buffer was full --`;
    this.#dropped = 0;
    this.#stream.write(`${notice}\n`);
  }
}

/**
 * Makes terminal streams non-blocking, and lets no write error on the streams end the program. Node
 * deliberately blocks on terminal writes and has no public API to change that, hence `_handle`.
 */
export function makeNonBlocking(...streams: readonly NodeJS.WriteStream[]): void {
  if (streams.includes(process.stdout)) keepLoggingAfterFailure();
  for (const stream of streams) {
    stream.on('error', () => {}); // the reader is gone, so there is nowhere to report it
    const { _handle } = stream as { _handle?: { setBlocking?(isBlocking: boolean): unknown } };
    if (stream.isTTY) _handle?.setBlocking?.(false);
  }
}

/**
 * Exits the process. `terminals` are the file descriptors that were terminals at startup. On a
 * normal exit, Node restores their settings, and aborts if one of them has been closed. In that
 * case, the process ends by SIGHUP instead.
 */
export function exitCleanly(terminals: readonly number[]): void {
  if (terminals.every(isatty)) process.exit(0);
  process.removeAllListeners('SIGHUP');
  process.kill(process.pid, 'SIGHUP');
}

/**
 * Returns whether to use colour: by default on a terminal, unless NO_COLOR is set. FORCE_COLOR
 * overrides both, as in Node itself (0 or false turns colour off). `--no-color` overrides
 * everything.
 */
export function wantsColour(
  { isColoured }: Pick<TerminalOptions, 'isColoured'>,
  isTerminal = process.stdout.isTTY,
  env: Readonly<Record<string, string | undefined>> = process.env,
): boolean {
  const { NO_COLOR = '', FORCE_COLOR } = env;
  if (!isColoured) return false;
  if (FORCE_COLOR !== undefined) return !['0', 'false'].includes(FORCE_COLOR);
  return isTerminal && NO_COLOR === '';
}
