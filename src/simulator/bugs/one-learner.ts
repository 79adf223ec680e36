/**
 * Broken on purpose: key-value servers that use a distinguished learner. Each class has one bug.
 *
 * The master is the only learner: it counts the acceptances, and announces only the id of the
 * chosen proposal (`chosen_id`).
 */
import type { Link } from '../../chain.ts';
import type { Accept, PrepareOrAccept } from '../../messages.ts';
import { INVARIANT } from '../../trace/checker/invariants/numbers.ts';
import { FAULT } from '../schedules/fault-names.ts';
import { SmallMasterStoreReplica } from '../world/replicas.ts';
import { defineBugs } from './bug.ts';

export const SINGLE_LEARNER_BUGS = defineBugs(['leases', 'store'], {
  'chosen-under-any-id': {
    description: 'a server treats its accepted value as chosen, although another id was chosen',
    invariants: [INVARIANT.stability],
    firstSeed: 107, // earlier seeds do not expose the bug
    faults: [FAULT.messageLoss, FAULT.partitions, FAULT.lateDatagrams],
    replicaClass: class AnyId extends SmallMasterStoreReplica {
      /** Returns the accepted value, under whichever instance and proposal id it was accepted. */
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

      protected override ask(message: PrepareOrAccept): void {
        if (message.type === 'accept') this.#lastAccept = message;
        super.ask(message);
      }

      /** Announces its own last proposal, without checking that this is the chosen one. */
      protected override advanced(link: Link | null): void {
        super.advanced(link);
        if (this.#lastAccept?.instanceNumber !== this.instanceNumber - 1) return;
        const { instanceNumber, proposalId } = this.#lastAccept;
        this.sendToPeers({ type: 'chosen_id', instanceNumber, proposalId });
      }
    },
  },
});
