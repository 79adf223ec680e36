/** What `multi-paxos-example/update-queue` provides only for programs of earlier releases. */

export {
  /** @deprecated Use `checkQueueMemory`. */
  checkQueueMemory as whyTooLong,
  /** @deprecated Use `QueuedLink`. */
  type QueuedLink as Waiting,
} from '../../../update-queue.ts';
