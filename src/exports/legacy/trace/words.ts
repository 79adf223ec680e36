/**
 * Compatibility entry point: everything that `trace/words.ts` exported in earlier releases. These
 * functions and types turn trace events and messages into the text of a server's terminal lines.
 */

export * from '../../../trace/event-text.ts';
export {
  /** @deprecated Use `EventCause`. */
  type EventCause as Occasion,
  /** @deprecated Use `eventContent`. */
  eventContent as sayEvent,
} from '../../../trace/event-text.ts';
export type {
  LineContent,
  /** @deprecated Use `LineContent`. */
  LineContent as Saying,
} from '../../../trace/line-content.ts';
export * from '../../../trace/message-text.ts';
export {
  /** @deprecated Use `lastAcceptedText`. */
  lastAcceptedText as acceptedBefore,
  /** @deprecated Use `lostMessageContent`. */
  lostMessageContent as sayLost,
  /** @deprecated Use `MESSAGE_LABELS`. */
  MESSAGE_LABELS as VERBS,
  /** @deprecated Use `messageContent`. */
  messageContent as sayMessage,
  /** @deprecated Use `replyContent`. */
  replyContent as sayReply,
  /** @deprecated Use `sentMessageContent`. */
  sentMessageContent as saySent,
} from '../../../trace/message-text.ts';
export type {
  /** @deprecated Use `LineText`. */
  LineText as Words,
  LineTone,
  /** @deprecated Use `LineTone`. */
  LineTone as Mood,
} from '../../../wire/text-providers.ts';
