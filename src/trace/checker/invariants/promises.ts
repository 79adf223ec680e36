/**
 * Invariant 5: an acceptor's promised and accepted ids never decrease within an instance.
 *
 * The invariant also checks that a server votes (promises or accepts) only where it is allowed to.
 */
import { isMembersLink } from '../../../store/messages/members-link.ts';
import { compareIds } from '../specification.ts';
import type { Invariant } from './invariant.ts';
import { formatOptionalId } from './links.ts';
import { INVARIANT } from './numbers.ts';
import { type ChosenLink, type ObservedRun, perServer, type Server } from './observed-run.ts';

export const PROMISES_ONLY_GROW: Invariant = {
  number: INVARIANT.promisesOnlyGrow,
  name: 'A promise is kept',
  sentence:
    "an acceptor's promised and accepted ids never decrease within an instance, " +
    'even across crashes, and accepted ≤ promised on disk',
  paper: '"Paxos Made Simple", §2.2: P1a',
  watch(run) {
    /** The last instance in which each server promised or accepted, across restarts. */
    const lastVoteOf = perServer(run, () => ({ instanceNumber: 0 }));

    /** Checks that a rejoining server resumes voting only after the last instance it voted in. */
    const checkRejoin = (server: Server) => {
      const { votesFrom, instanceNumber, promisedId } = server.disk;
      const lastVote = lastVoteOf(server);
      if (promisedId !== null)
        lastVote.instanceNumber = Math.max(lastVote.instanceNumber, instanceNumber);
      if (votesFrom === null || votesFrom > lastVote.instanceNumber) return null;
      if (votesFrom === server.previousDisk.votesFrom) return null;
      return (
        `server ${server.uid} rejoins and will vote from instance ${votesFrom} on, ` +
        `but it had already voted in instance ${lastVote.instanceNumber} before it lost its state`
      );
    };

    return {
      start: (_, server) => checkDisk(server) ?? checkRejoin(server),
      save: (_, server) => checkDisk(server) ?? checkRejoin(server),
      accept: ({ instanceNumber }, server) => checkMayVote(run, server, instanceNumber),
      promise: ({ instanceNumber, proposalId }, server) => {
        const { disk } = server;
        const isBelow =
          instanceNumber === disk.instanceNumber && compareIds(proposalId, disk.promisedId) < 0;
        const problem = isBelow
          ? `server ${server.uid} promises ${formatOptionalId(proposalId)}, ` +
            `although it has already promised the higher id ${formatOptionalId(disk.promisedId)}`
          : null;
        return checkMayVote(run, server, instanceNumber) ?? problem;
      },
      choose: (chosenLink) => checkNameReuse(run, chosenLink),
    };
  },
};

/** Checks that the stored ids never decrease, and that accepted is at most promised. */
function checkDisk({ uid, previousDisk, disk }: Server): string | null {
  const { acceptedId, promisedId } = disk;
  if (compareIds(acceptedId, promisedId) > 0) {
    const accepted = formatOptionalId(acceptedId);
    const promised = formatOptionalId(promisedId);
    return `the accepted id ${accepted} on the disk of ${uid} is above its promised id ${promised}`;
  }
  if (disk.instanceNumber !== previousDisk.instanceNumber) return null;
  if (compareIds(promisedId, previousDisk.promisedId) < 0) {
    const previous = formatOptionalId(previousDisk.promisedId);
    const current = promisedId === null ? 'no promise' : formatOptionalId(promisedId);
    return `the server had saved the promise ${previous}, but now remembers ${current}`;
  }
  if (compareIds(acceptedId, previousDisk.acceptedId) < 0) {
    const previous = formatOptionalId(previousDisk.acceptedId);
    const current = formatOptionalId(acceptedId);
    return `the accepted id on the disk of ${uid} has decreased from ${previous} to ${current}`;
  }
  return null;
}

/** Checks that a server promises or accepts only in instances in which it has a vote. */
function checkMayVote(run: ObservedRun, { uid, serverBit, disk }: Server, instanceNumber: number) {
  const { bits } = run.votersIn(instanceNumber);
  if ((bits & serverBit) === 0) {
    return (
      'this invariant also limits who may promise or accept: ' +
      `server ${uid} votes in instance ${instanceNumber}, where it is not a voting member`
    );
  }
  if (disk.votesFrom !== null && disk.votesFrom <= instanceNumber) return null;
  return (
    `server ${uid} has lost its state, ` +
    `and votes in instance ${instanceNumber} before regaining its vote`
  );
}

/** Checks that no server name is reused: the new server would lack the old one's promises. */
function checkNameReuse(
  { initialMembers }: ObservedRun,
  { link, before, isAgain }: ChosenLink,
): string | null {
  // Only a link that changes the membership can introduce a name.
  if (isAgain || !isMembersLink(link) || before === null) return null;
  // Before the first change, the used names are those of the initial members.
  const { since = 0, used = initialMembers, members } = before.membership ?? {};
  // A change that is based on an outdated membership has no effect.
  if (link.of !== since) return null;
  const isMember = (uid: string) => (members === undefined ? used.includes(uid) : uid in members);
  const reused = Object.keys(link.members).find((uid) => used.includes(uid) && !isMember(uid));
  if (reused === undefined) return null;
  return `a membership change adds ${reused}, the name of a removed server: expected a new name`;
}
