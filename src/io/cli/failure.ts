/**
 * Fatal errors. A program that cannot continue prints one sentence on stderr, and exits with code 2
 * for a usage error or 1 for anything else.
 */
import { getSystemErrorMap } from 'node:util';
import { isError } from '../../validation/built-ins.ts';
import { FatalStateError } from '../../validation/cluster-check.ts';
import { printAdvice } from './advice.ts';

/** The documentation page on recovering from lost or changed files, and from a split brain. */
export const RECOVERY_GUIDE = 'src/docs/recovery.adoc';

/**
 * A problem whose remedy is a setting. The code that finds it cannot name that setting, which is a
 * flag for a program and an option for a library.
 */
export type SettingProblem =
  | 'wildcard address'
  | 'own host unresolved'
  | 'address not local'
  | 'no key'
  | 'unusable directory'
  | 'files in use'
  | 'no lock'
  | 'cluster not new'
  | 'not moved';

const FLAG_ADVICE: Readonly<Record<SettingProblem, string>> = {
  'wildcard address': "write this machine's address here, and give the wildcard with --listen",
  'own host unresolved': 'fix that, or give the address to bind to with --listen',
  'address not local': 'behind NAT or in a container, give the address to bind to with --listen',
  'no key': 'give all servers and clients a key with --key-file, or pass --trust-network',
  'unusable directory':
    "if this server's state is in that directory, fix the error; " +
    'only a new server may use another --state-dir',
  'files in use': 'stop the program that uses them, or give each cluster a --state-dir of its own',
  'no lock':
    'make sure by other means, such as flock, that no second server uses them, ' +
    'and pass --external-lock',
  'cluster not new': '--new-cluster is only for the first start: omit it',
  'not moved': '--moved is only for the first start from a copy: omit it',
};

interface FailureOptions extends ErrorOptions {
  readonly settingProblem?: SettingProblem;
  /** A command to try instead. It is printed below the message, on a line of its own. */
  readonly command?: string | null;
}

/** An expected error, whose message is enough for the user without a stack trace. */
export class Failure extends Error {
  readonly exitCode: number = 1;
  readonly settingProblem: SettingProblem | null;
  readonly command: string | null;

  constructor(message?: string, options?: FailureOptions) {
    super(message, options);
    this.settingProblem = options?.settingProblem ?? null;
    this.command = options?.command ?? null;
  }
}

/** A failure with advice, which is printed below its message: paragraphs, and indented commands. */
export class FailureWithAdvice extends Failure {
  readonly advice: readonly string[];

  constructor(message: string, advice: readonly string[]) {
    super(message);
    this.advice = advice;
  }
}

/** An error in the command line or the configuration. */
export class UsageError extends Failure {
  override readonly exitCode = 2;
}

/** Returns an error's message. For a system error: "no space left on device (ENOSPC)". */
export function describeError(error: unknown): string {
  if (!isError(error)) return String(error);
  const { errno } = error as NodeJS.ErrnoException;
  const [code, description] = getSystemErrorMap().get(errno ?? 0) ?? [];
  return code === undefined ? error.message : `${description} (${code})`;
}

/** Returns the `code` of a system error, such as `'ENOENT'`, or null if the error has none. */
export function errorCodeOf(error: unknown): string | null {
  return isError(error) ? ((error as NodeJS.ErrnoException).code ?? null) : null;
}

/** Returns the `SettingProblem` of an error or of one of its causes, or null if there is none. */
export function settingProblemOf(error: unknown): SettingProblem | null {
  if (!isError(error)) return null;
  return (error instanceof Failure ? error.settingProblem : null) ?? settingProblemOf(error.cause);
}

/** Prints an error on stderr, with any advice below it, and returns the exit code. */
export function printFatalError(error: unknown): number {
  const problem = settingProblemOf(error);
  const remedy = problem === null ? '' : `; ${FLAG_ADVICE[problem]}`;
  printAdvice(`error: ${describeError(error)}${remedy}`, ...adviceOf(error));
  return error instanceof Failure ? error.exitCode : 1;
}

/** Returns the advice that comes with an error, if any. */
export function adviceOf(error: unknown): readonly string[] {
  if (error instanceof FailureWithAdvice) return error.advice;
  return error instanceof Failure && error.command !== null ? [`    ${error.command}`] : [];
}

/**
 * Returns an expected error as it is. Any other is a bug, perhaps in a layer that the reader has
 * written, and becomes a failure that prints where it was thrown.
 */
export function withStackIfUnexpected(error: unknown): unknown {
  if (error instanceof Failure || error instanceof FatalStateError) return error;
  const frames = String(Object(error).stack).match(/^ +at .*/gm) ?? [];
  return new FailureWithAdvice(describeError(error), frames);
}
