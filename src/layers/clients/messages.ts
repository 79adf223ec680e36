/**
 * Schemas of client requests and of the servers' replies. `ClientAnswers` handles them.
 *
 * Each key is a message type, and maps the message's fields to their validators. The names of types
 * and fields are part of the wire format.
 */

import {
  isCount,
  isDuration,
  isPositiveInteger,
  isProposalId,
  isRequestId,
  isShortText,
  isValue,
} from '../../fields.ts';
import {
  type ClientMessage,
  type ClientMessages,
  MESSAGE_SCHEMAS,
  type MessagesOf,
  type Replies,
} from '../../messages.ts';
import {
  isBoolean,
  isListOf,
  isObjectWithAtLeast,
  isRecord,
  isRecordByUid,
  isUid,
  orMissing,
  orNull,
} from '../../validation/shapes.ts';

/** The field that every request has, and that its reply repeats. */
const requestIdField = { requestId: isRequestId };

export const CLIENT_REQUEST_SCHEMAS = {
  /** "Please set the value to this, and tell me when it is chosen." */
  request: { ...requestIdField, value: isValue },
  /**
   * "What is the value?" With `isLocal`, the server answers from memory: the value may be stale.
   */
  read: { ...requestIdField, isLocal: isBoolean },
  /** "Which instance have you reached?" The reply is `reached`. */
  reach: requestIdField,
  /** Asks for a status report. */
  status: requestIdField,
  /** "Please make `to` the master." */
  transfer: { ...requestIdField, to: isUid },
};

/** The fields of a message that names a request and an instance. */
const instanceFields = { ...requestIdField, instanceNumber: isPositiveInteger };

export const CLIENT_REPLY_SCHEMAS = {
  /** "Your value was chosen, in this instance." */
  chosen: instanceFields,
  /** "This is the value." If `isCurrent`, it reflects every write confirmed before the read. */
  value: { ...instanceFields, value: orNull(isValue), isCurrent: isBoolean },
  /** "I have reached this instance: all instances before it are chosen." */
  reached: instanceFields,
  /** "I refuse your request." */
  refused: {
    ...requestIdField,
    /** The server to ask next. If it is the sender, the client should stay there. */
    master: orNull(isUid),
    why: isShortText,
    /** True if the client should stop retrying. */
    isFinal: isBoolean,
    /** True if a final refusal binds only this server, for now: a copy may still take effect. */
    isProvisional: orMissing(isBoolean),
    /** True if the request was not queued because the key-value store is full. */
    isFull: orMissing(isBoolean),
    /** The peers that must vouch for the server before it takes such a request. */
    waitsFor: orMissing(isListOf(isUid)),
  },
  /** "I am the master now, and this much of my lease is left." */
  transferred: { ...requestIdField, leaseLeftMs: isDuration },
  /** The server's status. Durations are in milliseconds. */
  status_report: {
    ...instanceFields,
    value: orNull(isValue),
    /** The proposal ids that the server has promised and accepted in its open instance. */
    promisedId: orNull(isProposalId),
    acceptedId: orNull(isProposalId),
    /** Whether the cluster elects a master by leases. */
    hasLeases: isBoolean,
    master: orNull(isUid),
    /** What is left of the server's own lease; 0 if it is not master. */
    leaseLeftMs: isDuration,
    /** The number of values and reads that wait in the server, to be proposed or forwarded. */
    waiting: isCount,
    uptimeMs: isDuration,
    /** The time since each peer's last message; null if there was none. */
    heardMs: isRecordByUid(orNull(isDuration)),
    /**
     * The master's term of office: it began in instance `since`, and has lasted for `forMs`. Null
     * or missing if there is no master, or if the server does not track terms.
     */
    reign: orMissing(
      orNull(isObjectWithAtLeast({ since: orNull(isPositiveInteger), forMs: isDuration })),
    ),
    /**
     * Present only while the server rejoins after a lost disk. `votesFrom` is the first instance in
     * which it may vote, or null until a quorum has answered. `isStuck` is true if too few other
     * servers seem able to vote.
     */
    rejoin: orMissing(
      isObjectWithAtLeast({ votesFrom: orNull(isPositiveInteger), isStuck: isBoolean }),
    ),
    /** Present only while the server has no vote, because these peers have not vouched for it. */
    waitsFor: orMissing(isListOf(isUid)),
    /** The status of the stored log; null if the server keeps only its current state. */
    log: orNull(isRecord),
  },
};

/**
 * Messages with which a server forwards a client's value to the master. They are used only if the
 * client expects no reply: see `forwarding.ts`.
 */
export const FORWARDING_SCHEMAS = {
  /** "You are the master: please set the value to this, which a client has sent to me." */
  forward: { ...instanceFields, value: isValue },
  /** "I will not take the value that you have forwarded." */
  forward_refused: { ...instanceFields, why: isShortText },
};

export const TRANSFER_SCHEMAS = {
  /** "I am about to hand my lease back. Let `uid` stand for the next one." */
  successor: { instanceNumber: isPositiveInteger, uid: isUid },
};

type RequestTypes = MessagesOf<typeof CLIENT_REQUEST_SCHEMAS>;
type ReplyTypes = MessagesOf<typeof CLIENT_REPLY_SCHEMAS>;
declare module '../../messages.ts' {
  interface ClientMessages extends RequestTypes {}
  interface Replies extends ReplyTypes {}
  interface PeerMessages extends MessagesOf<typeof FORWARDING_SCHEMAS & typeof TRANSFER_SCHEMAS> {}
}

Object.assign(MESSAGE_SCHEMAS.client, CLIENT_REQUEST_SCHEMAS);
Object.assign(MESSAGE_SCHEMAS.reply, CLIENT_REPLY_SCHEMAS);
Object.assign(MESSAGE_SCHEMAS.peer, FORWARDING_SCHEMAS, TRANSFER_SCHEMAS);

/**
 * Returns a refusal that stops the client, but whose reason may pass, or may not hold at another
 * server.
 */
export function provisionalRefusal(why: string) {
  return { why, master: null, isFinal: true, isProvisional: true } as const;
}

/**
 * Returns the refusal of a request that needs a vote, at a server that `waitsFor` peers to vouch
 * for it. The client can then say why, and ask another server. Returns null for any other message.
 */
export function refusalWhileWaiting(
  message: ClientMessage,
  waitsFor: readonly string[],
): RefusedReply | null {
  const isLocal = message.type === 'status' || ('isLocal' in message && message.isLocal);
  if (waitsFor.length === 0 || message.type === 'propose' || isLocal) return null;
  const why = `I have no vote yet: I have asked ${waitsFor.join(', ')}`;
  const { requestId } = message;
  return { type: 'refused', requestId, why, master: null, isFinal: false, waitsFor: [...waitsFor] };
}

/** The client messages that carry a request id and expect a reply. */
type Requests = Omit<ClientMessages, 'propose'>;

/** The reply types that answer each request type. Any server may also refuse. */
export const EXPECTED_REPLIES: { [Type in keyof Requests]?: readonly (keyof Replies)[] } = {
  request: ['chosen'],
  read: ['value'],
  status: ['status_report'],
  transfer: ['transferred'],
};

/**
 * The text with which a server refuses a request type if it lacks the layer for it. The file that
 * defines a request type adds its entry.
 */
export const UNSUPPORTED_REQUEST_MESSAGES: { [Type in keyof Requests]?: string } = {
  transfer: 'this server elects no master: start all servers with --master',
};

export type RequestMessage = RequestTypes['request'];
export type ReadMessage = RequestTypes['read'];
export type TransferMessage = RequestTypes['transfer'];
export type ChosenReply = ReplyTypes['chosen'];
export type ValueReply = ReplyTypes['value'];
export type RefusedReply = ReplyTypes['refused'];
export type MasterTermReport = NonNullable<ReplyTypes['status_report']['reign']>;
