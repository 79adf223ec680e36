/**
 * Broken on purpose: stores whose master is the only learner, each with one bug in that layer.
 *
 * A *break* is a deliberate bug, and the field `breaks` describes it. With a single learner, the
 * master counts the acceptances, and announces only the id of the chosen proposal (`chosen_id`).
 */
import type { Link } from '../../../chain.ts';
import type { Accept, PrepareOrAccept } from '../../../messages.ts';
import { SmallMasterStoreReplica } from '../replicas.ts';
import { defineBugs } from './layers.ts';

/** The single-learner breaks. Each lists the invariants that it may violate first. */
export const SINGLE_LEARNER_BUGS = defineBugs(['leases', 'store'], {
  'chosen-under-any-id': {
    breaks: 'a server treats its accepted value as chosen, although another id was chosen',
    invariants: [2],
    faults: ['loss', 'cuts', 'lateness'],
    replicaClass: class AnyId extends SmallMasterStoreReplica {
      /** Should return the accepted value only if its id is the announced one. */
      protected override linkAcceptedUnder(): Link | null {
        return this.acceptorState.acceptedValue;
      }
    },
  },
  'reports-uncounted': {
    breaks: 'a server reports its own proposal as chosen, although another one was',
    invariants: [2],
    servers: 5,
    faults: ['cuts'],
    firstSeed: 412,
    replicaClass: class ReportsUncounted extends SmallMasterStoreReplica {
      #lastAccept: Accept | null = null;

      /** Sends a prepare or an accept to all acceptors. */
      protected override ask(message: PrepareOrAccept): void {
        if (message.type === 'accept') this.#lastAccept = message;
        super.ask(message);
      }

      /** Called when the next instance opens, whichever proposal was chosen. */
      protected override advanced(link: Link | null): void {
        super.advanced(link);
        if (this.#lastAccept?.instanceNumber !== this.instanceNumber - 1) return;
        const { instanceNumber, proposalId } = this.#lastAccept;
        this.sendToPeers({ type: 'chosen_id', instanceNumber, proposalId });
      }
    },
  },
});
