/** The terminal handling of all prompts: output above the input, Ctrl-Z, and the ways to leave. */
import { clearScreenDown, cursorTo, moveCursor } from 'node:readline';
import type { Interface } from 'node:readline/promises';
import { ReadStream } from 'node:tty';
import { columnsOf } from '../../trace/printable.ts';
import { proseColumns } from '../../trace/wrap-columns.ts';
import { createLineReader } from './line-input.ts';

const EXIT_WORDS = ['exit', 'quit'];

interface Options {
  readonly input: NodeJS.ReadableStream & { readonly isTTY?: boolean };
  readonly output: NodeJS.WritableStream & { readonly isTTY?: boolean };
  /** Longer lines are truncated: see `checkLineLength`. */
  readonly maxBytes: number;
  /** Whether the input is echoed and can be edited. Default: the output is a terminal. */
  readonly isTerminal?: boolean;
  /** Whether `exit` and `quit` end the input. Default: the input is a terminal. */
  readonly hasExitWords?: boolean;
  /** Returns the Tab completions of a line, each as a whole line. */
  readonly complete?: (line: string) => readonly string[];
}

/** Reads lines until `close`. Meanwhile, all output to the terminal must go through `write`. */
export class Prompt {
  readonly #options: Options;
  /**
   * `prevRows` counts the rows of input above the cursor. `readline` moves up that far before it
   * redraws, and has no documented way to start on a new row.
   */
  readonly #reader: Interface & { prevRows?: number };
  readonly #lines: AsyncIterator<string>;
  /** A dumb terminal has no escape sequences. */
  readonly #isDumb = process.env['TERM'] === 'dumb';
  readonly #interruption = new AbortController();
  /** Aborts on Ctrl-C. */
  readonly interrupted = this.#interruption.signal;
  #isOpen = true;
  #hasExited = false;

  constructor(options: Options) {
    const { input, output, maxBytes, complete, isTerminal = output.isTTY === true } = options;
    const completer =
      complete && ((line: string): [string[], string] => [[...complete(line)], line]);
    this.#options = options;
    output.on('resize', this.#onResize); // before the reader's listener, which redraws
    this.#reader = createLineReader(
      { input, output, completer, terminal: isTerminal, prompt: '' },
      maxBytes,
    );
    this.#lines = this.#reader[Symbol.asyncIterator]();
    this.#reader.on('line', () => this.#reader.setPrompt(''));
    this.#reader.on('SIGINT', this.interrupt);
    this.#reader.on('SIGTSTP', () => this.#suspendJob());
    this.#reader.once('close', () => {
      if (this.#isEditing) this.#moveBelowInput();
      this.#isOpen = false;
      output.off('resize', this.#onResize);
    });
  }

  /** Whether the user can still type. `readLine` returns the earlier lines even if not. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** The width at which to wrap prose for `write`. */
  get columns(): number {
    return proseColumns(this.#options.output);
  }

  /** Shows `label`, and returns the next line. Returns null after Ctrl-C, Ctrl-D, exit or quit. */
  async readLine(label: string): Promise<string | null> {
    if (this.#hasExited) return null;
    const { input, output, hasExitWords = input.isTTY === true } = this.#options;
    if (this.#isOpen && !this.#reader.terminal) output.write(label);
    this.setLabel(label);
    const { done, value } = await this.#lines.next();
    this.setLabel('');
    if (done !== true && !(hasExitWords && EXIT_WORDS.includes(value.trim()))) return value;
    if (!this.#reader.terminal && label !== '') output.write('\n');
    this.#hasExited = true;
    this.close();
    return null;
  }

  /** Writes whole lines above the input, and keeps the typed text and the cursor. */
  write(text: string, stream: NodeJS.WritableStream = this.#options.output): boolean {
    return this.#redrawAfter(() => stream.write(text));
  }

  /** Changes the text before the input in a terminal, until the user presses Enter. */
  setLabel(label: string): void {
    if (label !== this.#reader.getPrompt()) this.#redrawAfter(() => this.#reader.setPrompt(label));
  }

  /** Does what Ctrl-C does. */
  readonly interrupt = (): void => {
    this.close();
    this.#interruption.abort();
  };

  /** Stops reading, and leaves the terminal's cursor on an empty row. */
  close(): void {
    if (this.#shownText === '') this.#isOpen = false; // the row is empty already
    this.#reader.close();
  }

  get #isEditing(): boolean {
    return this.#isOpen && this.#reader.terminal;
  }

  get #shownText(): string {
    return this.#reader.getPrompt() + this.#reader.line;
  }

  #redrawAfter<T>(action: () => T): T {
    if (this.#isEditing) this.#erase();
    const result = action();
    if (this.#isEditing) this.#draw();
    return result;
  }

  #erase(): void {
    const { output } = this.#options;
    const { prevRows = 0 } = this.#reader;
    if (this.#shownText === '') return;
    if (this.#isDumb) {
      const hasWrapped = this.#reader.getCursorPos().rows > 0;
      output.write(hasWrapped ? '\n' : `\r${' '.repeat(columnsOf(this.#shownText))}\r`);
    } else {
      moveCursor(output, 0, -prevRows);
      cursorTo(output, 0);
      clearScreenDown(output);
    }
    this.#reader.prevRows = 0;
  }

  #draw(): void {
    if (this.#shownText === '') return;
    this.#reader.prompt(true);
    if (!this.#isDumb) return;
    // `readline` has written only the label.
    const { line, cursor } = this.#reader;
    this.#options.output.write(line + '\b'.repeat(columnsOf(line.slice(cursor))));
  }

  #moveBelowInput(): void {
    const { line, cursor } = this.#reader;
    this.#options.output.write(`${line.slice(cursor)}\n`);
    this.#reader.prevRows = 0;
  }

  /** Only some terminals rewrap the input. The smaller count erases no output in either kind. */
  readonly #onResize = (): void => {
    const { prevRows = 0 } = this.#reader;
    this.#reader.prevRows = Math.min(prevRows, this.#reader.getCursorPos().rows);
  };

  /**
   * Handles Ctrl-Z as a terminal does outside raw mode: suspends the whole process group.
   * `readline` would suspend only this process, and the shell would keep waiting for npm.
   */
  #suspendJob(): void {
    const { input } = this.#options;
    if (!(input instanceof ReadStream)) return;
    this.#moveBelowInput();
    input.setRawMode(false);
    process.kill(0, 'SIGTSTP'); // returns after `fg`, or at once if no shell controls the job
    // The shell's `kill` continues the job too, but in the background, where entering raw mode
    // would suspend it again. So let the event loop handle pending signals first.
    setImmediate(setImmediate, () => {
      if (this.#isOpen) this.#redrawAfter(() => input.setRawMode(true));
    });
  }
}
