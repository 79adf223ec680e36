/**
 * The schemas of the messages for the key-value store and for reconfiguration. The names of
 * messages and fields are part of the wire format, so they cannot change.
 */

import { askerOf, type Link } from '../../chain.ts';
import {
  CHAIN_SCHEMA,
  isClusterName,
  isCount,
  isDigest,
  isLink,
  isLinkId,
  isPositiveInteger,
  isProposalId,
  isRequestId,
  isShortText,
  isValue,
  LINK_VALIDATORS,
  MAX_VALUE_BYTES,
} from '../../fields.ts';
import {
  CLIENT_REPLY_SCHEMAS,
  CLIENT_REQUEST_SCHEMAS,
  EXPECTED_REPLIES,
  UNSUPPORTED_REQUEST_MESSAGES,
} from '../../layers/clients/messages.ts';
import { MESSAGE_SCHEMAS, type MessagesOf } from '../../messages.ts';
import { encodedBytes } from '../../validation/encoded-bytes.ts';
import { findMismatch, withDescription, withExpectedText } from '../../validation/mismatch.ts';
import {
  ANY_UID,
  isBoolean,
  isEither,
  isIntegerBetween,
  isListOf,
  isObjectOf,
  isObjectWithAtLeast,
  isRecordByUid,
  isStringMatching,
  isUid,
  orMissing,
  orNull,
  type RecordOf,
  type Shape,
} from '../../validation/shapes.ts';
import { MAX_GROUP_WRITES } from '../groups.ts';
import './links.ts'; // a server that accepts these links must be able to apply them
import type { BatchLink } from './links.ts';
import type { MembersLink, Role, Roster } from './members-link.ts';

/** An upper bound for the length of a key's version. */
const MAX_VERSION_BYTES = 64;
/** The maximum size of a batch. It leaves room in a message for the other fields of a promise. */
export const MAX_BATCH_BYTES = 180_000;
/** No link has fewer bytes as JSON. */
export const MIN_LINK_BYTES = '{"read":null,"id":"A-00000000-1"}'.length;
/** More links than this never fit into `MAX_BATCH_BYTES`. */
export const MAX_BATCH_LINKS = Math.floor(MAX_BATCH_BYTES / MIN_LINK_BYTES);
/**
 * The maximum bytes of a snapshot part, or of the links in one datagram. It is small enough for
 * systems that limit the datagram size. A single link may be larger.
 */
export const MAX_PART_BYTES = 8_000;
/** The maximum numbers of voters, of non-voters, and of server names ever used. */
export const MAX_VOTERS = 9;
export const MAX_NON_VOTERS = 9;
export const MAX_USED_NAMES = 1_000;
/** The maximum length of a snapshot that can be transferred, in characters. */
const MAX_SNAPSHOT_LENGTH = 2 ** 29;

// The links.

/** A host, in brackets if it is an IPv6 address, and a port. */
export const isAddress = isStringMatching(
  /^(?:\[[0-9a-fA-F:.%A-Za-z_-]{2,80}\]|[A-Za-z0-9_.-]{1,255}):[1-9][0-9]{0,4}$/,
  'an address like "10.0.0.1:1234"',
);
const isRole = isStringMatching(/^(?:voting|joining|passive)$/) as Shape<Role>;
export const isRoster = isRecordByUid(isObjectOf({ address: isAddress, role: isRole }));

/** Checks for at least one voter, the size limits, and distinct addresses. */
const isValidRoster: Shape<Roster> = (value, uids): value is Roster => {
  if (!isRoster(value, uids)) return false;
  const members = Object.values(value);
  const voters = members.filter(({ role }) => role === 'voting').length;
  const isWithinLimits = voters <= MAX_VOTERS && members.length - voters <= MAX_NON_VOTERS;
  return (
    voters >= 1 &&
    isWithinLimits &&
    new Set(members.map(({ address }) => address)).size === members.length
  );
};
withExpectedText(
  `1 to ${MAX_VOTERS} voters and up to ${MAX_NON_VOTERS} non-voters, with distinct addresses`,
  isValidRoster,
  isRoster,
);

const membershipFields = {
  members: isValidRoster,
  used: isListOf(isUid, MAX_USED_NAMES, (uid) => uid),
  by: isRequestId,
};
LINK_VALIDATORS.members = isObjectOf({
  ...membershipFields,
  of: isCount,
  id: isLinkId,
}) satisfies Shape<MembersLink>;
Object.assign(CHAIN_SCHEMA, {
  membership: orMissing(isObjectOf({ ...membershipFields, since: isPositiveInteger })),
});

const isClientLink = isEither(
  LINK_VALIDATORS.update as Shape<never>,
  LINK_VALIDATORS.read as Shape<never>,
);
const isBatch = isObjectOf({
  batch: isListOf(isClientLink, MAX_BATCH_LINKS, ({ id }) => id),
  id: isLinkId,
}) as Shape<BatchLink>;
/**
 * A batch has two or more links, all from one server. The replicated state records only the id of a
 * batch's last link. If a batch mixed servers, only that link's server would learn that its link
 * was chosen.
 */
LINK_VALIDATORS.batch = (value, uids): value is BatchLink =>
  isBatch(value, uids) &&
  value.batch.length >= 2 &&
  value.batch.every((link) => askerOf(link) === askerOf(value)) &&
  encodedBytes(value.batch) <= MAX_BATCH_BYTES;
withExpectedText(
  `a batch of 2 or more links from the same server, of at most ${MAX_BATCH_BYTES} bytes in all`,
  LINK_VALIDATORS.batch,
  isBatch,
);

// Messages between servers.

/** Snapshots are JSON lines in ASCII, so splitting them never splits a character. */
export const SNAPSHOT_TEXT = /^[ -~\n]+$/;
const isSnapshotPart = (value: unknown): value is string =>
  typeof value === 'string' && value.length <= MAX_PART_BYTES && SNAPSHOT_TEXT.test(value);
withExpectedText(`a string of 1 to ${MAX_PART_BYTES} ASCII characters`, isSnapshotPart);
const isLinkList = isListOf(isLink);
const isNonEmptyLinkList: Shape<readonly Link[]> = (value, uids): value is readonly Link[] =>
  isLinkList(value, uids) && value.length > 0;
withExpectedText('an array of one or more links', isNonEmptyLinkList, isLinkList);
/** The fields of a poll and its answer. `question` is a unique id, which the answer repeats. */
const pollFields = { instanceNumber: isPositiveInteger, question: isLinkId };
const proposalFields = { instanceNumber: isPositiveInteger, proposalId: isProposalId };

/**
 * Validates the ids of a message's updates that the sender has applied as unknown commands. Release
 * 1.22 let such a command fail. The receiver must do the same, and needs no upgrade for it.
 */
export const isFailedUpdates = isListOf(isLinkId);
export type FailedField = Pick<LinksMessage, 'failed'>;

export const STORE_PEER_SCHEMAS = {
  /**
   * Consecutive links for a lagging server, starting at instance `first`. `instanceNumber` is the
   * instance that the sender has reached. If `until` is set, further messages carry the remaining
   * links before instance `until`. For `failed`, see `isFailedUpdates`.
   */
  links: {
    instanceNumber: isPositiveInteger,
    first: isPositiveInteger,
    links: isNonEmptyLinkList,
    until: orMissing(isPositiveInteger),
    failed: orMissing(isFailedUpdates),
  },
  /** Requests the part at `offset` of the snapshot taken at instance `of`. */
  snapshot_request: { instanceNumber: isPositiveInteger, of: isPositiveInteger, offset: isCount },
  /**
   * One part of a snapshot. The whole snapshot has `total` characters, and holds the state before
   * instance `instanceNumber`.
   */
  snapshot_chunk: {
    instanceNumber: isPositiveInteger,
    offset: isCount,
    total: isIntegerBetween(0, MAX_SNAPSHOT_LENGTH),
    text: isSnapshotPart,
  },
  /** A progress poll: asks which instance the receiver has reached. See `peer-progress.ts`. */
  level_request: pollFields,
  /**
   * The answer to a progress poll. The sender has saved every membership change before
   * `instanceNumber`.
   */
  level: pollFields,
  /** The poll that starts a quorum read. See `quorum-reads.ts`. */
  extent_request: pollFields,
  /** The answer to that poll: the sender's open instance, or the next if it has voted there. */
  extent: pollFields,
  /** "I have accepted what you proposed in this instance under this id." See `one-learner.ts`. */
  accepted_id: proposalFields,
  /** "What I proposed in this instance under this id is chosen." */
  chosen_id: proposalFields,
};

// Client requests and their replies.

const requestFields = { requestId: isRequestId };
const answerFields = { ...requestFields, instanceNumber: isPositiveInteger };

/** Validates a record keyed by server names, which may include servers that are not known yet. */
const isRecordByAnyUid = <T>(shape: Shape<T>): Shape<Readonly<Record<string, T>>> => {
  const isTable = isRecordByUid(shape);
  const isSmallTable: Shape<Readonly<Record<string, T>>> = (
    value,
    _,
  ): value is Readonly<Record<string, T>> =>
    isTable(value, ANY_UID) && Object.keys(value).length <= MAX_VOTERS + MAX_NON_VOTERS;
  return withDescription(isSmallTable, {
    expected: `an object with at most ${MAX_VOTERS + MAX_NON_VOTERS} servers as keys`,
    findMismatch: (value, _, path) => findMismatch(isTable, value, ANY_UID, path),
  });
};
/** Addresses by server name. Null means the address that the cluster already has. */
const isAddressTable = isRecordByAnyUid(orNull(isAddress));
const isAnyUid: Shape<string> = (value, _): value is string => isUid(value, ANY_UID);
withExpectedText('the name of a server', isAnyUid);

export const STORE_CLIENT_SCHEMAS = {
  /** A query to the state machine. With `isLocal`, a possibly stale answer is acceptable. */
  query: { ...requestFields, query: isValue, isLocal: isBoolean },
  /** A linearizable query that polls a quorum, for clusters without a master. */
  quorum_query: { ...requestFields, query: isValue },
  /** Requests the member list, with the progress of each member. */
  members: requestFields,
  /**
   * Requests a membership change. `remove` removes servers, and `vote` makes them voters. `join`
   * adds non-voters that will vote later, and `follow` adds permanent non-voters. `isForced` allows
   * a new voter that has not caught up.
   */
  change: {
    ...requestFields,
    remove: isListOf(isAnyUid, MAX_VOTERS + MAX_NON_VOTERS),
    vote: isAddressTable,
    join: isAddressTable,
    follow: isAddressTable,
    isForced: isBoolean,
  },
};

/** Validates a query result. The longest result holds a key's version and its quoted value. */
const isQueryResult = (value: unknown): value is string =>
  typeof value === 'string' &&
  !/\p{Surrogate}/u.test(value) &&
  encodedBytes(value) <= MAX_VALUE_BYTES + MAX_VERSION_BYTES;
withExpectedText('a Unicode string with a version and a value', isQueryResult);

const isMemberReport = isObjectWithAtLeast({
  address: orNull(isAddress),
  role: isRole,
  /** The instance that the member has reached; null if it has not answered. */
  open: orNull(isPositiveInteger),
});

const isWriteAnswer = isObjectOf({ instanceNumber: isPositiveInteger, answer: isShortText });

export const STORE_REPLY_SCHEMAS = {
  /**
   * The answer to a command, which was chosen in this instance. Leaderless mode sets `isVersion`:
   * `instanceNumber` is then the version that the command gave its keys. `commandHash` tells which
   * command took effect under this request id: see `client-table.ts`. `isIdReused` is set if the
   * server sees that it was another command than the one that has just come. The reply to a group
   * has the answers of its `writes`, with null for one that is forgotten: see `groups.ts`.
   */
  answered: {
    ...answerFields,
    answer: isShortText,
    isVersion: orMissing(isBoolean),
    commandHash: orMissing(isCount),
    isIdReused: orMissing(isBoolean),
    writes: orMissing(isListOf(orNull(isWriteAnswer), MAX_GROUP_WRITES)),
  },
  /** The result of a query. `isCurrent` is false if it may be stale. */
  found: { ...answerFields, found: orNull(isQueryResult), isCurrent: isBoolean },
  /** The member list. The replicated state has no addresses until the first membership change. */
  members_report: {
    ...answerFields,
    clusterName: isClusterName,
    members: isRecordByAnyUid(isMemberReport),
    /**
     * The first free suffix for a server name, like the 4 in D4. No server has ever had this suffix
     * or a higher one.
     */
    freeFrom: orMissing(isPositiveInteger),
  },
  /** The change was chosen in this instance, and a quorum of the new members has saved it. */
  changed: answerFields,
};

/** The fields that a server started with `--store` adds to the status report. */
export const STORE_STATUS_SCHEMA = {
  log: orNull(
    isObjectWithAtLeast({
      /** The instance of the oldest link in the log. */
      firstKept: isPositiveInteger,
      /** The instance at which the snapshot was taken. */
      snapshotAt: isPositiveInteger,
      digest: isDigest,
      /** The size of the state in words, like "3 keys". */
      size: isShortText,
      /** False in leaderless mode, which has no total order and therefore no log. */
      hasOneOrder: orMissing(isBoolean),
      /** The estimated bytes of the keys and values, and their limit. */
      usedBytes: orMissing(isCount),
      allowedBytes: orMissing(isCount),
    }),
  ),
  /** Only from a node of the library: the name of its cluster, and the addresses that it uses. */
  node: orMissing(isObjectWithAtLeast({ clusterName: isClusterName, addresses: isAddressTable })),
};

/** The field that a store adds to a `request`: see `create-only.ts`. */
const STORE_REQUEST_SCHEMA = { isCreateOnly: orMissing(isBoolean) };

type Request = MessagesOf<typeof CLIENT_REQUEST_SCHEMAS>['request'];
type StoreReplies = MessagesOf<typeof STORE_REPLY_SCHEMAS>;
type Status = MessagesOf<typeof CLIENT_REPLY_SCHEMAS>['status_report'];
declare module '../../messages.ts' {
  interface PeerMessages extends StorePeerMessages {}
  interface ClientMessages extends StoreClientMessages {
    readonly request: Request & RecordOf<typeof STORE_REQUEST_SCHEMA>;
  }
  interface Replies extends StoreReplies {
    readonly status_report: Status & RecordOf<typeof STORE_STATUS_SCHEMA>;
  }
}

Object.assign(EXPECTED_REPLIES, {
  request: ['chosen', 'answered'],
  query: ['found'],
  quorum_query: ['found'],
  members: ['members_report'],
  change: ['changed'],
} satisfies typeof EXPECTED_REPLIES);

const NOT_A_STORE_MESSAGE =
  'this server is not a store: start all servers with --store, and with a new --state-dir';
const FIXED_MEMBERS_MESSAGE = 'this server has fixed members: start all servers with --members';
Object.assign(UNSUPPORTED_REQUEST_MESSAGES, {
  query: NOT_A_STORE_MESSAGE,
  quorum_query: NOT_A_STORE_MESSAGE,
  members: FIXED_MEMBERS_MESSAGE,
  change: FIXED_MEMBERS_MESSAGE,
} satisfies typeof UNSUPPORTED_REQUEST_MESSAGES);

Object.assign(MESSAGE_SCHEMAS.peer, STORE_PEER_SCHEMAS);
const request = { ...CLIENT_REQUEST_SCHEMAS.request, ...STORE_REQUEST_SCHEMA };
Object.assign(MESSAGE_SCHEMAS.client, STORE_CLIENT_SCHEMAS, { request });
const status_report = { ...CLIENT_REPLY_SCHEMAS.status_report, ...STORE_STATUS_SCHEMA };
Object.assign(MESSAGE_SCHEMAS.reply, STORE_REPLY_SCHEMAS, { status_report });

type StorePeerMessages = MessagesOf<typeof STORE_PEER_SCHEMAS>;
type StoreClientMessages = MessagesOf<typeof STORE_CLIENT_SCHEMAS>;
export type LinksMessage = StorePeerMessages['links'];
export type SnapshotRequest = StorePeerMessages['snapshot_request'];
export type SnapshotChunk = StorePeerMessages['snapshot_chunk'];
export type ProgressReply = StorePeerMessages['level'];
export type ProgressRequest = StorePeerMessages['level_request'];
export type QuorumReadReport = StorePeerMessages['extent'];
export type QuorumReadPoll = StorePeerMessages['extent_request'];
export type AcceptedId = StorePeerMessages['accepted_id'];
export type ChosenId = StorePeerMessages['chosen_id'];
export type ChangeMessage = StoreClientMessages['change'];
/** A membership change without the fields of the message around it. */
export type MembersChange = Omit<ChangeMessage, 'type' | 'requestId'>;
export const NO_CHANGE: MembersChange = {
  remove: [],
  vote: {},
  join: {},
  follow: {},
  isForced: false,
};
export type AddressesByUid = ChangeMessage['vote'];
export type AnsweredReply = StoreReplies['answered'];
export type FoundReply = StoreReplies['found'];
export type MembersReply = StoreReplies['members_report'];
export type MemberReport = MembersReply['members'][string];
export type StoreStatusFields = RecordOf<typeof STORE_STATUS_SCHEMA>;
export type LogReport = NonNullable<StoreStatusFields['log']>;
export type StatusReply = Status & StoreStatusFields;
