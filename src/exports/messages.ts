/** Compatibility entry point: everything that `messages.ts` exported in earlier releases. */

import { MESSAGE_SCHEMAS } from '../beyond/datagrams.ts';
import type { ClientMessages, PeerMessages, Replies } from '../messages.ts';

export {
  type Decoded,
  decodeDatagram,
  encodeDatagram,
  isClientMessage,
  isPeerMessage,
  isReply,
  MAX_DATAGRAM_BYTES,
  validateClusterName,
  /** @deprecated Use `validateClusterName`. */
  validateClusterName as wrongCluster,
  validateMessage,
  /** @deprecated Use `validateMessage`. */
  validateMessage as wrongMessage,
} from '../beyond/datagrams.ts';
export {
  type AddressesByUid,
  /** @deprecated Use `AddressesByUid`. */
  type AddressesByUid as Places,
  type AnsweredReply,
  type ChangeMessage,
  /** The reply that carries the result of a query. */
  type FoundReply,
  isAddress,
  type LinksMessage,
  type LogReport,
  MAX_BATCH_BYTES,
  MAX_BATCH_LINKS,
  /** @deprecated Use `MAX_BATCH_LINKS`. */
  MAX_BATCH_LINKS as MAX_IN_BATCH,
  MAX_NON_VOTERS,
  /** @deprecated Use `MAX_NON_VOTERS`. */
  MAX_NON_VOTERS as MAX_OTHERS,
  /** The size limit for one chunk of a snapshot, or for the links in one datagram. */
  MAX_PART_BYTES,
  /** @deprecated Use `MAX_PART_BYTES`. */
  MAX_PART_BYTES as MAX_PART,
  /** The maximum number of server names that a cluster can use in its lifetime. */
  MAX_USED_NAMES,
  /** @deprecated Use `MAX_USED_NAMES`. */
  MAX_USED_NAMES as MAX_USED,
  MAX_VOTERS,
  type MemberReport,
  type MembersReply,
  type ProgressReply,
  /** @deprecated Use `ProgressReply`. */
  type ProgressReply as LevelReply,
  /** @deprecated Use `ProgressReply`. */
  type ProgressReply as Level,
  type ProgressRequest,
  /** @deprecated Use `ProgressRequest`. */
  type ProgressRequest as LevelRequest,
  type QuorumReadPoll,
  /** @deprecated Use `QuorumReadPoll`. */
  type QuorumReadPoll as ExtentRequest,
  type QuorumReadReport,
  /** @deprecated Use `QuorumReadReport`. */
  type QuorumReadReport as ExtentReply,
  /** @deprecated Use `QuorumReadReport`. */
  type QuorumReadReport as Extent,
  /** Matches the text of a snapshot: lines of printable ASCII. */
  SNAPSHOT_TEXT,
  type SnapshotChunk,
  type SnapshotRequest,
  type StatusReply,
} from '../beyond/store/messages.ts';
export type {
  ChosenReply,
  MasterTermReport,
  /** @deprecated Use `MasterTermReport`. */
  MasterTermReport as ReignReport,
  ReadMessage,
  RefusedReply,
  RequestMessage,
  TransferMessage,
  ValueReply,
} from '../client/messages.ts';
export * from '../messages.ts';
export {
  highestNumberIn,
  IMPLAUSIBLE_PREFIX,
  /** @deprecated Use `IMPLAUSIBLE_PREFIX`. */
  IMPLAUSIBLE_PREFIX as NOT_BELIEVED,
} from '../trouble/plausibility.ts';
export {
  CHAIN_SCHEMA as CHAIN_FIELDS,
  encodedBytes,
  isCount,
  isDigest,
  isLargePositiveInteger,
  /** @deprecated Use `isLargePositiveInteger`. */
  isLargePositiveInteger as isStoredNumber,
  isLargeProposalId,
  /** @deprecated Use `isLargeProposalId`. */
  isLargeProposalId as isStoredId,
  isLink,
  isLinkId,
  isRequestId,
  isValue,
  MAX_NUMBER,
  MAX_VALUE_BYTES,
  validateStateFields,
  /** @deprecated Use `validateStateFields`. */
  validateStateFields as wrongStateField,
} from '../wire/fields.ts';
export {
  ANY_UID,
  type Check,
  type Fields,
  isBoolean,
  isRecord,
  isUid,
  type KnownServers as Names,
  orNull,
  UID,
  validateFields,
  /** @deprecated Use `validateFields`. */
  validateFields as wrongField,
} from '../wire/shapes.ts';
export type RejoinRequest = PeerMessages['rejoin_request'];
export type RejoinAnswer = PeerMessages['rejoin_answer'];
export type ProposeMessage = ClientMessages['propose'];
/** A client's ping, which asks which instance the server has reached. */
export type ReachMessage = ClientMessages['reach'];
export type StatusMessage = ClientMessages['status'];
export type QueryMessage = ClientMessages['query'];
export type QuorumQueryMessage = ClientMessages['quorum_query'];
export type MembersMessage = ClientMessages['members'];
/** The reply to a `ReachMessage`. */
export type ReachedReply = Replies['reached'];
export type TransferredReply = Replies['transferred'];
export type ChangedReply = Replies['changed'];
export const CLIENT_TYPES: ReadonlySet<string> = new Set(Object.keys(MESSAGE_SCHEMAS.client));
export const REPLY_TYPES: ReadonlySet<string> = new Set(Object.keys(MESSAGE_SCHEMAS.reply));
export const MESSAGE_TYPES: readonly string[] = Object.values(MESSAGE_SCHEMAS).flatMap(Object.keys);
export {
  /** @deprecated Use `CLIENT_SCHEMAS`. */
  CLIENT_SCHEMAS as CLIENTS,
  /** @deprecated Use `isPrepareOrAccept`. */
  isPrepareOrAccept as isQuestion,
  /** @deprecated Use `MESSAGE_SCHEMAS`. */
  MESSAGE_SCHEMAS as WORDS,
  /** @deprecated Use `PEER_SCHEMAS`. */
  PEER_SCHEMAS as PEERS,
  /** @deprecated Use `PrepareOrAccept`. */
  type PrepareOrAccept as Question,
} from '../messages.ts';
