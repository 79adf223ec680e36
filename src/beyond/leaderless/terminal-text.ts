/**
 * The terminal texts for the messages and events of EPaxos. A text is `before`, then the formatted
 * `value`, then `after`. Servers speak in the first person, and call a barrier "a moment".
 *
 * A barrier is a command that is ordered against all others. In messages and events, `after` lists
 * dependencies, and `placed` is a command, or null for a no-op.
 */
import type { Link } from '../../chain.ts';
import type { Message } from '../../messages.ts';
import { type LineText, TEXT_PROVIDERS } from '../../wire/text-providers.ts';
import { LEADERLESS_EVENT_SCHEMAS, type LeaderlessEvent } from './events.ts';
import { type EpaxosLink, isEpaxosLink } from './links.ts';

/** The display names of messages, where they differ from the message type. */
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
    case 'seen': // this server has answered a pre-accept
      return { before: formatDependencies(event.after) };
    case 'heard': // an answer to its own pre-accept has arrived
      return { before: `${event.count} of ${event.servers} have answered` };
    case 'told': // a commit message has arrived
      return { value: event.value, after: ' is chosen' };
    case 'done': {
      // A command was executed. It has no answer if it was a duplicate.
      const answers = event.answers.length === 0 ? 'as before' : event.answers.join(', ');
      if ('read' in event.value) return { before: `a moment: here the state is ${answers}` };
      return { before: 'I carry out ', value: event.value, after: `: ${answers}` };
    }
  }
}

/** Formats an instance's value: its command and its dependencies. */
export function formatEpaxosLink(
  { placed, after }: EpaxosLink,
  format: (link: Link) => string,
): string {
  let command = 'nothing';
  if (placed !== null) command = 'read' in placed ? 'a moment' : format(placed);
  return after.length === 0 || command === ''
    ? command
    : `${command} ${formatDependencies(after, 'after ')}`;
}

/** Formats a list of dependencies, like `it comes after #1 #5`. */
function formatDependencies(
  dependencies: readonly number[],
  prefix = 'it comes after ',
  emptyText = 'nothing',
): string {
  return `${prefix}${dependencies.map((number) => `#${number}`).join(' ') || emptyText}`;
}

// Registers these texts with the terminal output.
TEXT_PROVIDERS.push({
  verbs: LEADERLESS_MESSAGE_NAMES,
  // Periodic messages, which are hidden without `--verbose`.
  polls: ['progress'],
  // The events that share a line with the received message that caused them.
  consequences: {
    pre_accept: ['seen'],
    pre_accepted: ['heard', 'lead', 'chosen'],
    commit: ['told'],
  },
  // The texts for a restart, a sent message, an event and a link.
  ofStart: (layers) =>
    layers.includes('Leaderless')
      ? { before: 'from disk: I know what I have promised and done' }
      : null,
  whenSent: describeLeaderlessMessage,
  ofEvent: (event) => (isLeaderlessEvent(event) ? { words: describeLeaderlessEvent(event) } : null),
  ofLink: (link, format) => (isEpaxosLink(link) ? formatEpaxosLink(link, format) : null),
});
