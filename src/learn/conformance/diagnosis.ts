/** Finds the likely cause of a mistake, for the report. Nothing here decides a verdict. */
import { compareProposalIds } from '../../composable-paxos.ts';
import type { PeerMessage } from '../../messages.ts';
import { Mistake } from './mistake.ts';
import {
  type EntryOf,
  inInstance,
  type MessageEntry,
  receivedByServer,
  sentByServer,
  TESTED_UID,
  type Transcript,
} from './transcript.ts';

/** The smallest receive buffer that is common in examples of socket code. */
const SMALL_BUFFER_BYTES = 1_024;
/** The most messages from other instances that are shown with a miscounted quorum. */
const MAX_LOOKALIKES = 2;
/** They are at most this many instances away. */
const MAX_LOOKALIKE_DISTANCE = 10;

/** Adds to a mistake the message that breaks the rule, and the messages that may have led to it. */
export function withCause(
  transcript: Transcript,
  { rule, message, evidence }: Mistake,
  offence: MessageEntry<PeerMessage>,
): Mistake {
  const entries = [...evidence, findTrigger(transcript, offence.message), offence];
  if (rule === 'quorum') entries.push(...findLookalikes(transcript, offence.message));
  const stale = findStaleCatchUp(transcript, evidence, offence.message);
  if (stale === undefined) return new Mistake(rule, message, entries);
  const hint =
    `The likely cause: ${TESTED_UID} got a catchup for #${stale.message.instanceNumber}, ` +
    'which was not ahead of it.\nSuch a catchup must change nothing.';
  return new Mistake('catch-up', `${message}\n${hint}`, [...entries, stale]);
}

/** Returns the message after which the server has opened an instance, or has sent an accept. */
function findTrigger(transcript: Transcript, offence: PeerMessage): MessageEntry | undefined {
  if (offence.type === 'accept') return receivedByServer(transcript, 'promise').at(-1);
  if (offence.type !== 'catchup' && offence.type !== 'sync_request') return undefined;
  return transcript.findLast((entry): entry is MessageEntry => {
    return entry.kind === 'received' && entry.message.type !== 'sync_request';
  });
}

/** Returns a catchup that was not ahead of the server, if it seems to have erased the acceptor. */
function findStaleCatchUp(
  transcript: Transcript,
  evidence: Transcript,
  offence: PeerMessage,
): EntryOf<'catchup'> | undefined {
  const [forgotten] = sentByServer(evidence, 'promise', 'accepted');
  if (forgotten === undefined) return undefined;
  const { instanceNumber, type } = forgotten.message;
  const since = transcript.slice(transcript.indexOf(forgotten));
  const hasLostVote =
    type === 'accepted' &&
    offence.type === 'promise' &&
    offence.lastAcceptedId === null &&
    since.every(({ kind }) => kind !== 'kill');
  return receivedByServer(since, 'catchup').find((catchUp) => {
    const staleInstance = catchUp.message.instanceNumber;
    if (hasLostVote) return staleInstance <= instanceNumber;
    const [next] = sentByServer(since.slice(since.indexOf(catchUp)), 'catchup');
    return staleInstance < instanceNumber && next?.message.instanceNumber === staleInstance;
  });
}

/**
 * Returns messages of nearby instances that would fill the quorum that the server lacks: they have
 * the same id, and other senders. The server's own votes are among them.
 */
function findLookalikes(transcript: Transcript, offence: PeerMessage): Transcript {
  const type = offence.type === 'accept' ? 'promise' : 'accepted';
  const instanceNumber = offence.instanceNumber - (type === 'promise' ? 0 : 1);
  const counted = receivedByServer(
    inInstance(transcript, instanceNumber),
    type,
    'accept',
    'promise',
  ).at(-1);
  if (counted === undefined) return [];
  const sinceStart = transcript.slice(transcript.findLastIndex(({ kind }) => kind === 'kill') + 1);
  const sameId = sinceStart.filter((entry): entry is EntryOf<typeof type> => {
    if (!('message' in entry) || entry.message.type !== type) return false;
    return compareProposalIds(entry.message.proposalId, counted.message.proposalId) === 0;
  });
  const senderOf = ({ kind, peer }: MessageEntry) => (kind === 'sent' ? TESTED_UID : peer);
  const distanceOf = ({ message }: EntryOf<typeof type>) =>
    Math.abs(message.instanceNumber - instanceNumber);
  const rightSenders = sameId.filter((entry) => distanceOf(entry) === 0).map(senderOf);
  const lookalikes = sameId.filter((entry) => {
    return distanceOf(entry) <= MAX_LOOKALIKE_DISTANCE && !rightSenders.includes(senderOf(entry));
  });
  const latestBySender = new Map(lookalikes.map((entry) => [senderOf(entry), entry]));
  return lookalikes
    .filter((entry) => latestBySender.get(senderOf(entry)) === entry)
    .slice(-MAX_LOOKALIKES);
}

/** Returns a hint if one of the messages that the server has not acted on was long. */
export function describeLongMessage(entries: Transcript): string[] {
  const [longest] = entries
    .filter((entry): entry is MessageEntry => entry.kind === 'received')
    .map(({ message }) => {
      return {
        type: message.type,
        bytes: new TextEncoder().encode(JSON.stringify(message)).length,
      };
    })
    .sort((a, b) => b.bytes - a.bytes);
  if (longest === undefined || longest.bytes <= SMALL_BUFFER_BYTES) return [];
  return [
    `The ${longest.type} to ${TESTED_UID} was long: over ${longest.bytes} bytes. Receive into a ` +
      'buffer of 65,536 bytes,\nand send characters outside ASCII as UTF-8, not as \\u escapes.',
  ];
}
