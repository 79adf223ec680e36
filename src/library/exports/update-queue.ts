import type { Resolution } from '../../contracts.ts';
import type { Constructor } from '../../replicated-value.ts';
import * as layer from '../../update-queue.ts';
import type { Layer, MembersOf } from './layer.ts';

/** The layer that queues clients' values until they are chosen. */
export const UpdateQueue: Layer<Resolution, UpdateQueueMembers> = layer.UpdateQueue;
export type UpdateQueue = UpdateQueueMembers;
export interface UpdateQueueMembers
  extends MembersOf<typeof layer.UpdateQueue<Constructor<Resolution>>> {}
