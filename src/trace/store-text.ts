/**
 * The terminal text for the messages, events and links of the key-value store and of
 * reconfiguration.
 *
 * Servers speak in the first person. In a line about a message, "it" is the other server or the
 * value.
 */
import type { Link } from '../chain.ts';
import type { Uid } from '../composable-paxos.ts';
import type { Message, PeerMessage, Reply } from '../messages.ts';
import { formatGroupHeader, ungroup } from '../store/groups.ts';
import { formatResult } from '../store/machine/results.ts';
import {
  type MembersEvent,
  STORE_EVENT_SCHEMAS,
  type StoreEvent,
} from '../store/messages/events.ts';
import { type BatchLink, isBatch } from '../store/messages/links.ts';
import { isMembersLink, type MembersLink } from '../store/messages/members-link.ts';
import type { ChangeMessage, LinksMessage, SnapshotChunk } from '../store/messages/messages.ts';
import { parseGroupText, splitAnswer } from './groups.ts';
import {
  type LineText,
  type LineTone,
  type OutcomeEvents,
  STALE_SUFFIX,
  type StyledText,
  TEXT_PROVIDERS,
} from './text-providers.ts';

/** The display names of messages, where they differ from the message type. */
export const STORE_MESSAGE_LABELS: Partial<Record<Message['type'], string>> = {
  snapshot_request: 'download',
  snapshot_chunk: 'snapshot',
  level_request: 'progress?',
  level: 'progress',
  members_report: 'answer',
  changed: 'answer',
  extent_request: 'votes?',
  extent: 'votes',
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
      return { before: 'it asks how far I have voted, for a read' };
    case 'extent':
      return { before: 'I must reach this instance to answer the read' };
    case 'level_request':
      return { before: 'it asks which instance is open' };
    case 'level':
      return { before: 'this is its open instance' };
    case 'chosen_id':
      return { before: 'a quorum has accepted this proposal' };
    case 'snapshot_request':
      return { before: 'it asks for the next part of my snapshot' };
    case 'links':
      return { before: formatLinkRange(message) };
    case 'snapshot_chunk':
      return { before: formatChunkProgress(message) };
    default:
      return null;
  }
}

/**
 * Explains a local `read` at a store, whose readers send a `query` instead. Before its first write,
 * a client sends such reads until a server answers: see `InstanceProbe` in
 * `layers/clients/session.ts`.
 */
function describeProbe(message: Message, layers: readonly string[]): LineText | null {
  const isProbe = message.type === 'read' && message.isLocal && layers.includes('Store');
  return isProbe ? { before: 'no key: probably a probe before a write' } : null;
}

/** Describes a message in the sender's voice; null if this file does not describe it. */
export function describeSentStoreMessage(message: PeerMessage): LineText | null {
  switch (message.type) {
    case 'links':
      return { before: `you are behind: ${formatLinkRange(message)}` };
    case 'snapshot_request':
      return { before: `send your snapshot from character ${message.offset}` };
    case 'snapshot_chunk':
      return { before: `a snapshot: ${formatChunkProgress(message)}` };
    case 'extent_request':
      return { before: 'quorum read: how far have you voted?' };
    case 'extent':
      return { before: 'I have accepted nothing from this instance on' };
    case 'accepted_id':
      return { before: 'I accepted it' };
    case 'chosen_id':
      return { before: 'a quorum has accepted it' };
    case 'level_request':
      return { before: 'which instance is open?' };
    case 'level':
      return { before: 'this is my open instance' };
    default:
      return null;
  }
}

/** Describes a reply to a client; null if this file does not describe it. */
export function describeStoreReply(message: Reply): LineText | null {
  switch (message.type) {
    case 'answered': {
      if (message.isIdReused) return { before: 'no effect: another command has used this id' };
      const answers = splitAnswer(message).map(({ answer }) => answer);
      return answers.length > 0
        ? describeAnswers(answers)
        : { before: 'I have forgotten the answers' };
    }
    case 'found': {
      const after = message.isCurrent ? '' : STALE_SUFFIX;
      return message.found === null
        ? { before: 'not found', after }
        : { before: 'found ', value: message.found, after };
    }
    case 'members_report':
      return { before: 'the list of members' };
    case 'changed':
      return { before: 'done: a quorum has saved the change' };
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

/** Formats the answer to a command, or all answers to a batch or a group. */
function describeAnswers(answers: readonly string[]): LineText {
  const [first = '', ...others] = answers;
  if (others.length === 0) return answerText('the answer is ', first);
  const texts = answers.map((answer) => explainAnswer(answer) ?? JSON.stringify(answer));
  return { before: `${answers.length} answers: ${texts.join(' ')}` };
}

/** Today's words for the results whose stored text is unclear, and cannot change. */
const EXPLANATIONS = new Map([
  [formatResult('otherValue'), 'a failure: the value differs'],
  [formatResult('noNumber'), 'a failure: not an integer'],
]);

/** Returns the words to print in place of an answer, or null if it is printed as it is. */
export function explainAnswer(answer: string): string | null {
  return EXPLANATIONS.get(answer) ?? null;
}

/** Quotes or explains an answer, after the text `before`. */
export function answerText(before: string, answer: string): LineText {
  const explanation = explainAnswer(answer);
  return explanation === null ? { before, value: answer } : { before: before + explanation };
}

function describeSnapshotEvent({
  what,
  from,
}: Extract<StoreEvent, { event: 'snapshot' }>): StyledText {
  switch (what) {
    case 'taken':
      return eventText('I take a snapshot, and compact my log');
    case 'restored':
      return verboseEventText('I have loaded my snapshot from disk');
    case 'reading':
      return eventText(`I am too far behind: I download it from ${from}`);
    case 'installed':
      return colouredEventText('download complete: I install it', 'quorum');
  }
}

function describeMembersEvent({ what, voters, others }: MembersEvent): StyledText {
  const nonVoters = others.length === 0 ? '' : `; non-voters: ${others.join(' ')}`;
  switch (what) {
    case 'changed':
      return colouredEventText(`voters: ${voters.join(' ')}${nonVoters}`, 'quorum');
    case 'overtaken':
      return colouredEventText('another change is chosen: I drop mine', 'trouble');
    case 'past':
      return eventText(`a quorum of ${voters.join(' ')} has saved the change`);
    case 'removed':
      return colouredEventText('I am no longer a member', 'trouble');
    case 'left':
      return colouredEventText('I am no longer needed: I shut down', 'quorum');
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
 * link as `format` renders it. If that text is empty, only the size is shown. Each write of a group
 * counts as a link.
 */
export function formatLink(link: Link, format: (link: Link) => string): string | null {
  if (isBatch(link)) return formatBatch(link, format);
  return isMembersLink(link) ? `members ${formatMembers(link)}` : null;
}

function formatBatch({ batch }: BatchLink, format: (link: Link) => string): string {
  const links = batch.flatMap<Link>((link) => ungroup(link) ?? link);
  const [first] = links;
  const example = first === undefined ? '' : format(first);
  return `a batch of ${links.length}${example === '' ? '' : `: ${example}`}`;
}

/** Formats a group of writes like a batch; null for other values. */
function formatGroupValue(value: string, quote: (text: string) => string): string | null {
  const commands = parseGroupText(value);
  if (commands === null) return null;
  const example = quote(commands[0] ?? '');
  return `${formatGroupHeader(commands.length)}${example === '' ? '' : `: ${example}`}`;
}

/** Formats the voters, followed by the non-voters in parentheses. */
function formatMembers({ members }: MembersLink): string {
  const voters = Object.keys(members).filter((uid) => members[uid]?.role === 'voting');
  const nonVoters = Object.keys(members).filter((uid) => !voters.includes(uid));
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
  return isForced ? `${text} (forced)` : text;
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
  valueName: (layers) => (layers.includes('Store') ? 'the last command' : null),
  ofMessage: (message, layers = []) =>
    describeProbe(message, layers) ?? describeStoreMessage(message),
  whenSent: describeSentStoreMessage,
  ofReply: describeStoreReply,
  ofEvent: (event) => (isStoreEvent(event) ? describeStoreEvent(event) : null),
  ofValue: formatGroupValue,
  ofLink: formatLink,
});
