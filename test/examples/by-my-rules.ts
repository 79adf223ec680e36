import type { Link } from '../../src/chain.ts';
import type { AcceptorState, PaxosInstance } from '../../src/composable-paxos.ts';
import type { Memory, Protocol } from '../../src/learn/invent/checker.ts';
import { isMemory, ownProtocol } from '../../src/learn/invent/own-protocol.ts';
import { memoryToSave, rolesOf } from '../../src/learn/invent/roles.ts';
import type { Constructor, ReplicatedValue } from '../../src/replicated-value.ts';

/** Lets servers vote by a protocol of your own, such as `my-paxos.ts`. Needs no other layer. */
export function ByMyRules<TBase extends Constructor<ReplicatedValue>>(
  Base: TBase,
  protocol: Protocol,
) {
  const rules = ownProtocol({ ...protocol });
  return class ByMyRules extends Base {
    /** The memory from the state file, until the restored instance has taken it over. */
    #savedMemory: Memory | undefined;

    protected override createInstance(restored: AcceptorState<Link>): PaxosInstance<Link> {
      const memory = this.#savedMemory;
      this.#savedMemory = undefined;
      return rolesOf(rules, this.uid, this.uids, restored, memory);
    }

    /** Saves the protocol's own fields together with the promise, so that they survive a crash. */
    protected override get kept(): unknown {
      return memoryToSave(this.acceptorState, this.uids);
    }

    protected override restore(layerState: unknown): void {
      if (isMemory(layerState)) this.#savedMemory = layerState;
      else super.restore(layerState);
    }

    /**
     * The number of servers that other layers ask, as `Rejoin` does after a lost disk. They must
     * reach a member of every phase 2 quorum, so a majority is too few if that quorum is small.
     */
    override get quorum(): number {
      const servers = this.uids.length;
      const enoughToIntersect = servers - rules.quorum(servers, 2) + 1;
      return Math.max(super.quorum, Math.min(rules.quorum(servers, 1), enoughToIntersect));
    }
  };
}
