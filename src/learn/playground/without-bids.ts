/** `WithoutBids`: the layer with which servers replay a run of version 1.8 or earlier. */
import type { ReplicaClass } from '../../simulator/world/machine.ts';

/** Starts each round with a plain prepare. Servers with leases do not bid anyway. */
export function WithoutBids(Base: ReplicaClass): ReplicaClass {
  return class WithoutBids extends Base {
    protected override drive(): void {
      if (this.hasLeases) super.drive();
      else this.prepare();
    }
  };
}
