/**
 * Broken on purpose: key-value servers that use a distinguished learner. Each class has one bug.
 *
 * The master is the only learner: it counts the acceptances, and announces only the id of the
 * chosen proposal (`chosen_id`). Each class extends `SmallMasterStoreReplica`, the correct replica
 * with small limits for simulation. A `Link` is an entry of the replicated log.
 */
import type { Link } from '../../../chain.ts';
import type { Accept, PrepareOrAccept } from '../../../messages.ts';
import { INVARIANT } from '../../checker/invariants/numbers.ts';
import { FAULT } from '../fault-names.ts';
import { SmallMasterStoreReplica } from '../replicas.ts';
import { defineBugs } from './layers.ts';

/**
 * The bugs, for clusters with master leases and a key-value store. Under the injected `faults`,
 * each bug must cause a violation of one of its `invariants`. The invariant `stability` says that
 * the value which a server announces as chosen really was chosen, and never changes.
 */
export const SINGLE_LEARNER_BUGS = defineBugs(['leases', 'store'], {
  'chosen-under-any-id': {
    description: 'a server treats its accepted value as chosen, although another id was chosen',
    invariants: [INVARIANT.stability],
    faults: [FAULT.messageLoss, FAULT.partitions, FAULT.lateDatagrams],
    replicaClass: class AnyId extends SmallMasterStoreReplica {
      /**
       * Called when a message names a chosen or accepted proposal only by its id. The correct
       * version returns the accepted value only if it was accepted under the message's instance and
       * proposal id.
       */
      protected override linkAcceptedUnder(): Link | null {
        return this.acceptorState.acceptedValue;
      }
    },
  },
  'reports-uncounted': {
    description: 'a server reports its own proposal as chosen, although another one was chosen',
    invariants: [INVARIANT.stability],
    servers: 5,
    faults: [FAULT.partitions],
    firstSeed: 412, // earlier seeds do not expose the bug
    replicaClass: class ReportsUncounted extends SmallMasterStoreReplica {
      #lastAccept: Accept | null = null;

      /** Called when the proposer sends a prepare or an accept to all acceptors. */
      protected override ask(message: PrepareOrAccept): void {
        if (message.type === 'accept') this.#lastAccept = message;
        super.ask(message);
      }

      /**
       * Called when the server moves on to the next instance. The bug: it announces its own last
       * proposal, without checking that this proposal is the chosen one.
       */
      protected override advanced(link: Link | null): void {
        super.advanced(link);
        if (this.#lastAccept?.instanceNumber !== this.instanceNumber - 1) return;
        const { instanceNumber, proposalId } = this.#lastAccept;
        this.sendToPeers({ type: 'chosen_id', instanceNumber, proposalId });
      }
    },
  },
});
