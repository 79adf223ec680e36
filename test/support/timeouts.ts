/** How long tests wait. The times are generous, because some machines are many times slower. */

/** The timeout for waits. */
export const TEST_TIMEOUT_MS = 300_000;
/** The timeout for tests that take minutes even on an idle machine. */
export const LONG_TEST_TIMEOUT_MS = 6 * TEST_TIMEOUT_MS;

/** Waits for a promise. Rejects with `description` if it has not settled after the timeout. */
export function withDeadline<T>(description: string, promise: Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const error = new Error(`timed out waiting for ${description}`);
    const timeout = setTimeout(reject, TEST_TIMEOUT_MS, error).unref();
    promise.then(resolve, reject).finally(() => clearTimeout(timeout));
  });
}
