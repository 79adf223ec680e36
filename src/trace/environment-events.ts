/**
 * The schemas of the trace events that a replica's environment (its network, storage and process)
 * emits. Terminal output, diagrams and checkers are all built from trace events.
 */

import type { Uid } from '../composable-paxos.ts';
import { schemaOf, validateMessage } from '../datagrams.ts';
import {
  ACCEPTOR_FIELDS,
  type EventsOf,
  isText,
  isUids,
  type ReplicaEvent,
  START_FIELDS,
} from '../events/replica-events.ts';
import { isCount, isDigest, isLargePositiveInteger, isProposalId } from '../fields.ts';
import { digestOf } from '../helpers/digest.ts';
import { MESSAGE_SCHEMAS, type Message, type PeerMessage, type Reply } from '../messages.ts';
import type { ServerState } from '../state.ts';
import { withDescription, withExpectedText } from '../validation/mismatch.ts';
import {
  isListOf,
  isOneOf,
  isRecord,
  isUid,
  type KnownServers,
  orMissing,
  orNull,
  type Shape,
  validateKnownFields,
} from '../validation/shapes.ts';

/** The fields that the tools read in a message whose layer they do not know. */
const OWN_MESSAGE_FIELDS = {
  // The tools look a type up in plain objects, so it must not be a name like `toString`.
  type: withExpectedText(
    'a word like "prepare"',
    (type: unknown) => typeof type === 'string' && /^[\w-]{1,64}$/.test(type) && !(type in {}),
  ),
  instanceNumber: isLargePositiveInteger,
  proposalId: orMissing(isProposalId),
};

/**
 * Creates a validator that accepts any message whose type is in one of these schema tables. Between
 * servers it also accepts an unknown type, because a reader's layer may have defined it.
 */
const isMessageOf = <M extends Message>(...tables: readonly object[]): Shape<M> => {
  const isBetweenServers = tables.includes(MESSAGE_SCHEMAS.peer);
  const validate = (value: unknown, uids: KnownServers) => {
    if (!isBetweenServers || !isRecord(value) || schemaOf(`${value['type']}`) !== undefined)
      return validateMessage(value, tables.flatMap(Object.keys), uids);
    const problem = validateKnownFields(value, OWN_MESSAGE_FIELDS, uids);
    return problem === null ? null : `message: ${problem}`;
  };
  return withDescription(
    (value: unknown, uids: KnownServers): value is M => validate(value, uids) === null,
    {
      expected: 'a message',
      // The count only ranks the alternatives of a union, which is not needed here.
      findMismatch: (value, uids) => ({
        text: validate(value, uids) ?? '',
        missingOrUnknownFieldCount: 0,
      }),
    },
  );
};

/**
 * The events of the environment: network, storage and process lifecycle. `seq` is the sequence
 * number that the sender gave to the datagram.
 */
export const ENVIRONMENT_EVENTS = {
  /** A message was sent to other servers. */
  send: { to: isUids, seq: isCount, message: isMessageOf<PeerMessage>(MESSAGE_SCHEMAS.peer) },
  /** A reply was sent to a client. */
  reply: { to: isText, seq: isCount, message: isMessageOf<Reply>(MESSAGE_SCHEMAS.reply) },
  /** A message was received. `from` is null if the sender is a client. */
  receive: {
    from: orNull(isUid),
    seq: isCount,
    message: isMessageOf<Message>(MESSAGE_SCHEMAS.peer, MESSAGE_SCHEMAS.client),
  },
  /** A datagram failed authentication or validation. `from` is a uid or an address. */
  reject: { from: isText, why: isText },
  /** A peer's address was resolved or has changed. `address` is null if the lookup failed. */
  address: { peer: isUid, address: orNull(isText), why: isText },
  /** A datagram is known not to have been delivered. */
  lost: { to: isListOf(isUid), seq: isCount, why: isText },
  /**
   * The state was saved durably. The event holds the acceptor's state, and the digest of the
   * replicated state before this instance.
   */
  save: {
    instanceNumber: isLargePositiveInteger,
    votesFrom: orNull(isCount),
    digest: isDigest,
    ...ACCEPTOR_FIELDS,
  },
  /**
   * The trace starts while the server is running. Earlier events are in another file, or lost. Like
   * a `start` event, it records the cluster's servers, the replica's layers and its state.
   */
  resume: START_FIELDS,
  /** The server stops itself, because it cannot continue safely. */
  fail: { why: isText },
  /**
   * The server was killed. `where` is the crash point that a simulation injected, or `now` if the
   * server was killed at no particular point. `lost` names the data that was lost in a power cut
   * (see `DiskLoss`), or is null if there was no power cut.
   */
  crash: { where: isText, lost: orNull(isOneOf('nothing', 'save', 'file', 'disk')) },
};

type EnvironmentEvents = EventsOf<typeof ENVIRONMENT_EVENTS>;
export type EnvironmentEvent = EnvironmentEvents[keyof EnvironmentEvents];
/**
 * The data that was lost in a power cut. `save`: the last, unsynced save. `file`: the contents of
 * the state file. `disk`: the state file itself.
 */
export type DiskLoss = NonNullable<EnvironmentEvents['crash']['lost']>;

/** The fields that every event has: when and where it happened. */
export interface Stamp {
  /** The time in milliseconds. */
  readonly at: number;
  readonly server: Uid;
  /** The number of the event's turn. */
  readonly turn: number;
}

export type TraceEvent = Stamp & (ReplicaEvent | EnvironmentEvent);

/** The type of the event with this name. */
export type EventOf<Name extends TraceEvent['event']> = Extract<TraceEvent, { event: Name }>;

/** Builds the trace event that records a durable save of this state. */
export function savedEvent(state: ServerState): EnvironmentEvent {
  const { instanceNumber, votesFrom, promisedId, acceptedId, acceptedValue } = state;
  const acceptor = { promisedId, acceptedId, acceptedValue };
  return { event: 'save', instanceNumber, votesFrom, digest: digestOf(state), ...acceptor };
}
