import type { Resolution } from '../contracts.ts';
import type { Constructor } from '../replicated-value.ts';
import * as layer from '../update-queue.ts';
import type { Layer, MembersOf } from './layer.ts';
import type { OldHooks } from './legacy/old-hooks.ts';

export * from '../update-queue.ts';
export * from './legacy/entry-points/update-queue.ts';

/** The layer that queues clients' values until they are chosen. */
export const UpdateQueue: Layer<Resolution, UpdateQueueMembers> = layer.UpdateQueue;
export type UpdateQueue = UpdateQueueMembers & OldHooks;
export interface UpdateQueueMembers
  extends MembersOf<typeof layer.UpdateQueue<Constructor<Resolution>>> {}
