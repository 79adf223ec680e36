/** What `multi-paxos-example/messages` provides only for programs of earlier releases. */
export {
  /** @deprecated Use `validateClusterName`. */
  validateClusterName as wrongCluster,
  /** @deprecated Use `validateMessage`. */
  validateMessage as wrongMessage,
} from '../../../beyond/datagrams.ts';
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
  type ProgressReply as LevelReply,
  /** @deprecated Use `ProgressReply`. */
  type ProgressReply as Level,
  /** @deprecated Use `ProgressRequest`. */
  type ProgressRequest as LevelRequest,
  /** @deprecated Use `QuorumReadPoll`. */
  type QuorumReadPoll as ExtentRequest,
  /** @deprecated Use `QuorumReadReport`. */
  type QuorumReadReport as ExtentReply,
  /** @deprecated Use `QuorumReadReport`. */
  type QuorumReadReport as Extent,
} from '../../../beyond/store/messages.ts';
export {
  /** @deprecated Use `IMPLAUSIBLE_PREFIX`. */
  IMPLAUSIBLE_PREFIX as NOT_BELIEVED,
} from '../../../checks/plausibility.ts';
export {
  /** @deprecated Use `validateFields`. */
  validateFields as wrongField,
} from '../../../checks/shapes.ts';
export type {
  /** @deprecated Use `MasterTermReport`. */
  MasterTermReport as ReignReport,
} from '../../../client/messages.ts';
export {
  /** @deprecated Use `isLargePositiveInteger`. */
  isLargePositiveInteger as isStoredNumber,
  /** @deprecated Use `isLargeProposalId`. */
  isLargeProposalId as isStoredId,
  /** @deprecated Use `validateStateFields`. */
  validateStateFields as wrongStateField,
} from '../../../fields.ts';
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
} from '../../../messages.ts';
