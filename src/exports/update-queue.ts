/** Compatibility entry point: `update-queue.ts`, with the old names of its hooks. */
import { UpdateQueue as CurrentUpdateQueue } from '../update-queue.ts';
import type { OldHooks } from './old-hooks.ts';

export * from '../update-queue.ts';

export type UpdateQueue = CurrentUpdateQueue & OldHooks;
export const UpdateQueue = CurrentUpdateQueue;
export {
  /** @deprecated Use `checkQueueMemory`. */
  checkQueueMemory as whyTooLong,
  /** @deprecated Use `QueuedLink`. */
  type QueuedLink as Waiting,
} from '../update-queue.ts';
