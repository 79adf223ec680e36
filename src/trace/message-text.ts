/**
 * The terminal texts for messages, at the sender and at the receiver.
 *
 * In a line's content, `words` is the explanation, made of the text `before`, a quoted `value` and
 * the text `after`. `mood` is its colour, and `isChatter` hides the line without `--verbose`. Parts
 * II and III register their own texts as *text providers*.
 */
import type {} from '../client/messages.ts'; // declares the messages that it handles
import type { Message, PeerMessage, Reply } from '../messages.ts';
import type {} from '../trouble/rejoin-strategy.ts'; // declares the messages that it handles
import { type LineText, queryTextProviders, TEXT_PROVIDERS } from '../wire/text-providers.ts';
import {
  currentValueText,
  formatId,
  type LineContent,
  lineContent,
  toLineText,
} from './line-content.ts';

/** Describes a message by its verb, id and instance, which are the same at both ends. */
export function messageContent(message: Message): LineContent {
  return lineContent(verbOf(message), {
    proposalId: 'proposalId' in message ? message.proposalId : null,
    instanceNumber: 'instanceNumber' in message ? message.instanceNumber : null,
    words: summarizeMessage(message),
    isChatter: isVerboseOnly(message),
  });
}

function summarizeMessage(message: Message): LineText {
  if (message.type === 'reach') return { before: 'how far is the chain?' };
  const registered = queryTextProviders(({ ofMessage }) => ofMessage?.(message));
  if (registered !== null) return registered;
  return 'value' in message && message.value !== null ? { value: message.value } : {};
}

type TextFormatter<M> = (message: M, isBound: boolean) => LineText | string;

/** The texts for sent messages of part I. `isBound`: a promise forced this value on the sender. */
const SENT_TEXTS: {
  readonly [Type in PeerMessage['type']]?: TextFormatter<Extract<PeerMessage, { type: Type }>>;
} = {
  prepare: ({ proposalId }) => `will you promise to ignore all below ${formatId(proposalId)}?`,
  promise: (message) => lastAcceptedText('I have accepted', message),
  nack: ({ promisedProposalId }) => `refused: I promised ${formatId(promisedProposalId)}`,
  accept: ({ proposalValue: value }, isBound) =>
    isBound
      ? { value, after: ' may be chosen already: finish it' }
      : { before: 'please accept ', value },
  accepted: ({ proposalValue: value }) => ({ before: 'I accepted ', value }),
  sync_request: () => 'have I missed anything?',
  catchup: (message) => ({ before: 'it is behind: ', ...currentValueText(message.currentValue) }),
  rejoin_request: () => 'I have lost my votes: what do you have open?',
  rejoin_answer: () => 'this instance is open here',
  forward: ({ value }) => ({ before: 'please propose ', value }),
  forward_refused: ({ why }) => `no: ${why}`,
};

/** The texts for replies to clients. */
const REPLY_TEXTS: {
  readonly [Type in Reply['type']]?: TextFormatter<Extract<Reply, { type: Type }>>;
} = {
  chosen: () => 'your value was chosen here',
  value({ isCurrent, value }) {
    const before = isCurrent ? 'the value is ' : 'the value may still be ';
    return value === null ? `${before}none` : { before, value };
  },
  reached: () => 'the chain has come this far here',
  refused: ({ why }) => `no: ${why}`,
  status_report: () => 'how I am',
  transferred: () => 'I am the master',
};

/** Describes a message that is sent to a peer. */
export function sentMessageContent(message: PeerMessage, isBound: boolean): LineContent {
  const format = SENT_TEXTS[message.type] as TextFormatter<PeerMessage> | undefined;
  const text =
    format?.(message, isBound) ?? queryTextProviders(({ whenSent }) => whenSent(message)) ?? {};
  const mood = message.type === 'nack' ? 'trouble' : 'plain';
  return { ...messageContent(message), words: toLineText(text), mood, isChatter: isPoll(message) };
}

/** Describes a lost datagram. `message` is undefined if its content is not known. */
export function lostMessageContent(
  message: Message | undefined,
  seq: number,
  why: string,
): LineContent {
  if (message === undefined) {
    return lineContent('lost', { words: { before: `datagram ${seq}: ${why}` }, mood: 'trouble' });
  }
  const words = { before: `lost: ${why}` };
  // A lost catch-up leaves its receiver behind, so it is shown even without `--verbose`.
  const isHidden = isVerboseOnly(message) && message.type !== 'catchup';
  return { ...messageContent(message), words, mood: 'trouble', isChatter: isHidden };
}

/** Describes a reply to a client. */
export function replyContent(message: Reply): LineContent {
  const format = REPLY_TEXTS[message.type] as TextFormatter<Reply> | undefined;
  const words = toLineText(
    format?.(message, false) ?? queryTextProviders(({ ofReply }) => ofReply?.(message)) ?? {},
  );
  const content = { ...messageContent(message), words };
  // A leaderless server replies with a version, which must not be shown as an instance.
  const isVersion = 'isVersion' in message && message.isVersion === true;
  return isVersion ? { ...content, instanceNumber: null } : content;
}

/** Describes the accepted value that a promise reports, after `prefix`. */
export function lastAcceptedText(
  prefix: string,
  message: Extract<Message, { type: 'promise' }>,
): LineText {
  const { lastAcceptedId, lastAcceptedValue } = message;
  if (lastAcceptedId === null || lastAcceptedValue === null) {
    return { before: `${prefix} nothing here yet` };
  }
  return {
    before: `${prefix} `,
    value: lastAcceptedValue,
    after: ` under ${formatId(lastAcceptedId)}`,
  };
}

/** Routine messages, which are shown only with `--verbose`. */
const VERBOSE_ONLY: ReadonlySet<Message['type']> = new Set(['catchup', 'status', 'status_report']);

function isVerboseOnly(message: Message): boolean {
  const { type } = message;
  // `chatter` lists a provider's routine messages.
  const isRegistered = TEXT_PROVIDERS.some(({ chatter }) => chatter?.includes(type));
  return VERBOSE_ONLY.has(type) || isPoll(message) || isRegistered;
}

/** Returns whether servers send this message periodically. */
function isPoll({ type }: Message): boolean {
  return type === 'sync_request' || TEXT_PROVIDERS.some(({ polls }) => polls?.includes(type));
}

/** The display names of messages, where they differ from the message type. */
export const MESSAGE_LABELS: Partial<Record<Message['type'], string>> = {
  catchup: 'catch-up',
  sync_request: 'sync',
  rejoin_request: 'rejoin',
  rejoin_answer: 'open',
  forward_refused: 'answer',
  chosen: 'answer',
  value: 'answer',
  reached: 'answer',
  refused: 'answer',
  status_report: 'answer',
  transferred: 'answer',
};

function verbOf({ type }: Message): string {
  return MESSAGE_LABELS[type] ?? queryTextProviders(({ verbs }) => verbs[type]) ?? type;
}
