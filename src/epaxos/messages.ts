/**
 * The messages between EPaxos servers, as a table of field validators (see `src/messages.ts`). The
 * field names are part of the wire format.
 *
 * Every message between servers must have an `instanceNumber`. A message that is not about one
 * instance carries the highest instance that its sender knows of, or echoes that of the request.
 */

import { isCount, isLinkId, isPositiveInteger, isValue, LINK_VALIDATORS } from '../fields.ts';
import { MESSAGE_SCHEMAS, type MessagesOf, PEER_SCHEMAS } from '../messages.ts';
import { isFailedUpdates, MAX_VOTERS } from '../store/messages/messages.ts';
import { withExpectedText } from '../validation/mismatch.ts';
import {
  isEither,
  isListOf,
  isObjectOf,
  orMissing,
  orNull,
  type RecordOf,
  type Shape,
} from '../validation/shapes.ts';
import './links.ts'; // a server that accepts these links must be able to apply them
import type { Command, EpaxosLink } from './links.ts';

/** Maximum number of dependencies of a command. Two such lists still fit into a datagram. */
export const MAX_DEPENDENCIES = 900;

const isNumberList = isListOf(isPositiveInteger, MAX_DEPENDENCIES);
/** A dependency list: ascending and without duplicates, so that equal sets are equal arrays. */
const isDependencyList: Shape<readonly number[]> = (value, uids): value is readonly number[] =>
  isNumberList(value, uids) &&
  value.every((number, index) => index === 0 || number > (value[index - 1] ?? 0));
withExpectedText(
  `an ascending array of at most ${MAX_DEPENDENCIES} instance numbers`,
  isDependencyList,
  isNumberList,
);

// A command is a write, a batch, or a barrier, which is encoded as a read.
const isWriteOrRead = isEither(
  LINK_VALIDATORS.update as Shape<never>,
  LINK_VALIDATORS.read as Shape<never>,
);
const isCommand = isEither(isWriteOrRead, LINK_VALIDATORS.batch as Shape<never>) as Shape<Command>;
export const isValidEpaxosLink = isObjectOf({
  placed: orNull(isCommand),
  after: isDependencyList,
  id: isLinkId,
}) satisfies Shape<EpaxosLink>;
LINK_VALIDATORS.placed = isValidEpaxosLink;

const instanceFields = { instanceNumber: isPositiveInteger };
/** The fields that `writers_request` and `writers` share. Both messages serve a client's read. */
const readFields = {
  instanceNumber: isPositiveInteger,
  /** The unique id of the read, which matches the answers to the request. */
  question: isLinkId,
};

export const LEADERLESS_MESSAGE_SCHEMAS = {
  /**
   * The owner proposes a command with the dependencies it knows, and asks the peer for any
   * further dependencies.
   */
  pre_accept: { ...instanceFields, link: isValidEpaxosLink },
  /** The answer to `pre_accept`: the owner's dependencies plus those that the sender knows. */
  pre_accepted: { ...instanceFields, after: isDependencyList },
  /** Announces the committed value of an instance. */
  commit: { ...instanceFields, link: isValidEpaxosLink, failed: orMissing(isFailedUpdates) },
  /** Asks which instances write a key or a lock, before a server answers a read of it. */
  writers_request: {
    ...readFields,
    /** The conflict key of that key or lock. */
    place: isValue,
  },
  /** The answer to `writers_request`: the instances that the read must wait for. */
  writers: { ...readFields, after: isDependencyList },
  /** The periodic heartbeat, from which a peer learns that it has missed instances. */
  progress: {
    instanceNumber: isPositiveInteger,
    /** For each owner, the highest of its instances that the sender knows of. */
    latest: isListOf(isCount, MAX_VOTERS),
    /** The instance at which the sender's snapshot was taken; 0 if it has none. */
    snapshot: isCount,
  },
};

/**
 * A server's answer to `pre_accept`: the link it was asked about, and the dependencies it reported.
 */
export const isPreAcceptRecord = isObjectOf({ link: isValidEpaxosLink, after: isDependencyList });
export type PreAcceptRecord = RecordOf<{
  link: typeof isValidEpaxosLink;
  after: typeof isDependencyList;
}>;

/** Returns the dependencies that an answer to `pre_accept` has added to those of the owner. */
export function addedDependencies({ link, after }: PreAcceptRecord): readonly number[] {
  const ownerDependencies = new Set(link.after);
  return after.filter((number) => !ownerDependencies.has(number));
}

/**
 * The field that EPaxos adds to a promise: how the sender answered `pre_accept` in this instance.
 */
export const EXTRA_PROMISE_FIELDS = { seen: orMissing(orNull(isPreAcceptRecord)) };

type BasicPromise = MessagesOf<typeof PEER_SCHEMAS>['promise'];
type LeaderlessMessages = MessagesOf<typeof LEADERLESS_MESSAGE_SCHEMAS>;
declare module '../messages.ts' {
  interface PeerMessages extends LeaderlessMessages {
    readonly promise: BasicPromise & RecordOf<typeof EXTRA_PROMISE_FIELDS>;
  }
}

const promiseFields = { ...PEER_SCHEMAS.promise, ...EXTRA_PROMISE_FIELDS };
Object.assign(MESSAGE_SCHEMAS.peer, LEADERLESS_MESSAGE_SCHEMAS, { promise: promiseFields });

export type PreAccept = LeaderlessMessages['pre_accept'];
export type PreAccepted = LeaderlessMessages['pre_accepted'];
export type Commit = LeaderlessMessages['commit'];
export type Progress = LeaderlessMessages['progress'];
export type WritersRequest = LeaderlessMessages['writers_request'];
