/**
 * How a program ends when it cannot go on: one plain sentence on stderr and an exit code, 2 for
 * a wrong usage, 1 for everything else.
 */
import { getSystemErrorMap } from 'node:util';
import { printable } from '../trace/printable.ts';

/** The page that says what to do when a disk, a machine or a quorum is lost. */
export const BOOK = 'src/beyond/store/keeping-a-cluster.adoc';

/** Something went wrong, and its message is all that a person needs to read about it. */
export class Failure extends Error {
  readonly exitCode: number = 1;
}

/** A failure with lines of advice, which are printed below its message. */
export class FailureWithAdvice extends Failure {
  readonly advice: readonly string[];

  constructor(message: string, advice: readonly string[]) {
    super(message);
    this.advice = advice;
  }
}

/** The program was called in a way that cannot be meant. */
export class UsageError extends Failure {
  override readonly exitCode = 2;
}

/** What an error says, in words: "no space left on device (ENOSPC)". */
export function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const { errno } = error as NodeJS.ErrnoException;
  const [code, words] = getSystemErrorMap().get(errno ?? 0) ?? [];
  return code === undefined ? error.message : `${words} (${code})`;
}

/** The `code` of a system error, `'ENOENT'` for example; null for any other error. */
export function codeOf(error: unknown): string | null {
  return error instanceof Error ? ((error as NodeJS.ErrnoException).code ?? null) : null;
}

/** Prints an error on stderr, in one line and with any advice below, and returns the exit code. */
export function complain(error: unknown): number {
  console.error(`error: ${printable(describe(error))}`);
  for (const line of adviceOf(error)) console.error(printable(line));
  return error instanceof Failure ? error.exitCode : 1;
}

/** Returns the advice that comes with an error, if any. */
export function adviceOf(error: unknown): readonly string[] {
  return error instanceof FailureWithAdvice ? error.advice : [];
}
