/**
 * Converts a message in flight into what the picture of the cluster shows: its text in the first
 * person, a short form of its payload for when there is little room, and its proposer.
 */

import type { Link } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import { isEpaxosLink } from '../../epaxos/links.ts';
import type { Message } from '../../messages.ts';
import { formatDependencies } from '../../trace/epaxos-text.ts';
import { formatId } from '../../trace/text-providers.ts';
import type { InFlightMessage } from './cluster-snapshot.ts';
import { formatShortValue, withCurlyQuotes } from './labels.ts';
import type { SceneMessage } from './stage/scene.ts';

/** Converts a message for display. */
export function toSceneMessage({ message, name, from, to }: InFlightMessage): SceneMessage {
  const [text, carries] = describeMessage(message);
  const id = formatMessageId(message);
  const instanceText = 'instanceNumber' in message ? `#${message.instanceNumber}` : '';
  return {
    name,
    from,
    to,
    id,
    carries,
    type: displayName(message.type),
    // A leaderless message without a proposal id already shows its instance as its id.
    instance: id.startsWith('#') ? '' : instanceText,
    says: withCurlyQuotes(text),
    owner: proposerOf({ message, from, to }),
  };
}

/** Returns the message's text in the first person, and the shortest form of its payload. */
function describeMessage(message: Message): readonly [text: string, payload: string] {
  switch (message.type) {
    case 'prepare':
      return ['will you promise?', ''];
    case 'promise': {
      const { lastAcceptedId, lastAcceptedValue } = message;
      if (lastAcceptedId === null || lastAcceptedValue === null)
        return ['I have accepted nothing', ''];
      const valueText = formatShortValue(lastAcceptedValue);
      const idText = formatId(lastAcceptedId);
      return [`I accepted ${valueText} ${idText}`, `${valueText}@${idText}`];
    }
    case 'accept':
      return describeValue('please accept', message.proposalValue);
    case 'accepted':
      return describeValue('I accepted', message.proposalValue);
    case 'pre_accept':
      return [formatShortValue(message.link), ''];
    case 'pre_accepted':
      return [formatDependencies(message.after), ''];
    case 'nack': {
      const promised = `promised ${formatId(message.promisedProposalId)}`;
      return [`no, I ${promised}`, promised];
    }
    case 'heartbeat_answer':
      return [message.isGranted ? 'yes, I grant it' : 'no, I refuse', ''];
    case 'sync_request':
      return [`I am at #${message.instanceNumber}, and you?`, `#${message.instanceNumber}`];
    case 'catchup': {
      const { currentValue, instanceNumber } = message;
      const instance = `#${instanceNumber}`;
      if (currentValue === null) return [`we are at ${instance}`, instance];
      return [`last value ${formatShortValue({ id: '', update: currentValue })}`, instance];
    }
    default:
      return ['', ''];
  }
}

/**
 * Describes a proposed value. Leaves out `prefix` for an EPaxos command, because its list of
 * dependencies needs the room.
 */
function describeValue(prefix: string, value: Link): readonly [text: string, payload: string] {
  const short = formatShortValue(value);
  return [isEpaxosLink(value) ? short : `${prefix} ${short}`, short];
}

/**
 * Formats the proposal id. Leaderless messages that have none use their instance number instead.
 */
function formatMessageId(message: Message): string {
  if ('proposalId' in message) return formatId(message.proposalId);
  const isLeaderlessMessage = ['pre_accept', 'pre_accepted', 'commit'].includes(message.type);
  return isLeaderlessMessage && 'instanceNumber' in message ? `#${message.instanceNumber}` : '';
}

/** Returns the server whose proposal the message is about, or null if it is about no proposal. */
export function proposerOf({
  message,
  from,
  to,
}: Omit<InFlightMessage, 'seq' | 'name'>): Uid | null {
  if ('proposalId' in message) return message.proposalId.uid;
  // In a leaderless cluster, the proposer sends pre-accepts without a proposal id.
  if (message.type === 'pre_accept') return from;
  return message.type === 'pre_accepted' ? to : null;
}

/** Display names that differ from the message type. */
const DISPLAY_NAMES: Readonly<Record<string, string>> = {
  catchup: 'catch-up',
  pre_accept: 'pre-accept',
  pre_accepted: 'answer',
};

/** Returns the display name of a message type. */
function displayName(type: string): string {
  return DISPLAY_NAMES[type] ?? type.replace('_', ' ');
}

/** Returns a message type's name for use in a sentence. Names that are not nouns get quotes. */
export function formatMessageType(type: string): string {
  return ['promise', 'nack', 'catchup', 'pre_accepted'].includes(type)
    ? displayName(type)
    : `“${displayName(type)}”`;
}
