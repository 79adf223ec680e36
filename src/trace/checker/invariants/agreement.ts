/** Invariant 1: at most one value is chosen in each instance. */
import type { Link } from '../../../chain.ts';
import type { ProposalId } from '../../../composable-paxos.ts';
import { findProposal } from './instances.ts';
import type { Invariant } from './invariant.ts';
import { formatLinks, isSameLink } from './links.ts';
import { INVARIANT } from './numbers.ts';

export const AGREEMENT: Invariant = {
  number: INVARIANT.agreement,
  name: 'Agreement',
  sentence:
    'for an instance at most one value is ever chosen (a quorum accepted the same proposal id)',
  paper: '"Paxos Made Simple", §2.1: only a single value is chosen',
  watch(run) {
    /** Checks that a quorum has not accepted `link` under `id` after another link was chosen. */
    const check = (instanceNumber: number, id: ProposalId | null, link: Link | null) => {
      const instance = run.instances.at(instanceNumber);
      const { chosen } = instance;
      if (id === null || link === null || chosen === null || isSameLink(chosen, link)) return null;
      const proposal = findProposal(instance, id, link);
      if (proposal === null || !run.isAcceptedByQuorum(proposal, instanceNumber)) return null;
      const values = formatLinks(chosen, link).join(' and now ');
      return `in instance ${instanceNumber} a quorum accepted ${values}`;
    };
    return {
      accept: ({ instanceNumber, proposalId, value }) => check(instanceNumber, proposalId, value),
      // A server that starts may load an acceptance from its disk.
      start: ({ state }) => check(state.instanceNumber, state.acceptedId, state.acceptedValue),
    };
  },
};
