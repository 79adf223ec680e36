import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import * as layer from '../../sync-strategy.ts';
import type { Layer, MembersOf } from './layer.ts';

/** The layer that catches up with servers that are ahead. */
export const CatchUp: Layer<ReplicatedValue, CatchUpMembers> = layer.CatchUp;
export type CatchUp = CatchUpMembers;
export interface CatchUpMembers
  extends MembersOf<typeof layer.CatchUp<Constructor<ReplicatedValue>>> {}
