import type { HeartbeatLeases } from '../heartbeat-strategy.ts';
import type { Constructor, ReplicatedValue } from '../replicated-value.ts';

/**
 * Adapts a replica with a user's copy of the `HeartbeatLeases` of version 1.4, which neither sets
 * `sendsHeartbeats` nor knows of `leaseMs`. Returns null if the replica has no such layer.
 */
export function adaptLegacyHeartbeats(
  Replica: Constructor<ReplicatedValue>,
): Constructor<ReplicatedValue> | null {
  if (!('mayGrant' in Replica.prototype)) return null;
  return class LeaseSetting extends (Replica as Constructor<HeartbeatLeases>) {
    protected override get windowMs(): number {
      return this.environment.leaseMs ?? super.windowMs;
    }

    protected override lapsed(neededMs: number): void {
      super.lapsed(neededMs);
      this.environment.onLeaseLapsed?.(this.windowMs, neededMs);
    }
  };
}
