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

/** Adds to a mistake the message that breaks the rule, and the messages that may have led to it. */
export function withCause(
  transcript: Transcript,
  { rule, message, evidence }: Mistake,
  offence: MessageEntry<PeerMessage>,
): Mistake {
  const entries = [...evidence, findTrigger(transcript, offence.message), offence];
  if (rule === 'quorum') entries.push(...findLookalikes(transcript, offence.message));
  const [forgotten] = sentByServer(evidence, 'promise', 'accepted');
  const stale = forgotten === undefined ? undefined : findStaleCatchUp(transcript, forgotten);
  if (stale === undefined || rule === 'save') return new Mistake(rule, message, entries);
  const hint =
    `In between, ${TESTED_UID} got a catchup for #${stale.message.instanceNumber}, which was not ` +
    'ahead of it. Such a catchup must change nothing.';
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

/** Returns the first catchup since a reply of the server that is not ahead of that reply. */
function findStaleCatchUp(
  transcript: Transcript,
  reply: MessageEntry<PeerMessage>,
): EntryOf<'catchup'> | undefined {
  return receivedByServer(transcript.slice(transcript.indexOf(reply)), 'catchup').find(
    ({ message }) => message.instanceNumber <= reply.message.instanceNumber,
  );
}

/** Returns messages of other instances that have an id for which the server lacks a quorum. */
function findLookalikes(transcript: Transcript, offence: PeerMessage): Transcript {
  const type = offence.type === 'accept' ? 'promise' : 'accepted';
  const instanceNumber = offence.instanceNumber - (type === 'promise' ? 0 : 1);
  const counted = receivedByServer(inInstance(transcript, instanceNumber), type).at(-1);
  if (counted === undefined) return [];
  const lookalikes = receivedByServer(transcript, type).filter(({ message }) => {
    const hasSameId = compareProposalIds(message.proposalId, counted.message.proposalId) === 0;
    return hasSameId && message.instanceNumber !== instanceNumber;
  });
  const fromOtherPeers = lookalikes.filter(({ peer }) => peer !== counted.peer);
  return (fromOtherPeers.length > 0 ? fromOtherPeers : lookalikes).slice(-MAX_LOOKALIKES);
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
