/**
 * `TokenFloor`: keeps a new cluster from repeating the fencing tokens of one that it replaces.
 *
 * A token is the instance of a master's lease, and every chain starts at instance 1. A node cannot
 * tell a recovered state from any other `initial`. So every cluster first chooses a *floor*, which
 * the nodes add to their tokens. It comes from the clock, which counts faster than any cluster: see
 * `store/log/first-instance.ts`. A cluster that began before release 3.0 has none.
 */
import type { Link, UpdateLink } from '../../chain.ts';
import type { HeartbeatLeases } from '../../heartbeat-strategy.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import { formatFloorCommand } from '../../store/log/first-instance.ts';

/** Returns the floor that the value of a chain's first link sets; 0 if it sets none. */
export function parseFloor(value: string): number {
  return Number(/^floor ([0-9]+)$/.exec(value)?.[1] ?? 0);
}

/** Proposes the floor. `JsonMachine` keeps it, and `LocalView` adds it to the tokens. */
export function TokenFloor<TBase extends Constructor<HeartbeatLeases>>(Base: TBase) {
  return class TokenFloor extends Base implements ReplicatedValue {
    #floor: UpdateLink | null = null;

    /** In the first instance, a candidate proposes a floor in place of its lease. */
    protected override nextLink(): Link | null {
      const link = super.nextLink();
      if (link === null || this.instanceNumber > 1) return link;
      this.#floor ??= {
        update: formatFloorCommand(this.environment.clock.wallNow(), 0),
        id: this.newLinkId(),
      };
      return this.#floor;
    }
  };
}
