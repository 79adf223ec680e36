/**
 * The memory that is reserved for commands which a key-value server has queued but not yet applied.
 *
 * Without reservations, a server with one byte left of its memory limit would accept a whole queue
 * of commands. A transaction with many short keys takes twenty times as much memory as its text, so
 * such a queue could exhaust the heap.
 */
export class Reservations {
  /** The commands and their bytes, oldest first. */
  readonly #queue: { readonly command: string; readonly bytes: number }[] = [];
  #bytes = 0;

  /** The sum of all reservations. */
  get bytes(): number {
    return this.#bytes;
  }

  add(command: string, bytes: number): void {
    this.#queue.push({ command, bytes });
    this.#bytes += bytes;
  }

  /** Releases the oldest reservation if it is for this command, which has been applied. */
  release(command: string): void {
    if (this.#queue[0]?.command === command) this.keepLatest(this.#queue.length - 1);
  }

  /**
   * Releases all reservations but the latest `count`. `release` misses a reservation if its command
   * was dropped or reordered; this method frees those too.
   */
  keepLatest(count: number): void {
    while (this.#queue.length > count) this.#bytes -= this.#queue.shift()?.bytes ?? 0;
  }
}
