/** `ReplicatedValue`: the base class of every replica. */

export { MAX_INSTANCE_LEAP, MAX_NUMBER_LEAP } from '../checks/plausibility.ts';
export * from '../replicated-value.ts';
export { ReplicatedValue } from './legacy/entry-points/replicated-value.ts';
