/** The client's interactive prompt: sends each typed line as a value and prints the outcome. */
import type { Interface } from 'node:readline/promises';
import { MAX_VALUE_BYTES } from '../../fields.ts';
import { Failure } from '../../shell/runtime/failure.ts';
import { printable } from '../../trace/printable.ts';
import { checkLineLength, createLineReader } from '../common/line-input.ts';
import { formatUnknownOutcome } from './format.ts';
import { validateValue } from './options.ts';

const PROMPT = 'value> ';
/** Words that exit the prompt instead of being sent as a value. */
const EXIT_WORDS = /^(?:exit|quit)$/;
const HELP = [
  'Each line is a value. Ctrl-D, exit and quit wait for the answers first; Ctrl-C exits at once.',
  'To set exit, quit or help as a value, pass it as an argument: client.ts A help',
].join('\n');

/** Sets a value and returns the outcome as text. Throws a `Failure` unless it is confirmed. */
type SetValue = (value: string) => Promise<string>;

/**
 * Reads values from `input`, one per line, and prints the result of `set` below each. The arrow
 * keys recall earlier lines. Ctrl-D exits once all typed values are answered; Ctrl-C exits
 * immediately. Throws a `Failure` if a value is still unconfirmed or unsent at exit.
 */
export async function promptForValues(
  input: NodeJS.ReadableStream,
  output: NodeJS.WritableStream,
  set: SetValue,
): Promise<void> {
  const lines = createLineReader({ input, output, prompt: PROMPT }, MAX_VALUE_BYTES);
  // After Ctrl-D the terminal leaves raw mode, so Ctrl-C arrives as a signal and not as a key.
  const interrupt = () => lines.emit('SIGINT');
  process.on('SIGINT', interrupt);
  try {
    await new ValuePrompt(lines, output, set).run();
  } finally {
    process.off('SIGINT', interrupt);
    // After `exit` the input is still open, and would keep the process alive.
    input.unpipe().pause();
  }
}

class ValuePrompt {
  readonly #lines: Interface;
  readonly #output: NodeJS.WritableStream;
  readonly #setValue: SetValue;
  readonly #interruption: Promise<null>;
  #isOpen = true;
  #isInterrupted = false;
  /** A failure after the input has closed, when the user can no longer retry the value. */
  #failure: Failure | null = null;
  #unsentCount = 0;

  constructor(lines: Interface, output: NodeJS.WritableStream, set: SetValue) {
    this.#lines = lines;
    this.#output = output;
    this.#setValue = set;
    lines.once('close', () => {
      this.#isOpen = false;
      output.write('\n');
    });
    this.#interruption = new Promise((resolve) => {
      lines.on('SIGINT', () => {
        this.#isInterrupted = true;
        lines.close();
        resolve(null);
      });
    });
  }

  async run(): Promise<void> {
    this.#lines.prompt();
    for await (const value of this.#lines) {
      const word = value.trim();
      if (EXIT_WORDS.test(word)) break;
      if (word === 'help') this.#print(HELP);
      else if (word !== '') await this.#submit(value);
      if (this.#isOpen) this.#lines.prompt();
    }
    const problems = this.#failure === null ? [] : [this.#failure.message];
    if (this.#unsentCount > 0)
      problems.push(`number of typed values that were not sent: ${this.#unsentCount}`);
    if (problems.length > 0) throw new Failure(problems.join('; '));
  }

  async #submit(value: string): Promise<void> {
    if (this.#isInterrupted || this.#failure !== null) {
      this.#unsentCount += 1;
      return;
    }
    try {
      const refusal = checkLineLength(value, MAX_VALUE_BYTES) ?? validateValue(value);
      this.#print(refusal ?? (await this.#setUnlessInterrupted(value)));
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      if (this.#isOpen) this.#print(printable(error.message));
      else this.#failure = error;
    }
  }

  async #setUnlessInterrupted(value: string): Promise<string> {
    const outcome = await Promise.race([this.#setValue(value), this.#interruption]);
    if (outcome === null) throw new Failure(`stopped by Ctrl-C, so ${formatUnknownOutcome(value)}`);
    return outcome;
  }

  #print(text: string): void {
    this.#output.write(`${text}\n`);
  }
}
