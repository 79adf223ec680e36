/** An interactive prompt that prints asynchronous output above the line being typed. */
import { clearScreenDown, cursorTo, moveCursor } from 'node:readline';
import type { Interface } from 'node:readline/promises';
import { type LineStream, LineWriter } from '../../shell/output/terminal.ts';
import { checkLineLength, createLineReader, MAX_COMMAND_BYTES } from '../common/line-input.ts';

export interface PromptOptions {
  readonly input: NodeJS.ReadableStream;
  readonly output: NodeJS.WritableStream & LineStream;
  /** Whether input and output are a terminal. Otherwise no prompt is shown. */
  readonly isTerminal: boolean;
  /** Returns the Tab completions of a line, each as a whole line. */
  readonly complete: (line: string) => readonly string[];
}

const PROMPT = 'cluster> ';

export class ClusterPrompt {
  readonly #options: PromptOptions;
  readonly #writer: LineWriter;
  #reader: Interface | null = null;

  constructor(options: PromptOptions) {
    this.#options = options;
    this.#writer = new LineWriter(options.output);
  }

  /** Prints a line above the prompt. */
  printLine(line: string): void {
    const { output, isTerminal } = this.#options;
    const prompt = isTerminal ? this.#reader : null;
    if (prompt !== null) {
      moveCursor(output, 0, -prompt.getCursorPos().rows);
      cursorTo(output, 0);
      clearScreenDown(output);
    }
    this.#writer.write(line);
    prompt?.prompt(true);
  }

  /**
   * Passes each input line to `execute`, until the input ends or `signal` aborts. In a terminal,
   * the next prompt appears without waiting for the command. Otherwise each command finishes
   * before the next one starts.
   */
  async run(execute: (line: string) => Promise<void>, signal: AbortSignal): Promise<void> {
    const { input, output, isTerminal, complete } = this.#options;
    const completer = (line: string): [string[], string] => [[...complete(line)], line];
    const options = isTerminal
      ? { input, output, completer, terminal: true, prompt: PROMPT, signal }
      : { input, prompt: '', signal };
    const reader = createLineReader(options, MAX_COMMAND_BYTES);
    this.#reader = reader;
    const aborted = new Promise<void>((resolve) => {
      signal.addEventListener('abort', () => resolve(), { once: true });
    });
    reader.on('SIGINT', () => reader.close());
    let isTerminalClosed = false; // reading from a closed terminal fails, and we ignore that
    input.on('error', () => {
      isTerminalClosed = true;
    });
    reader.once('close', () => {
      this.#reader = null;
    });
    try {
      if (isTerminal) reader.prompt();
      for await (const line of reader) {
        if (signal.aborted) break;
        const lengthError = checkLineLength(line, MAX_COMMAND_BYTES);
        if (lengthError !== null) this.printLine(`-- ${lengthError}`);
        const execution = lengthError !== null || line.trim() === '' ? null : execute(line);
        if (!isTerminal) await Promise.race([execution, aborted]);
        else if (this.#reader !== null) reader.prompt();
      }
    } catch (error) {
      if (!isTerminalClosed) throw error;
    } finally {
      reader.close();
    }
  }
}
