/**
 * Compatibility entry point: everything that `replicated-value.ts` exported in earlier releases.
 * Its `ReplicatedValue` also has the deprecated names of the methods that subclasses override.
 */
import { ReplicatedValue as CurrentReplicatedValue } from '../replicated-value.ts';
import type { OldHooks } from './legacy/old-hooks.ts';
import './legacy/old-hooks.ts';

export * from '../replicated-value.ts';
export { MAX_INSTANCE_LEAP, MAX_NUMBER_LEAP } from '../trouble/plausibility.ts';

export type ReplicatedValue = CurrentReplicatedValue & OldHooks;
export const ReplicatedValue = CurrentReplicatedValue as unknown as new (
  ...args: ConstructorParameters<typeof CurrentReplicatedValue>
) => ReplicatedValue;
