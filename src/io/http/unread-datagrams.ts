/**
 * Keeps an HTTP write from overtaking values that wait unread in the server's UDP socket. Node
 * reads only one batch of datagrams in an iteration of its event loop, and then goes on to TCP.
 *
 * This is untested on Windows, where the socket may seem empty after a datagram to a closed port.
 */
import { setImmediate as nextIteration } from 'node:timers/promises';

/** The size of that batch, in libuv. An iteration that reads fewer has emptied the socket. */
const BATCH_DATAGRAMS = 32;
/**
 * More datagrams than the socket's receive buffer holds. A write waits for no more than these, so
 * that a steady stream cannot stall it.
 */
const MAX_UNREAD = 16_384;

export class UnreadDatagrams {
  readonly #countReceived: () => number;
  #count = 0;
  readonly #waiting: { readonly untilCount: number; readonly resume: () => void }[] = [];

  /** `countReceived` returns how many datagrams the server has read so far. */
  constructor(countReceived: () => number) {
    this.#countReceived = countReceived;
  }

  /**
   * Waits for the datagrams now in the socket; null if it is empty. Callers resume in order. Call
   * it from an immediate, so that Node reads the socket before the next one.
   */
  read(): Promise<void> | null {
    if (this.#waiting.length === 0) {
      if (!this.#hasReadFullBatch()) return null;
      void this.#resumeCallers();
    }
    const untilCount = this.#countReceived() + MAX_UNREAD;
    return new Promise((resume) => this.#waiting.push({ untilCount, resume }));
  }

  async #resumeCallers(): Promise<void> {
    do {
      await nextIteration();
      const isEmpty = !this.#hasReadFullBatch();
      const due = this.#waiting.filter(({ untilCount }) => isEmpty || untilCount <= this.#count);
      for (const { resume } of this.#waiting.splice(0, due.length)) resume();
    } while (this.#waiting.length > 0);
  }

  /** Whether a full batch was read since the last call. */
  #hasReadFullBatch(): boolean {
    const before = this.#count;
    this.#count = this.#countReceived();
    return this.#count - before >= BATCH_DATAGRAMS;
  }
}
