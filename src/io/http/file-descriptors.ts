/** Finds out how many more files and sockets this process may open. */
import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';
import { errorCodeOf } from '../cli/failure.ts';

/**
 * Counts the free file descriptors, up to `maxCount`. Node has no `getrlimit`, so this opens the
 * null device until the system refuses. That also accounts for the descriptors already in use.
 */
export function countFreeDescriptors(maxCount: number): number {
  const opened: number[] = [];
  try {
    while (opened.length < maxCount) opened.push(openSync(devNull, 'r'));
    return maxCount;
  } catch (error) {
    const isAtLimit = errorCodeOf(error) === 'EMFILE' || errorCodeOf(error) === 'ENFILE';
    // Any other error, such as a sandbox without the device, says nothing about the limit.
    return isAtLimit ? opened.length : maxCount;
  } finally {
    for (const descriptor of opened) closeSync(descriptor);
  }
}
