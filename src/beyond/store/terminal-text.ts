/**
 * The terminal text for the messages, events and links of stores and reconfiguration. Servers speak
 * in the first person. A line consists of the text `before`, optionally followed by a quoted
 * `value`.
 *
 * An event's text is in `words`, its colour in `mood`, and `isChatter` hides it without
 * `--verbose`. On the wire, a server's *level* is its open instance, and its *extent* is the first
 * instance in which it has accepted nothing.
 */
import type { Link } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Message, PeerMessage, Reply } from '../../messages.ts';
import { type LineText, type StyledText, TEXT_PROVIDERS } from '../../wire/text-providers.ts';
import { type MembersEvent, STORE_EVENT_SCHEMAS, type StoreEvent } from './events.ts';
import { type BatchLink, isBatch } from './links.ts';
import { isMembersLink, type MembersLink } from './members-link.ts';
import type { ChangeMessage, LinksMessage, SnapshotChunk } from './messages.ts';

/** The display names of messages, where they differ from the message type. */
export const STORE_MESSAGE_LABELS: Partial<Record<Message['type'], string>> = {
  snapshot_request: 'next part',
  snapshot_chunk: 'snapshot',
  level_request: 'level?',
  members_report: 'answer',
  changed: 'answer',
  extent_request: 'how far',
  extent: 'so far',
  accepted_id: 'accepted',
  chosen_id: 'chosen',
  quorum_query: 'query',
  answered: 'answer',
  found: 'answer',
};

/** Messages that are frequent or not interesting, and therefore shown only on demand. */
export const STORE_VERBOSE_MESSAGES: readonly Message['type'][] = [
  'level_request',
  'level',
  'members',
  'members_report',
];

/** Describes a message neutrally, for sender and receiver; null if it has no text here. */
export function describeStoreMessage(message: Message): LineText | null {
  switch (message.type) {
    case 'query':
    case 'quorum_query':
      return { value: message.query };
    case 'change':
      return { before: formatChange(message) };
    case 'extent_request':
      return { before: 'it reads by a quorum' };
    case 'extent':
      return { before: 'we must come this far before we answer' };
    case 'links':
      return { before: formatLinkRange(message) };
    case 'snapshot_chunk':
      return { before: formatChunkProgress(message) };
    default:
      return null;
  }
}

/** Describes a message in the sender's voice; null if it is not a message of part II. */
export function describeSentStoreMessage(message: PeerMessage): LineText | null {
  switch (message.type) {
    case 'links':
      return { before: `it is behind: ${formatLinkRange(message)}` };
    case 'snapshot_request':
      return { before: `go on at character ${message.offset}` };
    case 'snapshot_chunk':
      return { before: `a snapshot: ${formatChunkProgress(message)}` };
    case 'extent_request':
      return { before: 'where have you accepted nothing yet?' };
    case 'extent':
      return { before: 'here I have accepted nothing yet' };
    case 'accepted_id':
      return { before: 'I accepted it' };
    case 'chosen_id':
      return { before: 'a quorum has accepted it' };
    case 'level_request':
      return { before: 'which instance do you have open?' };
    case 'level':
      return { before: 'this instance is open here' };
    default:
      return null;
  }
}

/** Describes a reply to a client; null if it is not a reply of part II. */
export function describeStoreReply(message: Reply): LineText | null {
  switch (message.type) {
    case 'answered':
      return { before: 'the answer is ', value: message.answer };
    case 'found': {
      const before = message.isCurrent ? 'it is ' : 'it may still be ';
      return message.found === null
        ? { before: `${before}not there` }
        : { before, value: message.found };
    }
    case 'members_report':
      return { before: 'who the members are' };
    case 'changed':
      return { before: 'the members are changed here, and a quorum knows it' };
    default:
      return null;
  }
}

export function isStoreEvent(event: {
  readonly event: string;
}): event is StoreEvent | MembersEvent {
  return Object.hasOwn(STORE_EVENT_SCHEMAS, event.event);
}

export function describeStoreEvent(event: StoreEvent | MembersEvent): StyledText {
  if (event.event === 'apply') return { words: describeAnswers(event.answers) };
  return event.event === 'snapshot' ? describeSnapshotEvent(event) : describeMembersEvent(event);
}

/** Formats the answer to a command, or all answers to a batch. */
function describeAnswers(answers: readonly string[]): LineText {
  const [first = '', ...others] = answers;
  if (others.length === 0) return { before: 'the answer is ', value: first };
  const quoted = answers.map((answer) => JSON.stringify(answer));
  return { before: `${answers.length} answers: ${quoted.join(' ')}` };
}

function describeSnapshotEvent({
  what,
  from,
}: Extract<StoreEvent, { event: 'snapshot' }>): StyledText {
  switch (what) {
    case 'taken':
      return { words: { before: 'I take a snapshot, and forget old links' } };
    case 'restored':
      return { words: { before: 'my state is back' }, isChatter: true };
    case 'reading':
      return { words: { before: `I have missed too much: I read it from ${from}` } };
    case 'installed':
      return { words: { before: 'it is whole: I am here now' }, mood: 'quorum' };
  }
}

function describeMembersEvent({ what, voters, others }: MembersEvent): StyledText {
  const memberList = formatMemberList(voters, others);
  switch (what) {
    case 'changed':
      return { words: { before: `from here on ${memberList}` }, mood: 'quorum' };
    case 'overtaken':
      return { words: { before: 'another change came before mine' }, mood: 'trouble' };
    case 'past':
      return { words: { before: `a quorum of ${memberList} knows it` } };
    case 'removed':
      return { words: { before: 'I am no longer a member' }, mood: 'trouble' };
    case 'left':
      return { words: { before: `${memberList} can do without me: I end` }, mood: 'quorum' };
  }
}

/**
 * Formats a batch or a membership link; null for other links. A batch shows its size and its first
 * link, unless `format` returns an empty string for that.
 */
export function formatLink(link: Link, format: (link: Link) => string): string | null {
  if (isBatch(link)) return formatBatch(link, format);
  return isMembersLink(link) ? `members ${formatMembers(link)}` : null;
}

function formatBatch({ batch }: BatchLink, format: (link: Link) => string): string {
  const [first] = batch;
  const example = first === undefined ? '' : format(first);
  return `a batch of ${batch.length}${example === '' ? '' : `: ${example}`}`;
}

function formatMembers({ members }: MembersLink): string {
  const isVoter = (uid: Uid) => members[uid]?.role === 'voting';
  const uids = Object.keys(members);
  return formatMemberList(
    uids.filter(isVoter),
    uids.filter((uid) => !isVoter(uid)),
  );
}

/** Formats the voters, followed by the non-voters in parentheses. */
function formatMemberList(voters: readonly Uid[], others: readonly Uid[]): string {
  return others.length === 0 ? voters.join(' ') : `${voters.join(' ')} (${others.join(' ')})`;
}

/** Formats a requested membership change, in the terms of `client.ts`. */
function formatChange({ remove, vote, join, follow, isForced }: ChangeMessage): string {
  const actions: [string, readonly Uid[]][] = [
    ['remove', remove],
    ['vote', Object.keys(vote)],
    ['join', Object.keys(join)],
    ['follow', Object.keys(follow)],
  ];
  const parts = actions.filter(([, uids]) => uids.length > 0);
  const text = parts.map(([action, uids]) => `${action} ${uids.join(' ')}`).join(', ');
  // "Level or not" means: even if the new voter has not caught up.
  return isForced ? `${text}, level or not` : text;
}

function formatLinkRange({ first, links }: LinksMessage): string {
  return links.length === 1 ? `link ${first}` : `links ${first} to ${first + links.length - 1}`;
}

function formatChunkProgress({ offset, text, total }: SnapshotChunk): string {
  return `${offset + text.length} of ${total} characters`;
}

TEXT_PROVIDERS.push({
  verbs: STORE_MESSAGE_LABELS,
  // Messages that are hidden without `--verbose`.
  chatter: STORE_VERBOSE_MESSAGES,
  // Messages that help a server catch up.
  tells: ['links', 'snapshot_chunk'],
  // The events that share a line with the received message that caused them.
  consequences: {
    links: ['advance'],
    snapshot_chunk: ['snapshot'],
    accepted_id: ['count', 'chosen'],
    chosen_id: ['advance'],
  },
  // The texts for any message, a sent one, a reply, an event and a link.
  ofMessage: describeStoreMessage,
  whenSent: describeSentStoreMessage,
  ofReply: describeStoreReply,
  ofEvent: (event) => (isStoreEvent(event) ? describeStoreEvent(event) : null),
  ofLink: formatLink,
});
