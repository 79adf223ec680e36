/** The trace events of EPaxos, as a table of field validators (see `replica-events.ts`). */

import type { Uid } from '../composable-paxos.ts';
import { type EventsOf, isText, REPLICA_EVENTS } from '../events/replica-events.ts';
import {
  isCount,
  isLargePositiveInteger,
  isLargeProposalId,
  isLink,
  isRequestId,
} from '../fields.ts';
import type { Promised } from '../messages.ts';
import {
  isBoolean,
  isListOf,
  isObjectOf,
  isOneOf,
  isUid,
  orMissing,
  orNull,
  type Shape,
} from '../validation/shapes.ts';
import type { Command, EpaxosLink } from './links.ts';
import { addedDependencies } from './messages.ts'; // also registers the validators of links

/** The name that each event has in trace files. The names are fixed by the trace format. */
export const EPAXOS_EVENT = {
  preAcceptAnswered: 'seen',
  preAcceptCounted: 'heard',
  commitReceived: 'told',
  executed: 'done',
} as const;

/** Steps of a snapshot download. The trace has no event for them, so they are `ignore` events. */
export const DOWNLOAD_NOTE = {
  request: 'it asks for the next part of my snapshot',
  progress: (length: number, total: number) => `I have ${length} of ${total} characters`,
} as const;

const instanceFields = { instanceNumber: isLargePositiveInteger };
// `isLink` accepts a link of any kind. The casts narrow only the static type.
const isEpaxosLinkField = isLink as Shape<never> as Shape<EpaxosLink>;
const isCommandField = isLink as Shape<never> as Shape<Command>;
/** The instance that this server must learn before it can execute the committed command. */
const waitsFor = orMissing(isLargePositiveInteger);

export const LEADERLESS_EVENT_SCHEMAS = {
  /** The server has answered a pre-accept. */
  [EPAXOS_EVENT.preAcceptAnswered]: {
    ...instanceFields,
    from: isUid,
    value: isEpaxosLinkField,
    /** The dependencies that the server reported. */
    after: isListOf(isLargePositiveInteger),
  },
  /** This server's pre-accept has received `count` answers. `servers` is the cluster size. */
  [EPAXOS_EVENT.preAcceptCounted]: {
    ...instanceFields,
    count: isCount,
    servers: isCount,
    /** How many of the answers added no dependency. */
    unchanged: orMissing(isCount),
    /** How many unchanged answers the fast path needs. */
    fastQuorum: orMissing(isCount),
    /** This server's promise in the instance, if it has made one. */
    promisedId: orMissing(isLargeProposalId),
  },
  /** The server has received a commit message. */
  [EPAXOS_EVENT.commitReceived]: {
    ...instanceFields,
    from: isUid,
    value: isEpaxosLinkField,
    waitsFor,
  },
  /** The server has executed a command, or a batch of commands. */
  [EPAXOS_EVENT.executed]: {
    ...instanceFields,
    /** The command's version, which the keys that it writes get. */
    version: isCount,
    value: isCommandField,
    /** The request id of each command that took effect, or null if no client waits for it. */
    requests: isListOf(orNull(isRequestId)),
    /** The results of those commands. For a barrier, the result is the digest of the state. */
    answers: isListOf<string>(isText),
    /** If the command is the first of a cycle: the cycle's instances, in execution order. */
    cycle: orMissing(isListOf(isLargePositiveInteger)),
  },
};

/** What the promise of the server `from` reports. */
const isPromiseReport = isObjectOf({
  from: isUid,
  acceptedId: orNull(isLargeProposalId),
  /** The dependencies that the server added to the pre-accept; null if it reports no answer. */
  added: orNull(isListOf(isLargePositiveInteger)),
});

/** The events of part I to which EPaxos adds fields, with the reasons for its decisions. */
export const EXTENDED_EVENT_SCHEMAS = {
  /** `report` is null for a promise to a round that is over. */
  count: { ...REPLICA_EVENTS.count, report: orMissing(orNull(isPromiseReport)) },
  /** Phase 2 begins, either on the `slowPath` or in a `recovery`. */
  lead: {
    ...REPLICA_EVENTS.lead,
    slowPath: orMissing(
      isObjectOf({
        unchanged: isCount,
        /** `all have answered`: the owner has asked only some servers. See `thrifty.ts`. */
        cause: isOneOf('answers differ', 'timeout', 'all have answered'),
        /** True if the command has too many dependencies to be proposed. */
        isNoOp: isBoolean,
      }),
    ),
    recovery: orMissing(
      isObjectOf({
        /** The promise that has completed the quorum. */
        report: isPromiseReport,
        /** How many promises report an unchanged answer, and how many a fast quorum would cause. */
        unchanged: isCount,
        minUnchanged: isCount,
        hasOwnerPromised: isBoolean,
        /** Whether the server proposes a no-op, unless it is `bound` to an accepted value. */
        isNoOp: isBoolean,
      }),
    ),
  },
  chosen: { ...REPLICA_EVENTS.chosen, isFastPath: orMissing(isBoolean), waitsFor },
};

type EventsByName = EventsOf<typeof LEADERLESS_EVENT_SCHEMAS>;
type ExtendedEvents = EventsOf<typeof EXTENDED_EVENT_SCHEMAS>;
declare module '../events/replica-events.ts' {
  interface ReplicaEvents extends EventsByName {
    readonly count: ExtendedEvents['count'];
    readonly lead: ExtendedEvents['lead'];
    readonly chosen: ExtendedEvents['chosen'];
  }
}

export type PromiseReport = NonNullable<ExtendedEvents['count']['report']>;
export type SlowPathReason = NonNullable<ExtendedEvents['lead']['slowPath']>;
export type RecoveryReason = NonNullable<ExtendedEvents['lead']['recovery']>;

/** Summarizes a promise of the server `from`, for the trace. */
export function reportOf(from: Uid, { lastAcceptedId, seen }: Promised): PromiseReport {
  const added = seen ? addedDependencies(seen) : null;
  return { from, acceptedId: lastAcceptedId, added };
}

export type LeaderlessEvent = EventsByName[keyof EventsByName];
