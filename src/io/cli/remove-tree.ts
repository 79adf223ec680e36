/**
 * Removes files without `rmSync`. On Windows, that function of Node 24 before 24.13.1 silently
 * removes nothing if the path is not ASCII (nodejs/node#61067).
 */
import { lstatSync, readdirSync, rmdirSync, unlinkSync } from 'node:fs';
import { join } from 'node:path';
import { errorCodeOf } from './failure.ts';

/** The errors that a killed process can cause while it still writes, or has a file open. */
const TRANSIENT_ERROR_CODES = ['EBUSY', 'ENOENT', 'ENOTEMPTY', 'EPERM'];
const RETRY_STEP_MS = 100;

/** Removes a file, or a directory with its contents, if it exists. Follows no link. */
export function removeTree(path: string, maxRetries = 5): void {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return removeOnce(path);
    } catch (error) {
      if (attempt > maxRetries || !TRANSIENT_ERROR_CODES.includes(errorCodeOf(error) ?? '')) {
        throw error;
      }
      // Sleeps without a timer, because exit handlers call this function.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, attempt * RETRY_STEP_MS);
    }
  }
}

function removeOnce(path: string): void {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (stats === undefined) return;
  if (!stats.isDirectory()) return unlinkSync(path);
  for (const name of readdirSync(path)) removeOnce(join(path, name));
  rmdirSync(path);
}
