/** Compatibility entry point: the earlier exports of `replicated-value.ts`, and old hook names. */
import { ReplicatedValue as CurrentReplicatedValue } from '../replicated-value.ts';
import type { OldHooks } from './old-hooks.ts';
import './old-hooks.ts';

export * from '../replicated-value.ts';
export { MAX_INSTANCE_LEAP, MAX_NUMBER_LEAP } from '../trouble/plausibility.ts';

export type ReplicatedValue = CurrentReplicatedValue & OldHooks;
export const ReplicatedValue = CurrentReplicatedValue as unknown as new (
  ...args: ConstructorParameters<typeof CurrentReplicatedValue>
) => ReplicatedValue;
