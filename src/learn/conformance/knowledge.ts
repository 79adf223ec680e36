/** Works out from the transcript what the server under test can know about the chain. */
import { applyLink, type ChainState, chainOf, EMPTY_CHAIN, type Link } from '../../chain.ts';
import { compareProposalIds, type ProposalId, type Uid } from '../../composable-paxos.ts';
import { isRecord } from '../../validation/shapes.ts';
import {
  type EntryOf,
  inInstance,
  receivedByServer,
  sentByServer,
  TESTED_UID,
  type Transcript,
} from './transcript.ts';

/** A proposal that `voter` has accepted, or may have accepted. */
export interface Vote {
  readonly voter: Uid;
  readonly id: ProposalId;
  readonly link: Link;
}

/**
 * Returns the votes that the server can know of, given the messages of one instance. The server may
 * have accepted any proposal that it has seen in an `accept`, without telling anyone.
 */
export function votesIn(instanceMessages: Transcript): Vote[] {
  const proposals = [
    ...receivedByServer(instanceMessages, 'accept', 'accepted'),
    ...sentByServer(instanceMessages, 'accept', 'accepted'),
  ];
  const announced = proposals.map(({ kind, peer, message }) => ({
    voter: kind === 'received' && message.type === 'accepted' ? peer : TESTED_UID,
    id: message.proposalId,
    link: message.proposalValue,
  }));
  const promises = [
    ...receivedByServer(instanceMessages, 'promise'),
    ...sentByServer(instanceMessages, 'promise'),
  ];
  const reported = promises.flatMap(({ kind, peer, message }) => {
    const { lastAcceptedId, lastAcceptedValue } = message;
    return lastAcceptedId === null || lastAcceptedValue === null
      ? []
      : [
          {
            voter: kind === 'sent' ? TESTED_UID : peer,
            id: lastAcceptedId,
            link: lastAcceptedValue,
          },
        ];
  });
  return [...announced, ...reported];
}

/**
 * Finds a promise which proves that the server did not accept proposal `id`: a promise for a higher
 * id that reports no acceptance, or one below `id`.
 */
export function findPromiseRulingOutVote(
  instanceMessages: Transcript,
  id: ProposalId,
): EntryOf<'promise'> | undefined {
  return sentByServer(instanceMessages, 'promise').find(({ message }) => {
    const isPromiseLater = compareProposalIds(id, message.proposalId) < 0;
    return isPromiseLater && compareProposalIds(message.lastAcceptedId, id) < 0;
  });
}

/**
 * Returns the link that a quorum has accepted under one id, or null if the server cannot tell.
 *
 * The server's own votes are a guess: each proposal that it saw in an `accept` counts as accepted,
 * unless one of its promises rules that out. So several ids may appear to have a quorum. Taking the
 * highest is safe: if any link is chosen, every proposal with a higher id carries that link.
 */
export function chosenLink(instanceMessages: Transcript, quorum: number): Link | null {
  const votes = votesIn(instanceMessages)
    .filter(
      ({ voter, id }) =>
        voter !== TESTED_UID || findPromiseRulingOutVote(instanceMessages, id) === undefined,
    )
    .sort((a, b) => compareProposalIds(b.id, a.id));
  const chosen = votes.find(({ id }) => {
    const sameId = votes.filter((vote) => compareProposalIds(vote.id, id) === 0);
    return new Set(sameId.map(({ voter }) => voter)).size >= quorum;
  });
  return chosen?.link ?? null;
}

/**
 * Returns the state that the links before an instance produce, or null if the server cannot know
 * it.
 */
export function knownChain(
  transcript: Transcript,
  instanceNumber: number,
  quorum: number,
): ChainState | null {
  if (instanceNumber === 1) return EMPTY_CHAIN;
  const [catchUp] = receivedByServer(inInstance(transcript, instanceNumber), 'catchup');
  if (catchUp !== undefined) return chainOf(catchUp.message);

  const previous = instanceNumber - 1;
  const link = chosenLink(inInstance(transcript, previous), quorum);
  if (link === null) return null;
  const chain = knownChain(transcript, previous, quorum);
  return chain === null ? null : applyLink(chain, link, previous);
}

/** Compares two JSON values. The order of an object's fields does not matter. */
export function isSameJson(a: unknown, b: unknown): boolean {
  if (JSON.stringify(a) === JSON.stringify(b)) return true; // the usual case, and much faster
  return JSON.stringify(a, sortFields) === JSON.stringify(b, sortFields);
}

function sortFields(_name: string, value: unknown): unknown {
  if (!isRecord(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}
