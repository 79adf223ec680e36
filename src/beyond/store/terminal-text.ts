/**
 * The terminal text for the messages, events and links of the key-value store and of
 * reconfiguration.
 *
 * Servers speak in the first person. In a line about a message, "it" is the other server or the
 * value, and "here" is the instance that the line shows.
 */
import type { Link } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { Message, PeerMessage, Reply } from '../../messages.ts';
import {
  type LineText,
  type LineTone,
  type OutcomeEvents,
  type StyledText,
  TEXT_PROVIDERS,
} from '../../wire/text-providers.ts';
import { type MembersEvent, STORE_EVENT_SCHEMAS, type StoreEvent } from './events.ts';
import { type BatchLink, isBatch } from './links.ts';
import { isMembersLink, type MembersLink } from './members-link.ts';
import type { ChangeMessage, LinksMessage, SnapshotChunk } from './messages.ts';

/** The display names of messages, where they differ from the message type. */
export const STORE_MESSAGE_LABELS: Partial<Record<Message['type'], string>> = {
  snapshot_request: 'next part', // asks for the next part of a snapshot
  snapshot_chunk: 'snapshot',
  level_request: 'level?', // asks which instance a server has reached; `level` answers
  members_report: 'answer',
  changed: 'answer',
  extent_request: 'how far', // a quorum read asks how far a peer has voted
  extent: 'so far', // the answer to `extent_request`
  accepted_id: 'accepted',
  chosen_id: 'chosen',
  quorum_query: 'query',
  answered: 'answer',
  found: 'answer',
};

/**
 * Marks a forced change, which adds a voter even if that server is behind. "Level" means caught up.
 */
const FORCED_CHANGE_LABEL = 'level or not';

/** Messages that are frequent or not interesting, and therefore shown only on demand. */
export const STORE_VERBOSE_MESSAGES: readonly Message['type'][] = [
  'level_request',
  'level',
  'members',
  'members_report',
];

/**
 * Describes a message neutrally, for sender and receiver; null if this file does not describe it.
 */
export function describeStoreMessage(message: Message): LineText | null {
  switch (message.type) {
    case 'query':
    case 'quorum_query':
      return { value: message.query };
    case 'change':
      return { before: formatChange(message) };
    case 'extent_request':
      return { before: 'it reads by a quorum' };
    case 'extent': // the reading server must reach this instance before it answers its client
      return { before: 'we must come this far before we answer' };
    case 'links':
      return { before: formatLinkRange(message) };
    case 'snapshot_chunk':
      return { before: formatChunkProgress(message) };
    default:
      return null;
  }
}

/** Describes a message in the sender's voice; null if this file does not describe it. */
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

/** Describes a reply to a client; null if this file does not describe it. */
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
  if (event.event === 'apply') return unstyled(describeAnswers(event.answers));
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
      return eventText('I take a snapshot, and forget old links');
    case 'restored':
      return verboseEventText('my state is back');
    case 'reading':
      return eventText(`I have missed too much: I read it from ${from}`);
    case 'installed':
      return colouredEventText('it is whole: I am here now', 'quorum');
  }
}

function describeMembersEvent({ what, voters, others }: MembersEvent): StyledText {
  const memberList = formatMemberList(voters, others);
  switch (what) {
    case 'changed':
      return colouredEventText(`from here on ${memberList}`, 'quorum');
    case 'overtaken':
      return colouredEventText('another change came before mine', 'trouble');
    case 'past':
      return eventText(`a quorum of ${memberList} knows it`);
    case 'removed':
      return colouredEventText('I am no longer a member', 'trouble');
    case 'left':
      return colouredEventText(`${memberList} can do without me: I end`, 'quorum');
  }
}

function unstyled(words: LineText): StyledText {
  return { words };
}

function eventText(text: string): StyledText {
  return unstyled({ before: text });
}

function colouredEventText(text: string, mood: LineTone): StyledText {
  return { ...eventText(text), mood };
}

/** Returns the text of an event that is shown only with `--verbose`. */
function verboseEventText(text: string): StyledText {
  return { ...eventText(text), isChatter: true };
}

/**
 * Formats a batch or a membership link; null for other links. A batch shows its size, and its first
 * link as `format` renders it. If that text is empty, only the size is shown.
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
function formatMemberList(voters: readonly Uid[], nonVoters: readonly Uid[]): string {
  return nonVoters.length === 0 ? voters.join(' ') : `${voters.join(' ')} (${nonVoters.join(' ')})`;
}

/** Formats a requested membership change, such as "remove B, vote D". */
function formatChange({ remove, vote, join, follow, isForced }: ChangeMessage): string {
  const actions: [string, readonly Uid[]][] = [
    ['remove', remove],
    ['vote', Object.keys(vote)],
    ['join', Object.keys(join)],
    ['follow', Object.keys(follow)],
  ];
  const parts = actions.filter(([, uids]) => uids.length > 0);
  const text = parts.map(([action, uids]) => `${action} ${uids.join(' ')}`).join(', ');
  return isForced ? `${text}, ${FORCED_CHANGE_LABEL}` : text;
}

function formatLinkRange({ first, links }: LinksMessage): string {
  return links.length === 1 ? `link ${first}` : `links ${first} to ${first + links.length - 1}`;
}

function formatChunkProgress({ offset, text, total }: SnapshotChunk): string {
  return `${offset + text.length} of ${total} characters`;
}

/** The messages that help a lagging server to catch up. */
const CATCH_UP_MESSAGES: readonly Message['type'][] = ['links', 'snapshot_chunk'];

/** For each received message, the events that it causes and that are shown on the same line. */
const EVENTS_ON_SAME_LINE: OutcomeEvents = {
  links: ['advance'],
  snapshot_chunk: ['snapshot'],
  accepted_id: ['count', 'chosen'],
  chosen_id: ['advance'],
};

// Registers these texts with the terminal output.
TEXT_PROVIDERS.push({
  verbs: STORE_MESSAGE_LABELS,
  chatter: STORE_VERBOSE_MESSAGES,
  tells: CATCH_UP_MESSAGES,
  consequences: EVENTS_ON_SAME_LINE,
  ofMessage: describeStoreMessage,
  whenSent: describeSentStoreMessage,
  ofReply: describeStoreReply,
  ofEvent: (event) => (isStoreEvent(event) ? describeStoreEvent(event) : null),
  ofLink: formatLink,
});
