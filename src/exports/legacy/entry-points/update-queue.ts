/** What `multi-paxos-example/update-queue` provides only for programs of earlier releases. */
import { UpdateQueue as CurrentUpdateQueue } from '../../../update-queue.ts';
import type { OldHooks } from '../old-hooks.ts';

export {
  /** @deprecated Use `checkQueueMemory`. */
  checkQueueMemory as whyTooLong,
  /** @deprecated Use `QueuedLink`. */
  type QueuedLink as Waiting,
} from '../../../update-queue.ts';

export type UpdateQueue = CurrentUpdateQueue & OldHooks;
export const UpdateQueue = CurrentUpdateQueue;
