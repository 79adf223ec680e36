/** `ReplicatedValue`: the base class of every replica. */

export { MAX_INSTANCE_LEAP, MAX_NUMBER_LEAP } from '../checks/plausibility.ts';
export * from '../replicated-value.ts';
export type { Constructor } from './legacy/constructor.ts';
export { ReplicatedValue } from './legacy/entry-points/replicated-value.ts';

// The declarations of a user's replica class mention the types below, so they need a path to them.

export type { Environment } from '../environment.ts';
export type {
  Constructor as ExactConstructor,
  ReplicatedValue as ReplicatedValueMembers,
} from '../replicated-value.ts';
export type { FirstMarker, SecondMarker } from './legacy/constructor.ts';
export type { OldHooks } from './legacy/old-hooks.ts';
