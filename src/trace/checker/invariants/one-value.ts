/**
 * Invariant 4: within an instance, a proposal id is used for only one value.
 *
 * A server begins a round by sending a promise to itself, so that promise tells the checker the
 * round's proposal id.
 */
import type { Link } from '../../../chain.ts';
import type { ProposalId } from '../../../composable-paxos.ts';
import { compareIds } from '../specification.ts';
import { findProposalById } from './instances.ts';
import type { Invariant } from './invariant.ts';
import { formatLinks, formatOptionalId, isSameLink } from './links.ts';
import { INVARIANT } from './numbers.ts';
import { perServer } from './observed-run.ts';

export const ONE_VALUE_PER_ID: Invariant = {
  number: INVARIANT.oneValuePerId,
  name: 'An id is used once',
  sentence: 'no proposal id carries two values in an instance',
  paper: '"Paxos Made Simple", §2.2: different proposals have different numbers',
  watch(run) {
    /** The latest round that each server has begun, across restarts. */
    const latestRoundOf = perServer(run, () => ({
      instanceNumber: 0,
      id: null as ProposalId | null,
    }));

    const check = (instanceNumber: number, id: ProposalId | null, link: Link | null) => {
      if (id === null || link === null) return null;
      const proposal = findProposalById(run.instances.at(instanceNumber), id);
      if (proposal === null || isSameLink(proposal.link, link)) return null;
      const values = formatLinks(proposal.link, link).join(' and for ');
      const idText = formatOptionalId(id);
      return `in instance ${instanceNumber}, proposal id ${idText} is used both for ${values}`;
    };

    return {
      send: ({ message }) =>
        message.type === 'accept'
          ? check(message.instanceNumber, message.proposalId, message.proposalValue)
          : null,
      accept: ({ instanceNumber, proposalId, value }) => check(instanceNumber, proposalId, value),
      start: ({ state }) => check(state.instanceNumber, state.acceptedId, state.acceptedValue),
      /** Checks that a proposer never reuses an id, which could then carry a second value. */
      promise: ({ to, instanceNumber, proposalId }, server) => {
        if (to !== server.uid) return null;
        const round = latestRoundOf(server);
        const { id } = round;
        const isNewInstance = round.instanceNumber !== instanceNumber;
        round.instanceNumber = instanceNumber;
        round.id = proposalId;
        if (isNewInstance || compareIds(proposalId, id) > 0) return null;
        const earlier = `the server has begun a round with ${formatOptionalId(id)} before`;
        return `${earlier}, and now uses ${formatOptionalId(proposalId)} instead of a higher id`;
      },
    };
  },
};
