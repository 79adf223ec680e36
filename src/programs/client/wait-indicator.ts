/**
 * A progress line that shows which server the client is waiting for. If the output is not a
 * terminal, lines cannot be erased, so it prints a single notice after a long wait instead.
 */

import { performance } from 'node:perf_hooks';
import { clearLine, cursorTo } from 'node:readline';
import type { Uid } from '../../composable-paxos.ts';
import { wrapAdvice } from '../../io/cli/advice.ts';
import type { Prompt } from '../../io/cli/prompt.ts';
import type {} from '../../layers/clients/messages.ts'; // adds the request types to `ClientMessage`
import type { ClientMessage } from '../../messages.ts';
import { proseColumns } from '../../trace/wrap-columns.ts';

const LONG_WAIT_MS = 3_000;

export class WaitIndicator {
  readonly #output: NodeJS.WritableStream & { readonly isTTY?: boolean };
  readonly #now: () => number;
  #prompt: Prompt | null = null;
  #isShown = false;
  /** When the current wait began, or null if the client is not waiting. */
  #sinceMs: number | null = null;
  #hasPrintedNotice = false;

  constructor(
    output: NodeJS.WritableStream & { readonly isTTY?: boolean },
    now = () => performance.now(),
  ) {
    this.#output = output;
    this.#now = now;
  }

  /** Shows the progress as the label of `prompt` while that is open, so that typed text stays. */
  attachTo(prompt: Prompt): void {
    this.#prompt = prompt;
  }

  /** Prints a line that stays on the screen. */
  printLine(line: string): void {
    if (this.#isShown) this.clear();
    const text = `${wrapAdvice(line, proseColumns(this.#output)).join('\n')}\n`;
    if (this.#prompt === null) this.#output.write(text);
    else this.#prompt.write(text, this.#output);
  }

  /** Shows the request that the client has just sent. */
  show(to: Uid, { type }: ClientMessage): void {
    if (this.#output.isTTY !== true) return this.#noteLongWait(to);
    const text = type === 'reach' ? 'asking for the latest instance …' : `waiting for ${to} …`;
    if (this.#prompt?.isOpen) return this.#prompt.setLabel(`${text} `);
    this.clear();
    this.#isShown = true;
    this.#output.write(text);
  }

  /** Erases the line. Call this before printing anything else. */
  clear(): void {
    this.#sinceMs = null;
    this.#prompt?.setLabel('');
    if (!this.#isShown) return;
    this.#isShown = false;
    cursorTo(this.#output, 0);
    clearLine(this.#output, 0);
  }

  #noteLongWait(to: Uid): void {
    this.#sinceMs ??= this.#now();
    if (this.#hasPrintedNotice || this.#now() - this.#sinceMs < LONG_WAIT_MS) return;
    this.#hasPrintedNotice = true;
    this.printLine(`still waiting for an answer, now from ${to} …`);
  }
}
