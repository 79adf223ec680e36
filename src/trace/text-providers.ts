/**
 * The registry through which extensions, such as the key-value store, supply the terminal text for
 * their own messages and events. `trace/line.ts` lays the text out.
 */
import type { Link } from '../chain.ts';
import type { ProposalId } from '../composable-paxos.ts';
import type { Message, PeerMessage, Reply } from '../messages.ts';
import type { TraceEvent } from './environment-events.ts';

/**
 * A value that may be shortened to fit, with the text before and after it. Each part is optional.
 */
export interface LineText {
  readonly before?: string;
  readonly value?: Link | string;
  readonly after?: string;
  /** Whether the text stays beside its server and instance, however short a plain value becomes. */
  readonly isOneRow?: boolean;
  /** Further statements, such as the reason for a decision. Each begins a row of its own. */
  readonly notes?: readonly string[];
}

/** Formats a proposal id: `3.A` is proposal number 3 of server A. */
export function formatId({ number, uid }: ProposalId): string {
  return `${number}.${uid}`;
}

/** Follows the result of a read that need not be linearizable. */
export const STALE_SUFFIX = ' (may be stale)';

/** The style of a line. `quorum`: a quorum was reached. `dim`: the event was too late to matter. */
export type LineTone = 'plain' | 'trouble' | 'quorum' | 'dim';

/** The text and style of an event. */
export interface StyledText {
  /** The verb of the line, if it differs from the event's name. */
  readonly verb?: string;
  /** The explanation at the end of the line. */
  readonly words: LineText;
  /** The colour of the explanation. */
  readonly mood?: LineTone;
  /** Whether the line is shown only in verbose output. */
  readonly isChatter?: boolean;
  /** Whether the line leaves out the event's `instanceNumber`. */
  readonly hasNoInstance?: boolean;
}

/**
 * For each message type, the events that report the outcome of receiving it. These events are
 * printed on the same line as the message.
 */
export type OutcomeEvents = Partial<Record<Message['type'], readonly TraceEvent['event'][]>>;

/**
 * The display texts that one extension provides for its own messages, events and links. Each
 * function returns null if its argument belongs to another extension. `whenSent`, `ofReply` and
 * `ofEvent` may also replace a text of part I. To look up a text, use `registered` below.
 */
export interface TextProvider {
  /** The verb that a line shows for each message type, if it differs from the type's name. */
  readonly verbs: Partial<Record<Message['type'], string>>;
  /** Routine messages, which are shown only in verbose output. */
  readonly chatter?: readonly Message['type'][];
  /** Requests that are sent periodically. */
  readonly polls?: readonly Message['type'][];
  /** Catch-up messages, which tell a server what it has missed. */
  readonly tells?: readonly Message['type'][];
  /** The events that report the outcome of each message type. */
  readonly consequences?: OutcomeEvents;
  /** The text that a server prints when it starts from a saved state. */
  readonly ofStart?: (layers: readonly string[]) => LineText | null;
  /** What a server with these layers calls the chain's `currentValue`, if not "the value". */
  readonly valueName?: (layers: readonly string[]) => string | null;
  /** The summary of a message, used on both the sender's and the receiver's line. */
  readonly ofMessage?: (message: Message, layers?: readonly string[]) => LineText | null;
  /** The text on the sender's line of a message to a peer. */
  readonly whenSent: (message: PeerMessage) => LineText | null;
  /** The text on the line of a received message, if its only outcome is that `answer` is sent. */
  readonly whenAnswered?: (type: Message['type'], answer: PeerMessage) => LineText | null;
  /** Whether the `instanceNumber` of a message is not an instance that the message is about. */
  readonly hasNoInstance?: (message: Message, layers: readonly string[]) => boolean;
  /** The text of a reply to a client, by a server with these layers. */
  readonly ofReply?: (message: Reply, layers?: readonly string[]) => LineText | null;
  /** The text and style of an event, at a server with these layers. */
  readonly ofEvent: (event: TraceEvent, layers?: readonly string[]) => StyledText | null;
  /** The text of a value that has parts, such as a group of writes. `quote` formats a part. */
  readonly ofValue?: (value: string, quote: (text: string) => string) => string | null;
  /** The text of a link. `format` formats the links inside it. */
  readonly ofLink: (link: Link, format: (link: Link) => string) => string | null;
}

/** The registry of text providers. Extensions add theirs when they are imported. */
export const TEXT_PROVIDERS: TextProvider[] = [];

/** Calls `format` for each provider, and returns the first result that is not null or undefined. */
export function queryTextProviders<Result>(
  format: (provider: TextProvider) => Result | null | undefined,
): Result | null {
  for (const provider of TEXT_PROVIDERS) {
    const result = format(provider) ?? null;
    if (result !== null) return result;
  }
  return null;
}

/** Looks up what the extensions have registered. A null result means that none has an entry. */
export const registered = {
  label: (type: Message['type']) => queryTextProviders(({ verbs }) => verbs[type]),
  outcomeEvents: (type: Message['type']) =>
    queryTextProviders(({ consequences }) => consequences?.[type]),
  isVerboseOnly: (type: Message['type']) =>
    TEXT_PROVIDERS.some(({ chatter }) => chatter?.includes(type)),
  isPeriodic: (type: Message['type']) => TEXT_PROVIDERS.some(({ polls }) => polls?.includes(type)),
  isCatchUp: (type: Message['type']) => TEXT_PROVIDERS.some(({ tells }) => tells?.includes(type)),
  startText: (layers: readonly string[]) => queryTextProviders(({ ofStart }) => ofStart?.(layers)),
  valueName: (layers: readonly string[]) =>
    queryTextProviders(({ valueName }) => valueName?.(layers)),
  messageText: (message: Message, layers: readonly string[] = []) =>
    queryTextProviders(({ ofMessage }) => ofMessage?.(message, layers)),
  sentText: (message: PeerMessage) => queryTextProviders(({ whenSent }) => whenSent(message)),
  replyText: (message: Reply, layers: readonly string[] = []) =>
    queryTextProviders(({ ofReply }) => ofReply?.(message, layers)),
  outcomeText: (type: Message['type'], answer: PeerMessage) =>
    queryTextProviders(({ whenAnswered }) => whenAnswered?.(type, answer)),
  hasNoInstance: (message: Message, layers: readonly string[]) =>
    TEXT_PROVIDERS.some(({ hasNoInstance }) => hasNoInstance?.(message, layers)),
  eventText: (event: TraceEvent, layers: readonly string[] = []) =>
    queryTextProviders(({ ofEvent }) => ofEvent(event, layers)),
  valueText: (value: string, quote: (text: string) => string) =>
    queryTextProviders(({ ofValue }) => ofValue?.(value, quote)),
  linkText: (link: Link, format: (link: Link) => string) =>
    queryTextProviders(({ ofLink }) => ofLink(link, format)),
};
