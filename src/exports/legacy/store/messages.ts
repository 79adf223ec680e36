/** Compatibility entry point: the store's messages, with the old name of `MembersChange`. */

export type { MembersChange as Change } from '../../../beyond/store/messages.ts';
export * from '../../../beyond/store/messages.ts';
export {
  /** @deprecated Use `AddressesByUid`. */
  type AddressesByUid as Places,
  /** @deprecated Use `MAX_BATCH_LINKS`. */
  MAX_BATCH_LINKS as MAX_IN_BATCH,
  /** @deprecated Use `MAX_NON_VOTERS`. */
  MAX_NON_VOTERS as MAX_OTHERS,
  /** @deprecated Use `MAX_PART_BYTES`. */
  MAX_PART_BYTES as MAX_PART,
  /** @deprecated Use `MAX_USED_NAMES`. */
  MAX_USED_NAMES as MAX_USED,
  /** @deprecated Use `ProgressReply`. */
  type ProgressReply as Level,
  /** @deprecated Use `ProgressRequest`. */
  type ProgressRequest as LevelRequest,
  /** @deprecated Use `QuorumReadPoll`. */
  type QuorumReadPoll as ExtentRequest,
  /** @deprecated Use `QuorumReadReport`. */
  type QuorumReadReport as Extent,
  /** @deprecated Use `STORE_CLIENT_SCHEMAS`. */
  STORE_CLIENT_SCHEMAS as CLIENTS,
  /** @deprecated Use `STORE_PEER_SCHEMAS`. */
  STORE_PEER_SCHEMAS as PEERS,
  /** @deprecated Use `STORE_REPLY_SCHEMAS`. */
  STORE_REPLY_SCHEMAS as REPLIES,
  /** @deprecated Use `STORE_STATUS_SCHEMA`. */
  STORE_STATUS_SCHEMA as MORE_STATUS,
  /** @deprecated Use `StoreStatusFields`. */
  type StoreStatusFields as StatusMore,
} from '../../../beyond/store/messages.ts';
