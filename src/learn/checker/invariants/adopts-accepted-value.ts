/**
 * Invariant 12: a proposer proposes only the value that its promises allow (P2c).
 *
 * P2c: if any promise reports an accepted value, the proposer is *bound* to the one with the
 * highest proposal id. The *reserved number* is proposal number 1, with which the lease holder (the
 * master) skips phase 1.
 */

import type { EventOf } from '../../../beyond/trace/events.ts';
import { askerOf, type Link, type LinkId } from '../../../chain.ts';
import {
  compareProposalIds,
  type ProposalId,
  RESERVED_NUMBER,
  type Uid,
} from '../../../composable-paxos.ts';
import type { Promised } from '../../../messages.ts';
import type { Invariant } from './invariant.ts';
import { describeLink, formatOptionalId, isSameLink } from './links.ts';
import { countSetBits, type ObservedRun, perServer, type Server } from './observed-run.ts';

export const ADOPTS_ACCEPTED_VALUE: Invariant = {
  number: 12,
  name: 'Bound',
  sentence:
    'a proposer has promises from a quorum, and proposes the value to which they bind it; ' +
    'only the holder of the lease uses the reserved number',
  paper: '"Paxos Made Simple", §2.2: P2c',
  watch(evidence) {
    const proposerOf = perServer(evidence, () => new Proposer(evidence));
    return {
      start: (_, server) => proposerOf(server).start(),
      // If events are missing before a resumed trace, the current round is unknown.
      resume: (_, server) => (server.lastStartKind === 'gap' ? proposerOf(server).start() : null),
      promise: ({ to, instanceNumber, proposalId }, server) =>
        to === server.uid ? proposerOf(server).begin(server, instanceNumber, proposalId) : null,
      receive: ({ from, message }, server) =>
        from !== null && message.type === 'promise'
          ? proposerOf(server).receivePromise(from, message)
          : null,
      lead: (event, server) =>
        event.proposalId.number === RESERVED_NUMBER ? proposerOf(server).lead(server, event) : null,
      send: ({ message }, server) => {
        if (message.type !== 'accept') return null;
        const { instanceNumber, proposalId, proposalValue } = message;
        return proposerOf(server).propose(server, instanceNumber, proposalId, proposalValue);
      },
      /** A single server sends no accept message, so its own acceptance is its proposal. */
      accept: ({ from, instanceNumber, proposalId, value }, server) => {
        const isAlone = evidence.votersIn(instanceNumber).listeners === 1;
        if (from !== server.uid || !isAlone) return null;
        return proposerOf(server).propose(server, instanceNumber, proposalId, value);
      },
    };
  },
};

/** A proposer's current round: the promises received, and the highest acceptance in them. */
interface Round {
  readonly instanceNumber: number;
  readonly id: ProposalId;
  /** One bit for each server that has promised, including the proposer itself. */
  promisedBy: number;
  highestId: ProposalId | null;
  highestLink: Link | null;
  hasProposed: boolean;
}

/** A proposer: its round, and what it may propose in it. */
class Proposer {
  readonly #evidence: ObservedRun;
  #round: Round | null = null;
  /** The common part of all link ids that it has made since its start; null if there are none. */
  #linkIdPrefix: string | null = null;

  constructor(evidence: ObservedRun) {
    this.#evidence = evidence;
  }

  start(): null {
    this.#round = null;
    this.#linkIdPrefix = null;
    return null;
  }

  /** Starts a round. The proposer's own promise is the first, and counts like the others. */
  begin({ disk, serverBit: bit }: Server, instanceNumber: number, id: ProposalId): null {
    const isSameInstance = disk.instanceNumber === instanceNumber;
    const highestId = isSameInstance ? disk.acceptedId : null;
    const highestLink = isSameInstance ? disk.acceptedValue : null;
    this.#round = {
      instanceNumber,
      id,
      promisedBy: bit,
      highestId,
      highestLink,
      hasProposed: false,
    };
    return null;
  }

  receivePromise(from: Uid, promise: Promised): null {
    const round = this.#round;
    if (round === null || round.hasProposed) return null;
    if (round.instanceNumber !== promise.instanceNumber) return null;
    if (compareProposalIds(round.id, promise.proposalId) !== 0) return null;
    round.promisedBy |= this.#evidence.servers.get(from)?.serverBit ?? 0;
    if (compareProposalIds(promise.lastAcceptedId, round.highestId) <= 0) return null;
    round.highestId = promise.lastAcceptedId;
    round.highestLink = promise.lastAcceptedValue;
    return null;
  }

  /** The reserved number needs no promises, but the chain must name the server as lease holder. */
  lead(server: Server, { instanceNumber, proposalId: id }: EventOf<'lead'>): string | null {
    this.#round = {
      instanceNumber,
      id,
      promisedBy: 0,
      highestId: null,
      highestLink: null,
      hasProposed: false,
    };
    const { uid, disk, instanceAfterTraceGap: resumedIn } = server;
    const { before } = this.#evidence.instances.at(instanceNumber);
    if (disk.instanceNumber === instanceNumber && disk.promisedId !== null) {
      const promised = `has promised ${formatOptionalId(disk.promisedId)} in this instance`;
      return `it uses the reserved number, but ${promised}`;
    }
    if (before === null) return null;
    const { lease } = before;
    if (lease?.holder !== uid) {
      return `it uses the reserved number, but ${lease?.holder ?? 'nobody'} holds the lease`;
    }
    // The server must have requested the lease since its last start. That cannot be checked if its
    // trace begins in the middle of a run (`instanceAfterTraceGap` is above 0).
    if (resumedIn > 0 || linkIdPrefix(lease.id) === this.#linkIdPrefix) return null;
    const staleLease = `the lease ${lease.id}, which it did not ask for in this run`;
    return `it uses the reserved number for ${staleLease}`;
  }

  /** The first proposal of a round must be the value that the promises of this round demand. */
  propose(server: Server, instanceNumber: number, id: ProposalId, link: Link): string | null {
    const round = this.#round;
    const isCurrentRound =
      round?.instanceNumber === instanceNumber && compareProposalIds(round.id, id) === 0;
    if (!isCurrentRound) {
      // The round may have begun before the server's trace did.
      if (instanceNumber <= server.instanceAfterTraceGap) return null;
      return `it proposes under ${formatOptionalId(id)}, which is not its present round`;
    }
    if (round.hasProposed) return null; // repeated; a different value violates invariant 4

    round.hasProposed = true;
    const { highestLink, highestId, promisedBy } = round;
    // The server proposes a link that it has created itself.
    if (highestLink === null && askerOf(link) === server.uid)
      this.#linkIdPrefix = linkIdPrefix(link.id);
    if (id.number === RESERVED_NUMBER) return null;
    const { bits, count, quorum } = this.#evidence.votersIn(instanceNumber);
    const promises = countSetBits(promisedBy & bits);
    if (promises < quorum) return `it proposes with the promises of ${promises} of ${count}`;
    if (highestLink === null || isSameLink(highestLink, link)) return null;
    const acceptedUnder = formatOptionalId(highestId);
    const bound = `bound to ${describeLink(highestLink)}, accepted under ${acceptedUnder}`;
    return `it proposes ${describeLink(link)} and is ${bound}`;
  }
}

/** The part that all link ids of a server have in common until it restarts. */
function linkIdPrefix(id: LinkId): string {
  return id.slice(0, id.lastIndexOf('-'));
}
