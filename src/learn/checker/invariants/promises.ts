import { isMembers } from '../../../beyond/store/members-link.ts';
import { compareProposalIds } from '../../../composable-paxos.ts';
import { type Choice, type Evidence, ofEach, type Server } from './evidence.ts';
import type { Invariant } from './invariant.ts';
import { show } from './links.ts';

export const PROMISES: Invariant = {
  number: 5,
  name: 'Promises only grow',
  sentence: 'within an instance, across crashes too; accepted ≤ promised on disk',
  paper: '"Paxos Made Simple", §2.2: P1a',
  watch(evidence) {
    /** The last instance in which each server promised or accepted, across restarts. */
    const votesOf = ofEach(evidence, () => ({ upTo: 0 }));

    /** Checks that a rejoining server votes only in instances in which it has never voted. */
    const regained = (server: Server) => {
      const { votesFrom, instanceNumber, promisedId } = server.disk;
      const votes = votesOf(server);
      if (promisedId !== null) votes.upTo = Math.max(votes.upTo, instanceNumber);
      if (votesFrom === null || votesFrom > votes.upTo) return null;
      if (votesFrom === server.lastDisk.votesFrom) return null;
      return `it will vote from ${votesFrom} on, but has already voted in instance ${votes.upTo}`;
    };

    return {
      start: (_, server) => onDisk(server) ?? regained(server),
      save: (_, server) => onDisk(server) ?? regained(server),
      accept: ({ instanceNumber }, server) => mayVote(evidence, server, instanceNumber),
      promise: ({ instanceNumber, proposalId }, server) => {
        const { disk } = server;
        const isBelow =
          instanceNumber === disk.instanceNumber &&
          compareProposalIds(proposalId, disk.promisedId) < 0;
        const why = isBelow ? `it has promised ${show(disk.promisedId)} before` : null;
        return mayVote(evidence, server, instanceNumber) ?? why;
      },
      choose: (choice) => givenTwice(evidence, choice),
    };
  },
};

/** Checks that the stored ids never decrease, and that accepted is at most promised. */
function onDisk({ lastDisk, disk }: Server): string | null {
  const { acceptedId, promisedId } = disk;
  if (compareProposalIds(acceptedId, promisedId) > 0) {
    return `the disk says accepted ${show(acceptedId)}, but promised ${show(promisedId)}`;
  }
  if (disk.instanceNumber !== lastDisk.instanceNumber) return null;
  if (compareProposalIds(promisedId, lastDisk.promisedId) < 0) {
    const then = show(lastDisk.promisedId);
    return `the disk says promised ${show(promisedId)}, and it said ${then} before`;
  }
  if (compareProposalIds(acceptedId, lastDisk.acceptedId) < 0) {
    const then = show(lastDisk.acceptedId);
    return `the disk says accepted ${show(acceptedId)}, and it said ${then} before`;
  }
  return null;
}

/** Checks that a server promises or accepts only in instances in which it has a vote. */
function mayVote(evidence: Evidence, { bit, disk }: Server, instanceNumber: number) {
  if ((evidence.votersIn(instanceNumber).bits & bit) === 0) {
    return `it votes in instance ${instanceNumber}, where it is not a member`;
  }
  if (disk.votesFrom !== null && disk.votesFrom <= instanceNumber) return null;
  return `it has lost its state, and votes in instance ${instanceNumber} before regaining its vote`;
}

/** Checks that no server name is reused: the new server would lack the old one's promises. */
function givenTwice({ founders }: Evidence, { link, before, isAgain }: Choice): string | null {
  if (isAgain || !isMembers(link) || before === null) return null;
  const { since = 0, used = founders, members } = before.membership ?? {};
  if (link.of !== since) return null;
  const isMember = (uid: string) => (members === undefined ? used.includes(uid) : uid in members);
  const twice = Object.keys(link.members).find((uid) => used.includes(uid) && !isMember(uid));
  return twice === undefined ? null : `the name ${twice} is reused for a new server`;
}
