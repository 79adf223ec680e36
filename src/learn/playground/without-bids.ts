/** `WithoutBids`: the layer with which servers replay a run of version 1.8 or earlier. */
import type { ReplicaClass } from '../../simulator/world/machine.ts';

/** Turns off the bids of `BackoffResolution`, so that each round starts with a plain prepare. */
export function WithoutBids(Base: ReplicaClass): ReplicaClass {
  return class WithoutBids extends Base {
    protected get placesBids(): boolean {
      return false;
    }
  };
}
