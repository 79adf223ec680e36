/**
 * Invariant 3: only a requested value is chosen.
 *
 * Clients request most values. Servers request the others themselves: the lease that makes a server
 * the master, and the expiry of a lock in the key-value store.
 *
 * The checker learns of requests from the servers' traces. It skips the check if the request may be
 * missing from the traces, or may have been evicted from the checker's memory.
 */
import { askerOf, isLease } from '../../../chain.ts';
import type { Invariant } from './invariant.ts';
import { formatLink } from './links.ts';
import { INVARIANT } from './numbers.ts';

export const VALIDITY: Invariant = {
  number: INVARIANT.validity,
  name: 'Validity',
  sentence:
    'a chosen value was requested by a client, ' +
    'or is a lease or a lock expiry that a server requested',
  paper: '"Paxos Made Simple", §2.1: only a value that has been proposed may be chosen',
  watch: (run) => ({
    choose: ({ link, isAgain }) => {
      // A link that is chosen again was checked the first time, and a read carries no value.
      if (isAgain || 'read' in link) return null;
      const asker = run.servers.get(askerOf(link));
      if (asker !== undefined) {
        const { requestCounts, isTraced, instanceAfterTraceGap } = asker;
        // The request may be missing from the traces, or from the checker's memory.
        if (!isTraced || (isLease(link) && instanceAfterTraceGap > 0)) return null;
        if (!isLease(link) && (run.hasTraceGap || requestCounts.hasEvicted)) return null;
        const asked = requestCounts.countsOfLink(link)?.asked ?? 0;
        // All leases of a server share one pair of counts, so compare the totals.
        const wasRequested = isLease(link)
          ? requestCounts.leases.chosen <= requestCounts.leases.asked
          : asked > 0;
        if (wasRequested) return null;
      }
      return `${formatLink(link)} was chosen, but no client or server had requested it`;
    },
  }),
};
