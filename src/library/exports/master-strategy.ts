import type { Queue, Resolution } from '../../contracts.ts';
import * as layer from '../../master-strategy.ts';
import type { Constructor } from '../../replicated-value.ts';
import type { Layer, MembersOf } from './layer.ts';

/** The layer that elects a master, which alone proposes. */
export const MasterLeases: Layer<Queue & Resolution, MasterLeasesMembers> = layer.MasterLeases;
export type MasterLeases = MasterLeasesMembers;
export interface MasterLeasesMembers
  extends MembersOf<typeof layer.MasterLeases<Constructor<Queue & Resolution>>> {}
