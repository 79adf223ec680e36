/** `FixedMembers`: keeps a node without the option `dynamicMembers` out of changes of members. */
import type { Link } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { ClientAddress } from '../../environment.ts';
import { provisionalRefusal } from '../../layers/clients/messages.ts';
import type { ClientMessage } from '../../messages.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import type { Store } from '../../store/store.ts';
import { NodeError } from './api.ts';

export const FIXED_MEMBERS =
  'the members are fixed: stop all nodes first, then start them with dynamicMembers: true';

/** Returns the error of a node with fixed members, whose log has a change of members. */
export function needsDynamicMembers(uid: Uid): NodeError {
  const why = `the log of node ${uid} has a change of members`;
  return new NodeError('INVALID_OPTIONS', `${why}: start it with dynamicMembers: true`);
}

export function FixedMembers<TBase extends Constructor<Store>>(Base: TBase) {
  return class FixedMembers extends Base implements ReplicatedValue {
    override start(): void {
      super.start();
      this.#checkMembers();
    }

    protected override advanced(link: Link | null): void {
      this.#checkMembers();
      super.advanced(link);
    }

    /** After a change, this node would count quorums of the wrong nodes. */
    #checkMembers(): void {
      if (this.chain.membership !== undefined) throw needsDynamicMembers(this.uid);
    }

    override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
      if (message.type !== 'members' && message.type !== 'change') {
        return super.receiveFromClient(client, message);
      }
      this.refuseClient(client, message.requestId, provisionalRefusal(FIXED_MEMBERS));
    }
  };
}
