/**
 * Retries file operations while another program has the file locked. On Windows, virus scanners and
 * indexers briefly open each new file, and meanwhile it cannot be renamed, replaced or removed.
 * Other systems do not have this problem.
 */
import { errorCodeOf } from '../cli/failure.ts';

/** The error codes that Windows uses for a locked file, and also for missing permissions. */
const LOCK_ERROR_CODES = ['EPERM', 'EACCES', 'EBUSY'];
/** A failure that lasts longer than this is not caused by a scanner. */
const TIMEOUT_MS = 10_000;
const FIRST_WAIT_MS = 1;
const MAX_WAIT_MS = 100;

/**
 * Runs the file operation `operation`. On Windows, retries with backoff while the file is locked,
 * and throws the last error after a timeout. It blocks the whole process, because a server must not
 * send anything until its state is durable.
 */
export function retryWhileLocked<Result>(
  operation: () => Result,
  platform: NodeJS.Platform = process.platform,
): Result {
  const deadlineMs = performance.now() + TIMEOUT_MS;
  for (let waitMs = FIRST_WAIT_MS; ; waitMs = Math.min(2 * waitMs, MAX_WAIT_MS)) {
    try {
      return operation();
    } catch (error) {
      const isLocked = platform === 'win32' && LOCK_ERROR_CODES.includes(errorCodeOf(error) ?? '');
      if (!isLocked || performance.now() >= deadlineMs) throw error;
      sleep(waitMs);
    }
  }
}

function sleep(durationMs: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, durationMs);
}
