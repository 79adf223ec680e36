/** The message types of all parts, and their wire format. */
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
  validateMessage,
} from '../beyond/datagrams.ts';
export {
  type AddressesByUid,
  type AnsweredReply,
  type ChangeMessage,
  /** The reply that carries the result of a query. */
  type FoundReply,
  isAddress,
  type LinksMessage,
  type LogReport,
  MAX_BATCH_BYTES,
  MAX_BATCH_LINKS,
  MAX_NON_VOTERS,
  /** The size limit for one chunk of a snapshot, or for the links in one datagram. */
  MAX_PART_BYTES,
  /** The maximum number of server names that a cluster can use in its lifetime. */
  MAX_USED_NAMES,
  MAX_VOTERS,
  type MemberReport,
  type MembersReply,
  type ProgressReply,
  type ProgressRequest,
  type QuorumReadPoll,
  type QuorumReadReport,
  /** Matches the text of a snapshot: lines of printable ASCII. */
  SNAPSHOT_TEXT,
  type SnapshotChunk,
  type SnapshotRequest,
  type StatusReply,
} from '../beyond/store/messages.ts';
export {
  highestNumberIn,
  IMPLAUSIBLE_PREFIX,
} from '../checks/plausibility.ts';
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
} from '../checks/shapes.ts';
export type {
  ChosenReply,
  MasterTermReport,
  ReadMessage,
  RefusedReply,
  RequestMessage,
  TransferMessage,
  ValueReply,
} from '../client/messages.ts';
export {
  CHAIN_SCHEMA as CHAIN_FIELDS,
  encodedBytes,
  isCount,
  isDigest,
  isLargePositiveInteger,
  isLargeProposalId,
  isLink,
  isLinkId,
  isRequestId,
  isValue,
  MAX_NUMBER,
  MAX_VALUE_BYTES,
  validateStateFields,
} from '../fields.ts';
export * from '../messages.ts';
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
export * from './legacy/entry-points/messages.ts';
