/**
 * `TokenFloor`: keeps a new cluster from repeating the fencing tokens and request ids of one that it
 * replaces.
 *
 * Both contain an instance number, and every chain starts at instance 1. A node cannot tell a
 * recovered state from any other `initial`. So every cluster first chooses a floor from the clock
 * (see `store/log/first-instance.ts`). A node adds it to a token, and appends it to a request id.
 * A cluster that began before release 3.0 has none.
 */
import type { Link, RequestId, UpdateLink } from '../../chain.ts';
import type { HeartbeatLeases } from '../../heartbeat-strategy.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import { floorAt } from '../../store/log/first-instance.ts';

/** Returns the floor that the value of a chain's first link sets; 0 if it sets none. */
export function parseFloor(value: string): number {
  return Number(/^floor ([0-9]+)$/.exec(value)?.[1] ?? 0);
}

/** Returns a request id as a program sees it: followed by the floor of its cluster. */
export function joinFloor(request: RequestId, floor: number): string {
  return floor === 0 ? request : `${request}-${floor}`;
}

/** Undoes `joinFloor`. It does not validate the request id. */
export function splitFloor(id: string): { request: RequestId; floor: number } {
  const [, request = id, floor = 0] = /^([^-]+-[^-]+-[^-]+)-([0-9]+)$/.exec(id) ?? [];
  return { request, floor: Number(floor) };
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
        update: `floor ${floorAt(this.environment.clock.wallNow())}`,
        id: this.newLinkId(),
      };
      return this.#floor;
    }
  };
}
