/** Compatibility entry point: everything that `messages.ts` exported in earlier releases. */

import { WORDS } from '../beyond/datagrams.ts';
import type { ClientMessages, PeerMessages, Replies } from '../messages.ts';

export {
  type Decoded,
  decodeDatagram,
  encodeDatagram,
  isClientMessage,
  isPeerMessage,
  isReply,
  MAX_DATAGRAM_BYTES,
  wrongCluster,
  wrongMessage,
} from '../beyond/datagrams.ts';
export {
  type AnsweredReply,
  type ChangeMessage,
  type Extent,
  type ExtentRequest,
  type FoundReply,
  isAddress,
  type Level,
  type LevelRequest,
  type LinksMessage,
  type LogReport,
  MAX_BATCH_BYTES,
  MAX_IN_BATCH,
  MAX_OTHERS,
  MAX_PART,
  MAX_USED,
  MAX_VOTERS,
  type MemberReport,
  type MembersReply,
  type Places,
  SNAPSHOT_TEXT,
  type SnapshotChunk,
  type SnapshotRequest,
  type StatusReply,
} from '../beyond/store/messages.ts';
export type {
  ChosenReply,
  ReadMessage,
  RefusedReply,
  ReignReport,
  RequestMessage,
  TransferMessage,
  ValueReply,
} from '../client/messages.ts';
export * from '../messages.ts';
export { highestNumberIn, NOT_BELIEVED } from '../trouble/plausibility.ts';
export {
  CHAIN as CHAIN_FIELDS,
  encodedBytes,
  isCount,
  isDigest,
  isLink,
  isLinkId,
  isRequestId,
  isStoredId,
  isStoredNumber,
  isValue,
  MAX_NUMBER,
  MAX_VALUE_BYTES,
  wrongStateField,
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
  wrongField,
} from '../wire/shapes.ts';
export type RejoinRequest = PeerMessages['rejoin_request'];
export type RejoinAnswer = PeerMessages['rejoin_answer'];
export type ProposeMessage = ClientMessages['propose'];
export type ReachMessage = ClientMessages['reach'];
export type StatusMessage = ClientMessages['status'];
export type QueryMessage = ClientMessages['query'];
export type QuorumQueryMessage = ClientMessages['quorum_query'];
export type MembersMessage = ClientMessages['members'];
export type ReachedReply = Replies['reached'];
export type TransferredReply = Replies['transferred'];
export type ChangedReply = Replies['changed'];
export const CLIENT_TYPES: ReadonlySet<string> = new Set(Object.keys(WORDS.client));
export const REPLY_TYPES: ReadonlySet<string> = new Set(Object.keys(WORDS.reply));
export const MESSAGE_TYPES: readonly string[] = Object.values(WORDS).flatMap(Object.keys);
