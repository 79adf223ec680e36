import type { Link } from '../../src/chain.ts';
import {
  Acceptor,
  type AcceptorState,
  Learner,
  PaxosInstance,
  Proposer,
} from '../../src/composable-paxos.ts';
import type { Constructor, ReplicatedValue } from '../../src/replicated-value.ts';

/** Flexible Paxos: phase 2 needs only half of the servers, because phase 1 needs more than half. */
export function Flexible<TBase extends Constructor<ReplicatedValue>>(Base: TBase) {
  return class Flexible extends Base {
    protected override createInstance(restored: AcceptorState<Link>): PaxosInstance<Link> {
      const { uid } = this;
      const few = Math.ceil(this.uids.length / 2);
      const many = this.uids.length - few + 1;
      return new PaxosInstance<Link>(
        new Proposer(uid, many, restored.promisedId),
        new Acceptor(restored),
        new Learner(few),
      );
    }
  };
}
