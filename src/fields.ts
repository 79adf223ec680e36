/** Validators for the fields of messages and stored states. */
import {
  type ChainState,
  type Link,
  MAX_REMEMBERED_CLIENTS,
  type OtherLinks,
  type UpdateLink,
} from './chain.ts';
import type { ProposalId } from './composable-paxos.ts';
import { encodedBytes } from './validation/encoded-bytes.ts';
import { describeMismatch, withDescription, withExpectedText } from './validation/mismatch.ts';
import {
  isEither,
  isIntegerBetween,
  isListOf,
  isObjectOf,
  isObjectWithAtLeast,
  isRecord,
  isRecordByUid,
  isStringMatching,
  isUid,
  type KnownServers,
  orMissing,
  orNull,
  type Shape,
  validateFields,
} from './validation/shapes.ts';

/**
 * The maximum size of a value, in bytes of its JSON text in UTF-8. It leaves room in one datagram
 * for the other fields of a promise or a catch-up message.
 */
export const MAX_VALUE_BYTES = 32_768;

/** The largest number accepted from the network. No server reaches it in normal operation. */
export const MAX_NUMBER = 2 ** 49;
/** The limit on disk and in traces is higher: a server may increment a received `MAX_NUMBER`. */
const MAX_STORED_NUMBER = 2 ** 52;

export const isPositiveInteger = isIntegerBetween(1, MAX_NUMBER);
export const isCount = isIntegerBetween(0, MAX_NUMBER);
/** Like `isPositiveInteger`, with the higher limit for the disk and for traces. */
export const isLargePositiveInteger = isIntegerBetween(1, MAX_STORED_NUMBER);
export const isDuration = withExpectedText(
  'a number of milliseconds',
  (value: unknown): value is number =>
    typeof value === 'number' && value >= 0 && value <= MAX_NUMBER,
);
export const isShortText = withExpectedText(
  'a string of at most 200 characters',
  (value: unknown): value is string => typeof value === 'string' && value.length <= 200,
);
export const isDigest = isStringMatching(/^[0-9a-f]{8}$/, 'a string of 8 lowercase hex digits');

/** Matches 1 to 9 server names, optionally followed by the cluster's mode: `A B C with leases`. */
export const isClusterName = isStringMatching(
  /^[A-Z][0-9]{0,4}( [A-Z][0-9]{0,4}){0,8}( with [a-z ]{1,40})?$/,
  'a cluster name such as "A B C"',
);

/** A string that survives UTF-8 unchanged (no lone surrogate) and fits into every message. */
export const isValue = withExpectedText(
  `a Unicode string of at most ${MAX_VALUE_BYTES} bytes as JSON`,
  (value: unknown): value is string =>
    typeof value === 'string' && fitsValueLimit(value) && !/\p{Surrogate}/u.test(value),
);

/** One UTF-16 unit is 1 to 6 bytes of JSON, so most values need not be encoded to be measured. */
export function fitsValueLimit(value: string): boolean {
  if (value.length > MAX_VALUE_BYTES) return false;
  return 2 + 6 * value.length <= MAX_VALUE_BYTES || encodedBytes(value) <= MAX_VALUE_BYTES;
}

const EXAMPLE_ID = '{"number": 2, "uid": "A"}';
export const isProposalId: Shape<ProposalId> = withExpectedText(
  EXAMPLE_ID,
  isObjectOf({ number: isPositiveInteger, uid: isUid }),
);
/** Like `isProposalId`, with the higher limit for the disk and for traces. */
export const isLargeProposalId: Shape<ProposalId> = withExpectedText(
  EXAMPLE_ID,
  isObjectOf({ number: isLargePositiveInteger, uid: isUid }),
);

/** Matches a link id like `A-1036006e-1`, and captures the name of its server. */
const LINK_ID = /^([A-Z][0-9]{0,4})-[0-9a-f]{8}-[1-9][0-9]{0,15}$/;
export const isLinkId: Shape<string> = withExpectedText(
  '"A-1036006e-1" (a known server, 8 lowercase hex digits, a counter)',
  (value: unknown, uids: KnownServers): value is string =>
    typeof value === 'string' && isUid(LINK_ID.exec(value)?.[1], uids),
);

/** Matches a request id. Captures its instance and its counter. */
const REQUEST_ID = /^[0-9a-f]{16}-([1-9][0-9]{0,14})-([1-9][0-9]{0,14})$/;
export const isRequestId = withExpectedText(
  '"0123456789abcdef-1-1" (a client, an instance, a counter)',
  (value: unknown): value is string =>
    typeof value === 'string' &&
    (REQUEST_ID.exec(value)
      ?.slice(1)
      .every((number) => isCount(Number(number))) ??
      false),
);

const isNull = withExpectedText('null', (value: unknown): value is null => value === null);

/** An update has one validator, whether or not it has a `request`. */
type Links = { update: UpdateLink } & Omit<OtherLinks, 'request'>;
/** The validator for each kind of link. See also `LINK_KINDS` in `chain.ts`. */
export const LINK_VALIDATORS: { [Name in keyof Links]?: Shape<Links[Name]> } = {
  update: isEither(
    isObjectOf({ update: isValue, id: isLinkId }),
    isObjectOf({ request: isRequestId, update: isValue, id: isLinkId }),
  ),
  read: isObjectOf({ read: isNull, id: isLinkId }),
  lease: isObjectOf({ lease: orNull(isUid), id: isLinkId }),
};
export const isLink: Shape<Link> = withDescription(
  (value: unknown, uids: KnownServers): value is Link =>
    isRecord(value) &&
    Object.entries(LINK_VALIDATORS).some(([name, shape]) => name in value && shape(value, uids)),
  {
    expected: '{"update": "hello", "id": "A-1036006e-1"}',
    findMismatch: (value, uids, path) => {
      const [, shape] =
        Object.entries(LINK_VALIDATORS).find(([name]) => isRecord(value) && name in value) ?? [];
      return shape === undefined ? null : describeMismatch(shape, value, uids, path);
    },
  },
);

const isLinkIdByServer = isRecordByUid(isLinkId);
/** Validates `latestUpdateIds`. Each id must begin with the uid under which it is listed. */
const isLatestUpdateIds = withExpectedText(
  '{"A": "A-1036006e-1"}, each id under its own server',
  (value: unknown, uids: KnownServers): value is ChainState['latestUpdateIds'] =>
    isLinkIdByServer(value, uids) &&
    Object.entries(value).every(([uid, id]) => id.startsWith(`${uid}-`)),
  isLinkIdByServer,
);

export const isClientId = isStringMatching(/^[0-9a-f]{16}$/, 'a string of 16 lowercase hex digits');
const isRememberedRequest = isObjectOf({
  client: isClientId,
  number: isPositiveInteger,
  instanceNumber: isPositiveInteger,
});

/** The fields of the state that results from all links before instance `instanceNumber`. */
export const CHAIN_SCHEMA = {
  instanceNumber: isPositiveInteger,
  currentValue: orNull(isValue),
  lease: orNull(isObjectOf({ holder: isUid, id: isLinkId })),
  latestUpdateIds: isLatestUpdateIds,
  requests: isListOf(isRememberedRequest, MAX_REMEMBERED_CLIENTS, ({ client }) => client),
  forgottenUpTo: isCount,
};

export const isSaveCounts = withExpectedText(
  'an object of counts',
  (value: unknown): value is Readonly<Record<string, number>> =>
    isRecord(value) && Object.values(value).every((count) => isCount(count)),
);

/** The other fields of a state file: its owner, its cluster and the acceptor's state. */
export const STATE_SCHEMA = {
  uid: isUid,
  members: isListOf(isUid),
  instanceNumber: isLargePositiveInteger,
  votesFrom: orNull(isLargePositiveInteger),
  promisedId: orNull(isLargeProposalId),
  acceptedId: orNull(isLargeProposalId),
  acceptedValue: orNull(isLink),
  saves: orMissing(isSaveCounts),
  storageIds: orMissing(isObjectWithAtLeast({ id: isShortText })),
};

/** Returns why a field of a state is invalid, or null. Relations between fields are not checked. */
export function validateStateFields(
  fields: Record<string, unknown>,
  uids: KnownServers,
): string | null {
  return validateFields(fields, { ...CHAIN_SCHEMA, ...STATE_SCHEMA }, uids);
}
