/** `ReplicatedValue`: the base class of every replica. */
export * from '../replicated-value.ts';
export { MAX_INSTANCE_LEAP, MAX_NUMBER_LEAP } from '../trouble/plausibility.ts';
export { ReplicatedValue } from './legacy/entry-points/replicated-value.ts';
