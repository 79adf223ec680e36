/** Writes the file that a flag like `--output` names, without overwriting an unrelated file. */
import { closeSync, openSync, readSync, statSync, writeFileSync } from 'node:fs';
import { describe, Failure } from '../../shell/runtime/failure.ts';

/**
 * A kind of output file: its name in messages, and a signature that every release writes near the
 * start of such a file.
 */
export interface Output {
  readonly name: string;
  /** The signature. */
  readonly sign: string;
}

const FIRST_BYTES = 4_096;

/**
 * Writes a file, replacing an earlier one of the same kind. Returns a suffix for the caller's
 * message that reports the replacement, or ''. Throws a `Failure` if the file cannot be written.
 */
export function writeOutput(output: Output, path: string, text: string): string {
  const isThere = checkOutput(output, path);
  orFail(output, path, () => writeFileSync(path, text));
  return isThere ? ' (replaced the earlier file)' : '';
}

/**
 * Returns whether the file exists. Throws a `Failure` if it is of another kind and must not be
 * overwritten. Call this before starting long work.
 */
export function checkOutput(output: Output, path: string): boolean {
  const isThere = orFail(output, path, () => {
    return statSync(path, { throwIfNoEntry: false })?.isFile() === true;
  });
  if (!isThere || orFail(output, path, () => isReplaceable(output, path))) return isThere;
  const { name } = output;
  throw new Failure(`${path} exists, and is not ${name} of an earlier run: choose another name`);
}

/** Whether the file has the signature, or is empty and so safe to overwrite. */
function isReplaceable({ sign }: Output, path: string): boolean {
  const file = openSync(path, 'r');
  try {
    const first = Buffer.alloc(FIRST_BYTES);
    return readSync(file, first) === 0 || first.includes(sign);
  } finally {
    closeSync(file);
  }
}

function orFail<T>({ name }: Output, path: string, act: () => T): T {
  try {
    return act();
  } catch (error) {
    throw new Failure(`${name} ${path} cannot be written: ${describe(error)}`);
  }
}
