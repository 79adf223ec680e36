/**
 * Invariant 5: an acceptor's promised and accepted ids never decrease within an instance.
 *
 * It also checks that a server votes only where it may. After losing its disk, that is from the
 * instance `votesFrom` on; null means that it does not know that instance yet.
 */
import { isMembersLink } from '../../../beyond/store/members-link.ts';
import { compareProposalIds } from '../../../composable-paxos.ts';
import type { Invariant } from './invariant.ts';
import { formatOptionalId } from './links.ts';
import { type ChosenLink, type ObservedRun, perServer, type Server } from './observed-run.ts';

export const PROMISES_ONLY_GROW: Invariant = {
  number: 5,
  name: 'Promises only grow',
  sentence: 'within an instance, across crashes too; accepted ≤ promised on disk',
  paper: '"Paxos Made Simple", §2.2: P1a',
  watch(evidence) {
    /** The last instance in which each server promised or accepted, across restarts. */
    const votesOf = perServer(evidence, () => ({ upTo: 0 }));

    /** Checks that a rejoining server votes only in instances in which it has never voted. */
    const checkRejoin = (server: Server) => {
      const { votesFrom, instanceNumber, promisedId } = server.disk;
      const votes = votesOf(server);
      if (promisedId !== null) votes.upTo = Math.max(votes.upTo, instanceNumber);
      if (votesFrom === null || votesFrom > votes.upTo) return null;
      if (votesFrom === server.previousDisk.votesFrom) return null;
      return `it will vote from ${votesFrom} on, but has already voted in instance ${votes.upTo}`;
    };

    return {
      start: (_, server) => checkDisk(server) ?? checkRejoin(server),
      save: (_, server) => checkDisk(server) ?? checkRejoin(server),
      accept: ({ instanceNumber }, server) => checkMayVote(evidence, server, instanceNumber),
      promise: ({ instanceNumber, proposalId }, server) => {
        const { disk } = server;
        const isBelow =
          instanceNumber === disk.instanceNumber &&
          compareProposalIds(proposalId, disk.promisedId) < 0;
        const problem = isBelow
          ? `it has promised ${formatOptionalId(disk.promisedId)} before`
          : null;
        return checkMayVote(evidence, server, instanceNumber) ?? problem;
      },
      choose: (choice) => checkNameReuse(evidence, choice),
    };
  },
};

/** Checks that the stored ids never decrease, and that accepted is at most promised. */
function checkDisk({ previousDisk: lastDisk, disk }: Server): string | null {
  const { acceptedId, promisedId } = disk;
  if (compareProposalIds(acceptedId, promisedId) > 0) {
    const accepted = formatOptionalId(acceptedId);
    return `the disk says accepted ${accepted}, but promised ${formatOptionalId(promisedId)}`;
  }
  if (disk.instanceNumber !== lastDisk.instanceNumber) return null;
  if (compareProposalIds(promisedId, lastDisk.promisedId) < 0) {
    const previous = formatOptionalId(lastDisk.promisedId);
    return `the disk says promised ${formatOptionalId(promisedId)}, and it said ${previous} before`;
  }
  if (compareProposalIds(acceptedId, lastDisk.acceptedId) < 0) {
    const previous = formatOptionalId(lastDisk.acceptedId);
    return `the disk says accepted ${formatOptionalId(acceptedId)}, and it said ${previous} before`;
  }
  return null;
}

/** Checks that a server promises or accepts only in instances in which it has a vote. */
function checkMayVote(
  evidence: ObservedRun,
  { serverBit: bit, disk }: Server,
  instanceNumber: number,
) {
  if ((evidence.votersIn(instanceNumber).bits & bit) === 0) {
    return `it votes in instance ${instanceNumber}, where it is not a member`;
  }
  if (disk.votesFrom !== null && disk.votesFrom <= instanceNumber) return null;
  return `it has lost its state, and votes in instance ${instanceNumber} before regaining its vote`;
}

/** Checks that no server name is reused: the new server would lack the old one's promises. */
function checkNameReuse(
  { initialMembers: founders }: ObservedRun,
  { link, before, isAgain }: ChosenLink,
): string | null {
  if (isAgain || !isMembersLink(link) || before === null) return null;
  // `used` lists all names that were ever members. Before the first change, these are the initial
  // members.
  const { since = 0, used = founders, members } = before.membership ?? {};
  // A change that is based on an outdated membership has no effect.
  if (link.of !== since) return null;
  const isMember = (uid: string) => (members === undefined ? used.includes(uid) : uid in members);
  const reused = Object.keys(link.members).find((uid) => used.includes(uid) && !isMember(uid));
  return reused === undefined ? null : `the name ${reused} is reused for a new server`;
}
