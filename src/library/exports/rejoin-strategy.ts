import type { Queue } from '../../contracts.ts';
import * as layer from '../../layers/lost-disk/rejoin-strategy.ts';
import type { Constructor } from '../../replicated-value.ts';
import type { Layer, MembersOf } from './layer.ts';

/** The layer that lets a server that has lost its disk vote again, when that is safe. */
export const Rejoin: Layer<Queue, RejoinMembers> = layer.Rejoin;
export type Rejoin = RejoinMembers;
export interface RejoinMembers extends MembersOf<typeof layer.Rejoin<Constructor<Queue>>> {}
