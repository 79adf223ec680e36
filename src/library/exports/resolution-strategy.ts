import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import * as layer from '../../resolution-strategy.ts';
import type { Layer, MembersOf } from './layer.ts';

/** The layer that starts rounds, retransmits and backs off until a value is chosen. */
export const BackoffResolution: Layer<ReplicatedValue, BackoffResolutionMembers> =
  layer.BackoffResolution;
export type BackoffResolution = BackoffResolutionMembers;
export interface BackoffResolutionMembers
  extends MembersOf<typeof layer.BackoffResolution<Constructor<ReplicatedValue>>> {}
