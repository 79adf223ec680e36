/**
 * Re-exports `update-queue.ts` for programs written for earlier versions. The type `UpdateQueue`
 * also declares the old names of the methods that subclasses override (`OldHooks`).
 */
import { UpdateQueue as CurrentUpdateQueue } from '../update-queue.ts';
import type { OldHooks } from './legacy/old-hooks.ts';

export * from '../update-queue.ts';

export type UpdateQueue = CurrentUpdateQueue & OldHooks;
export const UpdateQueue = CurrentUpdateQueue;
export {
  /** @deprecated Use `checkQueueMemory`. */
  checkQueueMemory as whyTooLong,
  /** @deprecated Use `QueuedLink`. */
  type QueuedLink as Waiting,
} from '../update-queue.ts';
