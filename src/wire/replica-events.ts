/**
 * The decisions of a replica as events, which are plain data for terminals, pictures and checkers.
 *
 * A table of fields defines each event once. The type of the event and the check for lines of a
 * trace both come from this table. A file with events of its own has its own table, and adds their
 * types to `ReplicaEvents`.
 *
 * An event describes what has changed, not the whole state. It contains the chain only if a reader
 * could not compute it. Otherwise it contains a digest, so that a reader can compare its result.
 */
import type { ChainState, Link } from '../chain.ts';
import type { AcceptorState, Uid } from '../composable-paxos.ts';
import { PEER_SCHEMAS, type PrepareOrAccept } from '../messages.ts';
import type { ServerState } from '../state.ts';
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
} from './fields.ts';
import { withExpectedText } from './mismatch.ts';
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
} from './shapes.ts';

// Validators for field values.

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
  // Read on each call: other files add fields.
  const { instanceNumber: _, ...fields } = CHAIN_SCHEMA;
  return isRecord(value) && validateFields(value, fields, uids) === null;
};
const isState: Shape<ServerState> = (value, uids): value is ServerState =>
  isRecord(value) && validateStateFields(value, uids) === null;
/** Validates a prepare or accept message. */
const isQuestion: Shape<PrepareOrAccept> = (value, uids): value is PrepareOrAccept => {
  if (!isRecord(value)) return false;
  const { type, ...fields } = value;
  if (type !== 'prepare' && type !== 'accept') return false;
  return validateFields(fields, PEER_SCHEMAS[type], uids) === null;
};

withExpectedText('a string', isText);
withExpectedText('a number of milliseconds', isMs);
withExpectedText('a positive integer', isPositive);
withExpectedText('an array of one or more distinct servers', isUids, isUidList);
withExpectedText('the fields of a chain', isChain);
withExpectedText('the state of a server', isState);
withExpectedText('a prepare or accept message', isQuestion);

const instanceFields = { instanceNumber: isLargePositiveInteger };
const proposalFields = { ...instanceFields, proposalId: isLargeProposalId };
/** `count` of the `servers` voters have answered. */
const countFields = { ...proposalFields, count: isCount, servers: isPositive };
/** The fields of a start event: the cluster, the layers (outermost first) and the stored state. */
export const START_FIELDS = { uids: isUids, layers: isListOf<string>(isText), state: isState };
/** The contents of an acceptor's disk. */
export const ACCEPTOR_FIELDS = {
  promisedId: orNull(isLargeProposalId),
  acceptedId: orNull(isLargeProposalId),
  acceptedValue: orNull(isLink),
} satisfies { [Name in keyof AcceptorState<Link>]: Shape<AcceptorState<Link>[Name]> };

export const REPLICA_EVENTS = {
  /** The server has started. */
  start: { ...START_FIELDS, restored: isBoolean },
  /** The server has shut down cleanly. */
  stop: {},
  /** Its acceptor promised. */
  promise: { ...proposalFields, to: isUid },
  /** Its acceptor refused, because of an earlier promise. */
  refuse: { ...proposalFields, to: isUid, promisedId: isLargeProposalId },
  /** Its acceptor accepted. */
  accept: { ...proposalFields, from: isUid, value: isLink },
  /** It received a promise or an acceptance that did not complete a quorum. */
  count: { ...countFields, of: isOneOf('promise', 'accepted') },
  /**
   * A quorum promised, or the number is reserved for this server, so now it may ask to accept.
   * `bound` is a value that may be chosen already and must be finished; null if it may propose any
   * value.
   */
  lead: { ...countFields, bound: orNull(isLink) },
  /** It leads, found nothing to finish, and has nothing to propose. */
  rest: proposalFields,
  /** A quorum accepted. */
  chosen: { ...countFields, value: isLink },
  /** Another server is in the same instance with another state: one of the two is wrong. */
  differs: { ...instanceFields, from: isUid },
  /**
   * It moved to the next instance by a `link`, or further by catch-up to a `chain`. The other is
   * null.
   */
  advance: { ...instanceFields, link: orNull(isLink), chain: orNull(isChain), digest: isDigest },
  /** Another server refused its round. */
  refused: { ...proposalFields, from: isUid, promisedId: isLargeProposalId },
  /** It waits before it tries again. */
  backoff: { ...instanceFields, delayMs: isMs },
  /** A message changed nothing. */
  ignore: { ...instanceFields, why: isText },
  /** It now handles a message that had arrived too early. */
  recall: { from: isUid, question: isQuestion },
  /** A timer ran out. */
  timer: { ...instanceFields, why: isText },
  /**
   * What happened to a client's value. `chosen`: it is in the chain. `dropped`: it no longer needs
   * an instance. `lost`: the server stopped. `id` is the id of its link; null if it is never
   * proposed.
   */
  update: {
    what: isOneOf('queued', 'refused', 'chosen', 'dropped', 'lost'),
    value: isValue,
    id: orNull(isLinkId),
    waiting: isCount,
    why: isText,
  },
  /**
   * What happened to a fire-and-forget value at a server that is not master. `held`: it waits to be
   * sent. `sent`: to the master `to`, which is otherwise null. `refused`: by the master.
   * `abandoned`: the server stops trying, but the value may still be chosen. `lost`: it was never
   * sent.
   */
  forward: {
    what: isOneOf('held', 'sent', 'chosen', 'refused', 'abandoned', 'lost'),
    value: isValue,
    to: orNull(isUid),
    why: isText,
  },
  /**
   * `wanted`: it asks for a lease. `ours`: it is master for `lastsMs` from now. `theirs`: another
   * server may be. `unknown`: a server may be, and it cannot tell since when. `over`: none is.
   */
  lease: {
    ...instanceFields,
    what: isOneOf('wanted', 'handing back', 'ours', 'theirs', 'unknown', 'over'),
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
