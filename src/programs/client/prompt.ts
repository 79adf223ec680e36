/** The client's interactive prompt: sends each typed line as a value and prints the outcome. */
import { MAX_VALUE_BYTES } from '../../fields.ts';
import { wrapAdvice } from '../../io/cli/advice.ts';
import { Failure } from '../../io/cli/failure.ts';
import { checkLineLength } from '../../io/cli/line-input.ts';
import { Prompt } from '../../io/cli/prompt.ts';
import { printable } from '../../trace/printable.ts';
import { formatUnknownOutcome } from './format.ts';
import { isClientFlag, validateValue } from './options.ts';
import type { WaitIndicator } from './wait-indicator.ts';
import { whenAborted } from './watch.ts';

const PROMPT = 'value> ';
const HELP = [
  'Each line is a value. Ctrl-D, exit and quit wait for the answers first; Ctrl-C exits at once.',
  'To set exit, quit or help as a value, pass it as an argument: `client.ts A help`',
];
const FLAG_REFUSAL =
  'was not sent: flags work only on the command line. To set it as a value, pass it there after --';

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
  waitIndicator?: WaitIndicator,
): Promise<void> {
  const prompt = new Prompt({ input, output, maxBytes: MAX_VALUE_BYTES, hasExitWords: true });
  waitIndicator?.attachTo(prompt);
  // After Ctrl-D the terminal leaves raw mode, so Ctrl-C arrives as a signal and not as a key.
  process.on('SIGINT', prompt.interrupt);
  try {
    await new ValuePrompt(prompt, set).run();
  } finally {
    process.off('SIGINT', prompt.interrupt);
    waitIndicator?.clear();
    prompt.close();
  }
}

class ValuePrompt {
  readonly #prompt: Prompt;
  readonly #setValue: SetValue;
  readonly #interruption: Promise<null>;
  /** A failure after the input has closed, when the user can no longer retry the value. */
  #failure: Failure | null = null;
  #unsentCount = 0;

  constructor(prompt: Prompt, set: SetValue) {
    this.#prompt = prompt;
    this.#setValue = set;
    this.#interruption = whenAborted(prompt.interrupted);
  }

  async run(): Promise<void> {
    for (;;) {
      const value = await this.#prompt.readLine(PROMPT);
      if (value === null) break;
      const word = value.trim();
      if (word === 'help') this.#say(...HELP);
      else if (isClientFlag(word)) this.#say(`"${word}" ${FLAG_REFUSAL}`);
      else if (word !== '') await this.#submit(value);
    }
    const problems = this.#failure === null ? [] : [this.#failure.message];
    if (this.#unsentCount > 0)
      problems.push(`number of typed values that were not sent: ${this.#unsentCount}`);
    if (problems.length > 0) throw new Failure(problems.join('; '));
  }

  async #submit(value: string): Promise<void> {
    if (this.#prompt.interrupted.aborted || this.#failure !== null) {
      this.#unsentCount += 1;
      return;
    }
    try {
      const refusal = checkLineLength(value, MAX_VALUE_BYTES) ?? validateValue(value);
      if (refusal !== null) this.#say(refusal);
      else this.#prompt.write(`${await this.#setUnlessInterrupted(value)}\n`);
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      if (this.#prompt.isOpen) this.#say(printable(error.message));
      else this.#failure = error;
    }
  }

  async #setUnlessInterrupted(value: string): Promise<string> {
    const outcome = await Promise.race([this.#setValue(value), this.#interruption]);
    if (outcome === null) throw new Failure(`stopped by Ctrl-C, so ${formatUnknownOutcome(value)}`);
    return outcome;
  }

  #say(...paragraphs: readonly string[]): void {
    const rows = paragraphs.flatMap((text) => wrapAdvice(text, this.#prompt.columns));
    this.#prompt.write(`${rows.join('\n')}\n`);
  }
}
