/**
 * The trace events that a replica emits. They are plain data for terminals, diagrams and checkers.
 *
 * A table of fields defines each event once. The type of the event and the check for lines of a
 * trace both come from this table. A module that defines more events declares its own table, and
 * adds their types to `ReplicaEvents`.
 *
 * An event describes what has changed, not the whole state. It contains the state of the chain only
 * if that state cannot be computed from the trace. Otherwise the event contains a digest, against
 * which a program that reads the trace can check the state that it has computed.
 *
 * The names of events and fields are part of the trace format, and cannot change.
 */
import type { ChainState, Link } from '../chain.ts';
import type { AcceptorState, Uid } from '../composable-paxos.ts';
import {
  CHAIN_SCHEMA,
  isCount,
  isDigest,
  isLargePositiveInteger,
  isLargeProposalId,
  isLink,
  isLinkId,
  isValue,
  validateStateFields,
} from '../fields.ts';
import { PEER_SCHEMAS, type PrepareOrAccept } from '../messages.ts';
import type { ServerState } from '../state.ts';
import { withExpectedText } from '../validation/mismatch.ts';
import {
  isBoolean,
  isListOf,
  isOneOf,
  isRecord,
  isUid,
  orNull,
  type RecordOf,
  type Shape,
  validateFields,
} from '../validation/shapes.ts';

export const isText = (value: unknown): value is string => typeof value === 'string';
/** The latest date that JavaScript can represent. */
const MAX_MS = 8.64e15;
export const isMs = (value: unknown): value is number =>
  typeof value === 'number' && value >= 0 && value <= MAX_MS;
const isPositive = (value: unknown): value is number => isCount(value) && value > 0;

const isUidList = isListOf(isUid, Number.POSITIVE_INFINITY, (uid) => uid);
/** One server or more, each once. */
export const isUids: Shape<readonly Uid[]> = (value, uids): value is readonly Uid[] =>
  isUidList(value, uids) && value.length > 0;

const isChain: Shape<ChainState> = (value, uids): value is ChainState => {
  // Read the schema on each call, because other modules add fields to it when they load.
  const { instanceNumber: _, ...fields } = CHAIN_SCHEMA;
  return isRecord(value) && validateFields(value, fields, uids) === null;
};
const isState: Shape<ServerState> = (value, uids): value is ServerState =>
  isRecord(value) && validateStateFields(value, uids) === null;
const isPrepareOrAccept: Shape<PrepareOrAccept> = (value, uids): value is PrepareOrAccept => {
  if (!isRecord(value)) return false;
  const { type, ...fields } = value;
  if (type !== 'prepare' && type !== 'accept') return false;
  return validateFields(fields, PEER_SCHEMAS[type], uids) === null;
};

// Register the text that follows "expected" in each validator's error message.
withExpectedText('a string', isText);
withExpectedText('a number of milliseconds', isMs);
withExpectedText('a positive integer', isPositive);
withExpectedText('an array of one or more distinct servers', isUids, isUidList);
withExpectedText('the fields of a chain', isChain);
withExpectedText('the state of a server', isState);
withExpectedText('a prepare or accept message', isPrepareOrAccept);

// The `isLarge*` validators use the limit for numbers in traces, which is higher than in messages.
const instanceFields = { instanceNumber: isLargePositiveInteger };
const proposalFields = { ...instanceFields, proposalId: isLargeProposalId };
/** `servers` is the number of voters, and `count` is how many of them have answered. */
const countFields = { ...proposalFields, count: isCount, servers: isPositive };
/**
 * The fields of a start event: the cluster's servers, the names of the replica's layers (outermost
 * first) and the stored state.
 */
export const START_FIELDS = { uids: isUids, layers: isListOf<string>(isText), state: isState };
/** The contents of an acceptor's disk. */
export const ACCEPTOR_FIELDS = {
  promisedId: orNull(isLargeProposalId),
  acceptedId: orNull(isLargeProposalId),
  acceptedValue: orNull(isLink),
} satisfies { [Name in keyof AcceptorState<Link>]: Shape<AcceptorState<Link>[Name]> };

export const REPLICA_EVENTS = {
  /** The server has started. `restored` is true if it found a saved state. */
  start: { ...START_FIELDS, restored: isBoolean },
  /** The server has shut down cleanly. */
  stop: {},
  /** The server's acceptor has sent a promise. */
  promise: { ...proposalFields, to: isUid },
  /** The server's acceptor has sent a nack, because of an earlier promise. */
  refuse: { ...proposalFields, to: isUid, promisedId: isLargeProposalId },
  /** The server's acceptor has accepted a value. */
  accept: { ...proposalFields, from: isUid, value: isLink },
  /** The server has counted a promise or an acceptance that did not complete a quorum. */
  count: { ...countFields, of: isOneOf('promise', 'accepted') },
  /** The server starts phase 2: a quorum has promised, or it is master and skips phase 1. */
  lead: {
    ...countFields,
    /** The accepted value that the proposer must adopt; null if it may propose any value. */
    bound: orNull(isLink),
  },
  /** The round ends after phase 1: the proposer has no value, and no promise reported one. */
  rest: proposalFields,
  /** A quorum has accepted the value. */
  chosen: { ...countFields, value: isLink },
  /** The server `from` is in the same instance but has a different state. One state is wrong. */
  differs: { ...instanceFields, from: isUid },
  /**
   * The server has moved to the next instance by applying `link`, or to a later one by copying a
   * peer's `chain`. Only one of these two fields is set; the other is null.
   */
  advance: { ...instanceFields, link: orNull(isLink), chain: orNull(isChain), digest: isDigest },
  /** The server's proposer has received a nack, which ends its round. */
  refused: { ...proposalFields, from: isUid, promisedId: isLargeProposalId },
  /** The proposer waits before it tries again. */
  backoff: { ...instanceFields, delayMs: isMs },
  /** A message changed nothing. */
  ignore: { ...instanceFields, why: isText },
  /**
   * The server now handles `question`, a prepare or accept that it had buffered because the message
   * was for a later instance.
   */
  recall: { from: isUid, question: isPrepareOrAccept },
  /** A timer ran out. */
  timer: { ...instanceFields, why: isText },
  /**
   * What has happened to a client's value. `id` is the id of its link; null if it was refused.
   * `waiting` is the number of values in the server's queue.
   * - `chosen`: the value is in the chain.
   * - `dropped`: the value will not be proposed, for example because it is a duplicate.
   * - `lost`: the server has stopped, is no longer master, or is no longer a member.
   */
  update: {
    what: isOneOf('queued', 'refused', 'chosen', 'dropped', 'lost'),
    value: isValue,
    id: orNull(isLinkId),
    waiting: isCount,
    why: isText,
  },
  /**
   * What has happened to a value that a follower forwards to the master, for a client that does not
   * wait for a reply.
   * - `held`: the value waits to be sent.
   * - `sent`: the value was sent to the master `to`. In all other cases `to` is null.
   * - `refused`: the master has refused the value.
   * - `abandoned`: the server stops trying, but the value may still be chosen.
   * - `lost`: the value was never sent.
   */
  forward: {
    what: isOneOf('held', 'sent', 'chosen', 'refused', 'abandoned', 'lost'),
    value: isValue,
    to: orNull(isUid),
    why: isText,
  },
  /**
   * A change of the master's lease.
   * - `wanted`: the server asks for a lease.
   * - `handing back`: the server returns its lease early.
   * - `ours`: the server is master for `lastsMs` from now.
   * - `extended`: the same, but the server was master already, and has renewed by a heartbeat.
   * - `theirs`: another server holds the lease.
   * - `unknown`: the chain names a lease holder, but the server cannot tell when the lease began.
   * - `over`: the lease has ended.
   */
  lease: {
    ...instanceFields,
    what: isOneOf('wanted', 'handing back', 'ours', 'extended', 'theirs', 'unknown', 'over'),
    holder: orNull(isUid),
    lastsMs: isMs,
  },
};

/** The events of a table, by name. */
export type EventsOf<Table> = {
  readonly [Name in keyof Table]: { readonly event: Name } & RecordOf<Table[Name]>;
};
export interface ReplicaEvents extends EventsOf<typeof REPLICA_EVENTS> {}
export type ReplicaEvent = ReplicaEvents[keyof ReplicaEvents];
