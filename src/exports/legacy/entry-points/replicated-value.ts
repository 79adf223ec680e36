/** What `multi-paxos-example/replicated-value` provides only for programs of earlier releases. */
import { ReplicatedValue as CurrentReplicatedValue } from '../../../replicated-value.ts';
import type { OldHooks } from '../old-hooks.ts';
import '../old-hooks.ts';

export type ReplicatedValue = CurrentReplicatedValue & OldHooks;
export const ReplicatedValue = CurrentReplicatedValue as unknown as new (
  ...args: ConstructorParameters<typeof CurrentReplicatedValue>
) => ReplicatedValue;
