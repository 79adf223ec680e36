/**
 * Which server the client waits for: a line at the bottom of a terminal. Elsewhere, where no line
 * can be taken back, one sentence after a long silence.
 */

import { performance } from 'node:perf_hooks';
import { clearLine, cursorTo } from 'node:readline';
import type {} from '../../client/messages.ts'; // declares the messages that it handles
import type { Uid } from '../../composable-paxos.ts';
import type { ClientMessage } from '../../messages.ts';

const LONG_MS = 3_000;

export class WaitingLine {
  readonly #screen: NodeJS.WritableStream & { readonly isTTY?: boolean };
  readonly #now: () => number;
  #isShown = false;
  /** When the client began to wait for what it waits for now; null: it does not wait. */
  #sinceMs: number | null = null;
  #hasSaidSo = false;

  constructor(
    screen: NodeJS.WritableStream & { readonly isTTY?: boolean },
    now = () => performance.now(),
  ) {
    this.#screen = screen;
    this.#now = now;
  }

  /** Shows what the client has just asked, and which server. */
  show(to: Uid, { type }: ClientMessage): void {
    if (this.#screen.isTTY !== true) return this.#sayAfterLong(to);
    this.clear();
    this.#isShown = true;
    this.#screen.write(type === 'reach' ? 'asks how far the chain is …' : `waits for ${to} …`);
  }

  /** Makes room for whatever is printed next. */
  clear(): void {
    this.#sinceMs = null;
    if (!this.#isShown) return;
    this.#isShown = false;
    cursorTo(this.#screen, 0);
    clearLine(this.#screen, 0);
  }

  #sayAfterLong(to: Uid): void {
    this.#sinceMs ??= this.#now();
    if (this.#hasSaidSo || this.#now() - this.#sinceMs < LONG_MS) return;
    this.#hasSaidSo = true;
    this.#screen.write(`still waits for an answer, now from ${to} …\n`);
  }
}
