/** Files with values, such as traces, which only their owner may read, like a state file. */
import { closeSync, fchmodSync, fstatSync, openSync, writeFileSync } from 'node:fs';

const OWNER_ONLY = 0o600;

/** Opens a file like `openSync`. Gives it mode 600, whether it is new or not. */
export function openPrivateFile(path: string, flags: string): number {
  const file = openSync(path, flags, OWNER_ONLY);
  makePrivate(file);
  return file;
}

/** Creates or replaces a file, with mode 600. */
export function writePrivateFile(path: string, text: string): void {
  const file = openPrivateFile(path, 'w');
  try {
    writeFileSync(file, text);
  } finally {
    closeSync(file);
  }
}

/** Gives an open file mode 600. Leaves pipes, terminals and devices alone. */
export function makePrivate(file: number): void {
  try {
    if (fstatSync(file).isFile()) fchmodSync(file, OWNER_ONLY);
  } catch {
    // The file system has no modes, or another user owns the file and has chosen its mode.
  }
}
