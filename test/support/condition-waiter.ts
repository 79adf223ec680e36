import { realpathSync, watch } from 'node:fs';

/** The polling interval, needed because a file watcher may miss changes. */
const POLL_INTERVAL_MS = 200;

/**
 * A condition variable: `waitFor` checks its condition again on `notifyAll` or when a file changes.
 */
export class ConditionWaiter {
  #waiters: (() => void)[] = [];
  #watchers: { close(): void }[] = [];

  /** Notifies the waiters whenever a file in this directory changes, if the system can watch it. */
  watch(directory: string): void {
    try {
      // On Windows, some Node releases abort if a watched path has a short name such as RUNNER~1.
      const watcher = watch(realpathSync.native(directory), () => this.notifyAll());
      this.#watchers.push(watcher.on('error', () => watcher.close()));
    } catch {
      // The system limits the number of watchers. Polling finds the same changes a little later.
    }
  }

  notifyAll(): void {
    for (const wake of this.#waiters.splice(0)) wake();
  }

  /**
   * Returns the first result of `condition` that is not false or nullish. On timeout, throws an
   * error that consists of `description` and the result of `hint`.
   */
  async waitFor<T>(
    description: string,
    condition: () => T | false | null | undefined,
    hint: () => string,
    timeoutMs: number,
  ): Promise<T> {
    const deadlineMs = performance.now() + timeoutMs;
    for (;;) {
      const found = condition();
      if (found !== false && found !== null && found !== undefined) return found;
      if (performance.now() > deadlineMs) {
        throw new Error(`timed out waiting for ${description}${hint()}`);
      }
      await this.#waitForNotification();
    }
  }

  close(): void {
    for (const watcher of this.#watchers) watcher.close();
  }

  async #waitForNotification(): Promise<void> {
    await new Promise<void>((wake) => {
      const timeout = setTimeout(wake, POLL_INTERVAL_MS);
      this.#waiters.push(() => {
        clearTimeout(timeout);
        wake();
      });
    });
  }
}
