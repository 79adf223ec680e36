/**
 * Formats the steps of an exploration, with proposal ids as in terminal output: `2.A`.
 *
 * Values have names like `A1`: the first value that server A proposes.
 */
import type { Link } from '../../chain.ts';
import type { AcceptedMessage, AcceptorState, ProposalId, Uid } from '../../composable-paxos.ts';
import type { InstanceMessage } from '../../messages.ts';
import { formatValue } from '../../trace/event-text.ts';
import { formatId } from '../../trace/text-providers.ts';
import type { Effect } from './server.ts';

export const roundText = (uid: Uid) => `${uid} starts a round`;
export const crashText = (uid: Uid) => `${uid} crashes and restarts`;

export function receiveText(uid: Uid, message: InstanceMessage, from: Uid): string {
  return `${uid} receives ${messageText(message)} from ${from}`;
}

export function idText(id: ProposalId | null): string {
  return id === null ? 'nothing' : formatId(id);
}

/** Formats a value and the proposal that carries it: `A1 (2.A)`. */
export function valueText(id: ProposalId | null, value: Link | null): string {
  return value === null ? 'nothing' : `${linkText(value)} (${idText(id)})`;
}

/**
 * Formats a message: `promise 3.B, accepted A1 (2.A)`. Different messages of one sender get
 * different texts.
 */
export function messageText(message: InstanceMessage | AcceptedMessage<Link>): string {
  const { type, proposalId } = message;
  const head = `${type} ${idText(proposalId)}`;
  if (type === 'prepare') return head;
  if (type === 'nack') return `${head}, promised ${idText(message.promisedProposalId)}`;
  if (type !== 'promise') return `${head} ${linkText(message.proposalValue)}`;
  return `${head}${acceptedText(message.lastAcceptedId, message.lastAcceptedValue)}`;
}

/** Formats an acceptor's state: `promise 3.B, accepted A1 (2.A)`. */
export function stateText({ promisedId, acceptedId, acceptedValue }: AcceptorState<Link>): string {
  return `promise ${idText(promisedId)}${acceptedText(acceptedId, acceptedValue)}`;
}

/** Formats a side effect of a server's step: a save to disk, or a sent message. */
export function effectText(effect: Effect): string {
  if (effect.kind === 'save') return `saves ${stateText(effect.state)}`;
  return `sends ${messageText(effect.message)} to ${effect.to.join(' ')}`;
}

function acceptedText(id: ProposalId | null, value: Link | null): string {
  return value === null ? '' : `, accepted ${valueText(id, value)}`;
}

/** Formats the value of a link, without quoting it. */
function linkText(link: Link): string {
  return formatValue(link, (text) => text);
}
