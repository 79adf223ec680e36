/** The prompt of `npm run cluster`, at which several commands can be in flight. */
import { setTimeout as sleep } from 'node:timers/promises';
import { checkLineLength, MAX_COMMAND_BYTES } from '../../io/cli/line-input.ts';
import { Prompt } from '../../io/cli/prompt.ts';
import { type LineStream, LineWriter } from '../../io/host/terminal.ts';
import { whenAborted } from '../client/watch.ts';

export interface PromptOptions {
  readonly input: NodeJS.ReadableStream;
  readonly output: NodeJS.WritableStream & LineStream;
  /** Whether input and output are a terminal. Otherwise no prompt is shown. */
  readonly isTerminal: boolean;
  /** Returns the Tab completions of a line, each as a whole line. */
  readonly complete: (line: string) => readonly string[];
  /** Whether a command must finish before the next one starts, even in a terminal. */
  readonly isBlocking?: (line: string) => boolean;
}

const PROMPT = 'cluster> ';
/** How long the end of the input waits for commands in flight, which may lack a quorum. */
const EXIT_TIMEOUT_MS = 2_000;

export class ClusterPrompt {
  readonly #options: PromptOptions;
  readonly #writer: LineWriter;
  #prompt: Prompt | null = null;

  constructor(options: PromptOptions) {
    const { output } = options;
    this.#options = options;
    this.#writer = new LineWriter({
      write: (text) => (this.#prompt ?? output).write(text),
      once: (event, listener) => output.once(event, listener),
      get writableLength() {
        return output.writableLength;
      },
    });
  }

  /** Prints a line above the prompt. */
  printLine(line: string): void {
    this.#writer.write(line);
  }

  /**
   * Passes each input line to `execute`, until the input ends or `signal` aborts. In a terminal,
   * only a blocking command finishes before the next one starts. Otherwise every command does.
   */
  async run(execute: (line: string) => Promise<void>, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    const { input, isTerminal, isBlocking } = this.#options;
    const prompt = new Prompt({ ...this.#options, maxBytes: MAX_COMMAND_BYTES });
    this.#prompt = prompt;
    signal.addEventListener('abort', prompt.interrupt);
    const interruption = whenAborted(prompt.interrupted);
    let isTerminalClosed = false; // reading from a closed terminal fails, and we ignore that
    input.on('error', () => {
      isTerminalClosed = true;
    });
    let inFlight = Promise.resolve();
    try {
      for (;;) {
        const line = await prompt.readLine(isTerminal ? PROMPT : '');
        if (line === null || prompt.interrupted.aborted) break;
        const lengthError = checkLineLength(line, MAX_COMMAND_BYTES);
        if (lengthError !== null) this.printLine(`-- ${lengthError}`);
        if (lengthError !== null || line.trim() === '') continue;
        if (!isTerminal || isBlocking?.(line)) await Promise.race([execute(line), interruption]);
        else inFlight = Promise.all([inFlight, execute(line)]).then(() => {});
      }
      await Promise.race([inFlight, interruption, sleep(EXIT_TIMEOUT_MS, null, { ref: false })]);
    } catch (error) {
      if (!isTerminalClosed) throw error;
    } finally {
      prompt.close();
    }
  }
}
