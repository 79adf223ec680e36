/** Waits until `work` is done or the time is up. The work goes on, and must not reject. */
export function waitAtMost(timeoutMs: number, work: Promise<unknown>): Promise<void> {
  return new Promise((resolve) => {
    const timeout = setTimeout(resolve, timeoutMs);
    void work.then(() => resolve(clearTimeout(timeout)));
  });
}
