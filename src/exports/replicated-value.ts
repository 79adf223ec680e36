/** `ReplicatedValue`: the base class of every replica. */

export { MAX_INSTANCE_LEAP, MAX_NUMBER_LEAP } from '../checks/plausibility.ts';
// The declarations of a user's replica class mention this type, so they need a path to it.
export type { Environment } from '../environment.ts';
export * from '../replicated-value.ts';
export { ReplicatedValue } from './legacy/entry-points/replicated-value.ts';
