/** The mixin stack of a node: the store with heartbeats, and three more layers. */
import type { HeartbeatLeases } from '../../heartbeat-strategy.ts';
import type { Constructor } from '../../replicated-value.ts';
import { HeartbeatStoreReplica, keeping } from '../store/replicas.ts';
import type { Store } from '../store/store.ts';
import { DigestComparison } from './digest-comparison.ts';
import type { MachineDefinition } from './machine-definition.ts';
import { Relay } from './relay.ts';
import { UserMachine } from './user-machine.ts';

/** Fewer links than the key-value store keeps, because a restart runs `apply` for each command. */
const KEEP_LINKS = 1_000;

/** Returns the replica class for a machine. The simulator passes a `Base` with smaller limits. */
export function nodeReplica(
  definition: MachineDefinition,
  Base: Constructor<Store & HeartbeatLeases> = keeping(HeartbeatStoreReplica, KEEP_LINKS),
) {
  return DigestComparison(UserMachine(Relay(Base), definition));
}
