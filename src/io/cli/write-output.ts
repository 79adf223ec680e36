/** Writes the file that a flag like `--output` names, without overwriting an unrelated file. */
import { closeSync, openSync, readSync, statSync, writeFileSync } from 'node:fs';
import { describeError, Failure } from './failure.ts';
import { writePrivateFile } from './private-file.ts';

/** A kind of output file. */
export interface OutputKind {
  /** The name of such a file in error messages, such as "the diagram". */
  readonly name: string;
  /** The signature: text near the start of every such file, whichever release wrote it. */
  readonly sign: string;
  /** What to do if an unrelated file is in the way, if the user cannot choose another name. */
  readonly advice?: string;
  /** Whether the file has no values, so that other users may read it. */
  readonly isPublic?: boolean;
}

const HEADER_BYTES = 4_096;

/**
 * Writes a file, replacing an earlier one of the same kind. If it replaced a file, returns a note
 * for the caller to append to its own message; otherwise returns ''. Throws a `Failure` if the file
 * cannot be written.
 */
export function writeOutput(output: OutputKind, path: string, text: string): string {
  const exists = checkOutput(output, path);
  runOrFail(output, path, () => (output.isPublic ? writeFileSync : writePrivateFile)(path, text));
  return exists ? ' (replaced the earlier file)' : '';
}

/**
 * Returns whether the file exists. Throws a `Failure` if it is of another kind and must not be
 * overwritten. Call this before starting long work.
 */
export function checkOutput(output: OutputKind, path: string): boolean {
  const exists = runOrFail(output, path, () => {
    return statSync(path, { throwIfNoEntry: false })?.isFile() === true;
  });
  if (!exists || runOrFail(output, path, () => isReplaceable(output, path))) return exists;
  const { name, advice = 'choose another name' } = output;
  throw new Failure(`${path} exists, and is not ${name} of an earlier run: ${advice}`);
}

/** Whether the file has the signature, or is empty and so safe to overwrite. */
function isReplaceable({ sign }: OutputKind, path: string): boolean {
  const file = openSync(path, 'r');
  try {
    const header = Buffer.alloc(HEADER_BYTES);
    return readSync(file, header) === 0 || header.includes(sign);
  } finally {
    closeSync(file);
  }
}

function runOrFail<T>({ name }: OutputKind, path: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    throw new Failure(`${name} ${path} cannot be written: ${describeError(error)}`);
  }
}
