/**
 * Invariant 1: at most one value is chosen in each instance.
 *
 * A value is a *link*, an entry of the replicated log. `evidence` holds what the checker has
 * derived from the trace so far: see `observed-run.ts`.
 */
import type { Link } from '../../../chain.ts';
import type { ProposalId } from '../../../composable-paxos.ts';
import { findProposalById } from './instances.ts';
import type { Invariant } from './invariant.ts';
import { describeLink, isSameLink } from './links.ts';

export const AGREEMENT: Invariant = {
  number: 1,
  name: 'Agreement',
  sentence:
    'for an instance at most one value is ever chosen (a quorum accepted the same proposal id)',
  paper: '"Paxos Made Simple", §2.1: only a single value is chosen',
  watch(evidence) {
    const check = (instanceNumber: number, id: ProposalId | null, link: Link | null) => {
      const instance = evidence.instances.at(instanceNumber);
      const { chosen } = instance;
      if (id === null || link === null || chosen === null || isSameLink(chosen, link)) return null;
      const proposal = findProposalById(instance, id);
      if (proposal === null || !evidence.isAcceptedByQuorum(proposal, instanceNumber)) return null;
      const values = `${describeLink(chosen)} and now ${describeLink(link)}`;
      return `in instance ${instanceNumber} a quorum accepted ${values}`;
    };
    return {
      accept: ({ instanceNumber, proposalId, value }) => check(instanceNumber, proposalId, value),
      start: ({ state }) => check(state.instanceNumber, state.acceptedId, state.acceptedValue),
    };
  },
};
