/**
 * The lines that an EPaxos server prints about its messages and trace events. Servers speak in the
 * first person and in everyday words.
 *
 * The `after` of a `LineText` is unrelated to the `after` that lists dependencies.
 */
import type { Link } from '../../chain.ts';
import type { Message } from '../../messages.ts';
import { type LineText, TEXT_PROVIDERS } from '../../wire/text-providers.ts';
import { EPAXOS_EVENT, LEADERLESS_EVENT_SCHEMAS, type LeaderlessEvent } from './events.ts';
import { type EpaxosLink, isBarrier, isEpaxosLink } from './links.ts';

const BARRIER_TEXT = 'a moment';
/** The printed result of a duplicate request, which is not executed again. */
const DUPLICATE_TEXT = 'as before';
const NO_OP_TEXT = 'nothing';

/** The verbs of messages, where they differ from the message type. */
export const LEADERLESS_MESSAGE_NAMES: Partial<Record<Message['type'], string>> = {
  pre_accept: 'pre-accept',
  pre_accepted: 'after',
  writers_request: 'writers?',
};

/** Returns the text for an EPaxos message, or null for any other message. */
export function describeLeaderlessMessage(message: Message): LineText | null {
  switch (message.type) {
    case 'pre_accept':
      return { before: 'do you know of more before this: ', value: message.link };
    case 'pre_accepted':
      return { before: formatDependencies(message.after) };
    case 'commit':
      return { value: message.link, after: ' is chosen' };
    case 'writers_request':
      return { before: `which instances change ${message.place}?` };
    case 'writers':
      return { before: formatDependencies(message.after, 'these do: ', 'none') };
    case 'progress':
      return { before: 'have I missed anything?' };
    default:
      return null;
  }
}

export function isLeaderlessEvent(event: { readonly event: string }): event is LeaderlessEvent {
  return Object.hasOwn(LEADERLESS_EVENT_SCHEMAS, event.event);
}

/** Returns the text for a trace event of EPaxos: see `events.ts`. */
export function describeLeaderlessEvent(event: LeaderlessEvent): LineText {
  switch (event.event) {
    case EPAXOS_EVENT.preAcceptAnswered:
      return { before: formatDependencies(event.after) };
    case EPAXOS_EVENT.preAcceptCounted:
      return { before: `${event.count} of ${event.servers} have answered` };
    case EPAXOS_EVENT.commitReceived:
      return { value: event.value, after: ' is chosen' };
    case EPAXOS_EVENT.executed: {
      const answers = event.answers.length === 0 ? DUPLICATE_TEXT : event.answers.join(', ');
      // The answer to a barrier is the digest of the state.
      if (isBarrier(event.value))
        return { before: `${BARRIER_TEXT}: here the state is ${answers}` };
      // To "carry out" a command is to execute it.
      return { before: 'I carry out ', value: event.value, after: `: ${answers}` };
    }
  }
}

/** Formats an instance's value: its command and its dependencies. */
export function formatEpaxosLink(
  { placed, after }: EpaxosLink,
  format: (link: Link) => string,
): string {
  let commandText = NO_OP_TEXT;
  if (placed !== null) commandText = isBarrier(placed) ? BARRIER_TEXT : format(placed);
  return after.length === 0 || commandText === ''
    ? commandText
    : `${commandText} ${formatDependencies(after, 'after ')}`;
}

/** Formats a list of dependencies, like `it comes after #1 #5`. */
function formatDependencies(
  dependencies: readonly number[],
  prefix = 'it comes after ',
  emptyText = 'nothing',
): string {
  return `${prefix}${dependencies.map((number) => `#${number}`).join(' ') || emptyText}`;
}

TEXT_PROVIDERS.push({
  verbs: LEADERLESS_MESSAGE_NAMES,
  polls: ['progress'],
  consequences: {
    pre_accept: [EPAXOS_EVENT.preAcceptAnswered],
    pre_accepted: [EPAXOS_EVENT.preAcceptCounted, 'lead', 'chosen'],
    commit: [EPAXOS_EVENT.commitReceived],
  },
  ofStart: (layers) =>
    layers.includes('Leaderless')
      ? { before: 'from disk: I know what I have promised and done' }
      : null,
  whenSent: describeLeaderlessMessage,
  ofEvent: (event) => (isLeaderlessEvent(event) ? { words: describeLeaderlessEvent(event) } : null),
  ofLink: (link, format) => (isEpaxosLink(link) ? formatEpaxosLink(link, format) : null),
});
