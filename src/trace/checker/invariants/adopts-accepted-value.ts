/**
 * Invariant 12: a proposer proposes only the value that the promises it received allow.
 *
 * If any promise of its quorum reports an accepted value, the proposer is *bound* to the one with
 * the highest proposal id: it must adopt that value. Any quorum of the received promises will do,
 * because a layer may drop a promise, or handle it late.
 */

import { askerOf, type Link, type LinkId } from '../../../chain.ts';
import type { ProposalId, Uid } from '../../../composable-paxos.ts';
import type { Promised } from '../../../messages.ts';
import type { EventOf } from '../../events.ts';
import { compareIds, RESERVED_NUMBER } from '../specification.ts';
import type { Invariant } from './invariant.ts';
import { formatLinks, formatOptionalId, isSameLink } from './links.ts';
import { INVARIANT } from './numbers.ts';
import { type ObservedRun, perServer, type Server } from './observed-run.ts';

export const ADOPTS_ACCEPTED_VALUE: Invariant = {
  number: INVARIANT.adoptsAcceptedValue,
  name: 'A majority decides, and an accepted value is adopted',
  sentence:
    'a proposer has promises from a quorum, and proposes the value to which they bind it; ' +
    'only the holder of the lease uses the reserved number',
  paper: '"Paxos Made Simple", §2.2: P2c',
  watch(run) {
    const proposerOf = perServer(run, () => new ProposerChecker(run));
    return {
      start: (_, server) => proposerOf(server).reset(),
      // After a gap, the current round is unknown.
      resume: (_, server) => (server.lastStartKind === 'gap' ? proposerOf(server).reset() : null),
      // A server begins a round by promising to itself.
      promise: ({ to, instanceNumber, proposalId }, server) =>
        to === server.uid
          ? proposerOf(server).beginRound(server, instanceNumber, proposalId)
          : null,
      receive: ({ from, message }, server) =>
        from !== null && message.type === 'promise'
          ? proposerOf(server).recordPromise(from, message)
          : null,
      lead: (event, server) =>
        event.proposalId.number === RESERVED_NUMBER
          ? proposerOf(server).checkReservedRound(server, event)
          : null,
      send: ({ message }, server) => {
        if (message.type !== 'accept') return null;
        const { instanceNumber, proposalId, proposalValue } = message;
        return proposerOf(server).checkProposal(server, instanceNumber, proposalId, proposalValue);
      },
      /** A cluster of one server sends no accept message, so check its acceptance instead. */
      accept: ({ from, instanceNumber, proposalId, value }, server) => {
        const { listeners } = run.votersIn(instanceNumber);
        if (from !== server.uid || listeners !== 1) return null;
        return proposerOf(server).checkProposal(server, instanceNumber, proposalId, value);
      },
    };
  },
};

/** What a promise reports that its sender has accepted. */
type Report = Pick<Promised, 'lastAcceptedId' | 'lastAcceptedValue'>;
const NOTHING_ACCEPTED: Report = { lastAcceptedId: null, lastAcceptedValue: null };

/** A proposer's current round, and the promises that it has received. */
interface Round {
  readonly instanceNumber: number;
  readonly id: ProposalId;
  /** The report of each server that has promised, the proposer included, by its `serverBit`. */
  readonly reports: Map<number, Report>;
  hasProposed: boolean;
}

/** Follows one server's current round, and checks the server's proposals against that round. */
class ProposerChecker {
  readonly #run: ObservedRun;
  #round: Round | null = null;
  /**
   * The prefix shared by all link ids that the server has created since its last start. Null until
   * the server proposes such a link.
   */
  #linkIdPrefix: string | null = null;

  constructor(run: ObservedRun) {
    this.#run = run;
  }

  reset(): null {
    this.#round = null;
    this.#linkIdPrefix = null;
    return null;
  }

  /**
   * Starts a round. The proposer's own promise is the first, and counts like the others. It reports
   * what the proposer has accepted according to `disk`, its saved state.
   */
  beginRound({ disk, serverBit }: Server, instanceNumber: number, id: ProposalId): null {
    const report =
      disk.instanceNumber === instanceNumber
        ? { lastAcceptedId: disk.acceptedId, lastAcceptedValue: disk.acceptedValue }
        : NOTHING_ACCEPTED;
    const reports = new Map([[serverBit, report]]);
    this.#round = { instanceNumber, id, reports, hasProposed: false };
    return null;
  }

  recordPromise(from: Uid, promise: Promised): null {
    const round = this.#round;
    if (round === null || round.hasProposed) return null;
    if (round.instanceNumber !== promise.instanceNumber) return null;
    if (compareIds(round.id, promise.proposalId) !== 0) return null;
    const serverBit = this.#run.servers.get(from)?.serverBit ?? 0;
    round.reports.set(serverBit, higherOf(round.reports.get(serverBit) ?? promise, promise));
    return null;
  }

  /** Checks a round with the reserved number. It needs no promises, but it needs the lease. */
  checkReservedRound(
    server: Server,
    { instanceNumber, proposalId }: EventOf<'lead'>,
  ): string | null {
    this.#round = { instanceNumber, id: proposalId, reports: new Map(), hasProposed: false };
    const { uid, disk, instanceAfterTraceGap } = server;
    const { before } = this.#run.instances.at(instanceNumber);
    if (disk.instanceNumber === instanceNumber && disk.promisedId !== null) {
      const promised = `has promised ${formatOptionalId(disk.promisedId)} in this instance`;
      return `${uid} skips phase 1 with the reserved proposal number, but ${promised}`;
    }
    if (before === null) return null;
    const { lease } = before;
    if (lease?.holder !== uid) {
      const holder = lease?.holder ?? 'nobody';
      return `${uid} skips phase 1, which only the master may do, but ${holder} holds the lease`;
    }
    // The server must have requested the lease since its last start. That cannot be checked if its
    // trace begins in the middle of a run.
    const hasTraceGap = instanceAfterTraceGap > 0;
    if (hasTraceGap || linkIdPrefix(lease.id) === this.#linkIdPrefix) return null;
    const staleLease = `the lease ${lease.id}, which it has not requested since its last start`;
    return `${uid} skips phase 1 under ${staleLease}`;
  }

  /** Checks that the first proposal of a round has the value that the round's promises demand. */
  checkProposal(server: Server, instanceNumber: number, id: ProposalId, link: Link): string | null {
    const round = this.#round;
    const isCurrentRound =
      round?.instanceNumber === instanceNumber && compareIds(round.id, id) === 0;
    if (!isCurrentRound) {
      // The round may have begun before the server's trace did.
      if (instanceNumber <= server.instanceAfterTraceGap) return null;
      return `${server.uid} proposes under ${formatOptionalId(id)}, which is not its current round`;
    }
    // This is a retransmission. `one-value.ts` checks that its value is the same.
    if (round.hasProposed) return null;

    round.hasProposed = true;
    const reports = [...round.reports.values()];
    const reportsOfLink = reports.filter(
      ({ lastAcceptedValue }) => lastAcceptedValue !== null && isSameLink(lastAcceptedValue, link),
    );
    // If the server proposes a link that it has just created, remember the prefix of its id.
    if (reportsOfLink.length === 0 && askerOf(link) === server.uid)
      this.#linkIdPrefix = linkIdPrefix(link.id);
    if (id.number === RESERVED_NUMBER) return null;
    const { bits, count, quorum } = this.#run.votersIn(instanceNumber);
    const highest = reports.reduce(higherOf, NOTHING_ACCEPTED);
    const promiseCount = countPromisesUpTo(highest, round, bits);
    if (promiseCount < quorum) {
      const promises = `promises from only ${promiseCount} of ${count} voters`;
      return `${server.uid} proposes with ${promises}, but needs ${quorum}`;
    }
    // The link is allowed if a quorum reports nothing above the highest report of that link. For a
    // link that no promise reports, the quorum must report nothing at all.
    const highestOfLink = reportsOfLink.reduce(higherOf, NOTHING_ACCEPTED);
    const isAllowed = countPromisesUpTo(highestOfLink, round, bits) >= quorum;
    if (isAllowed || highest.lastAcceptedValue === null) return null;
    const acceptedUnder = formatOptionalId(highest.lastAcceptedId);
    const [proposed, accepted] = formatLinks(link, highest.lastAcceptedValue);
    const bound = `bound to ${accepted}, accepted under ${acceptedUnder}`;
    return `${server.uid} proposes ${proposed}, but is ${bound}`;
  }
}

/** Returns the report with the higher proposal id, or `a` if the ids are equal. */
function higherOf(a: Report, b: Report): Report {
  return compareIds(b.lastAcceptedId, a.lastAcceptedId) > 0 ? b : a;
}

/** Counts the voters whose promises report no higher proposal id than `limit` does. */
function countPromisesUpTo(limit: Report, { reports }: Round, voterBits: number): number {
  return [...reports].filter(
    ([serverBit, { lastAcceptedId }]) =>
      (serverBit & voterBits) !== 0 && compareIds(lastAcceptedId, limit.lastAcceptedId) <= 0,
  ).length;
}

/** Returns the part that all link ids of a server have in common until the server restarts. */
function linkIdPrefix(id: LinkId): string {
  return id.slice(0, id.lastIndexOf('-'));
}
