/** The types and the registry for the display text of messages and events, before line layout. */
import type { Link } from '../chain.ts';
import type { Message, PeerMessage, Reply } from '../messages.ts';
import type { TraceEvent } from './events.ts';

/** The text of a line: a prefix, a value that may be shortened to fit, and a suffix. */
export interface LineText {
  readonly before?: string;
  readonly value?: Link | string;
  readonly after?: string;
}

/** The style of a line. `quorum`: a quorum was reached. `dim`: the event was too late to matter. */
export type LineTone = 'plain' | 'trouble' | 'quorum' | 'dim';

/** The display text and style of an event. */
export interface StyledText {
  /** The explanation at the end of the line. */
  readonly words: LineText;
  /** The colour of the explanation. */
  readonly mood?: LineTone;
  /** Whether the line is shown only in verbose output. */
  readonly isChatter?: boolean;
}

/** For each message type, the events that report its outcome, and so share its line. */
export type OutcomeEvents = Partial<Record<Message['type'], readonly TraceEvent['event'][]>>;

/**
 * The display texts that one part of the project provides for its own messages, events and links.
 * Each function returns null for those of other parts.
 */
export interface TextProvider {
  /** Display names for message types, where they differ from the type. */
  readonly verbs: Partial<Record<Message['type'], string>>;
  /** Messages that are shown only in verbose output. */
  readonly chatter?: readonly Message['type'][];
  /** Requests that are sent periodically. */
  readonly polls?: readonly Message['type'][];
  /** Messages that help a server catch up. */
  readonly tells?: readonly Message['type'][];
  /** For each message type, the events of its handler that show its effect. */
  readonly consequences?: OutcomeEvents;
  /** The text for a server with these layers that starts from a saved state. */
  readonly ofStart?: (layers: readonly string[]) => LineText | null;
  /** The summary of a message, used on both the sender's and the receiver's line. */
  readonly ofMessage?: (message: Message) => LineText | null;
  /** The text on the sender's line of a message to a peer. */
  readonly whenSent: (message: PeerMessage) => LineText | null;
  /** The text of a reply to a client. */
  readonly ofReply?: (message: Reply) => LineText | null;
  /** The text and style of an event. */
  readonly ofEvent: (event: TraceEvent) => StyledText | null;
  /** The text of a link. `format` formats the links inside it. */
  readonly ofLink: (link: Link, format: (link: Link) => string) => string | null;
}

/** The registry of text providers. Parts II and III add theirs when they are imported. */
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
