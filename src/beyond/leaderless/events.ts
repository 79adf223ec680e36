/**
 * The trace events of EPaxos, in the table format of `wire/replica-events.ts`.
 *
 * The *owner* of an instance proposes its command in a pre-accept, and a *barrier* is a command
 * that is ordered against all others.
 */

import { isCount, isLargePositiveInteger, isLink, isRequestId } from '../../wire/fields.ts';
import { type EventsOf, isText } from '../../wire/replica-events.ts';
import { isListOf, isUid, orNull, type Shape } from '../../wire/shapes.ts';
import type { Command, EpaxosLink } from './links.ts';
import './messages.ts';

const instanceFields = { instanceNumber: isLargePositiveInteger };
const isEpaxosLinkField = isLink as Shape<never> as Shape<EpaxosLink>;
const isCommand = isLink as Shape<never> as Shape<Command>;

export const LEADERLESS_EVENT_SCHEMAS = {
  /** The server has answered a pre-accept with the dependencies `after`. */
  seen: {
    ...instanceFields,
    from: isUid,
    value: isEpaxosLinkField,
    after: isListOf(isLargePositiveInteger),
  },
  /** `count` of the `servers` servers have answered the owner's pre-accept. */
  heard: { ...instanceFields, count: isCount, servers: isCount },
  /** The server has received a commit message. */
  told: { ...instanceFields, from: isUid, value: isEpaxosLinkField },
  /**
   * The server has executed a command. The answer to a barrier is the digest of the state.
   * `version` is explained in `interference.ts`, and `requests` are those of the event `apply`.
   */
  done: {
    ...instanceFields,
    version: isCount,
    value: isCommand,
    requests: isListOf(orNull(isRequestId)),
    answers: isListOf<string>(isText),
  },
};

type EventsByName = EventsOf<typeof LEADERLESS_EVENT_SCHEMAS>;
declare module '../../wire/replica-events.ts' {
  interface ReplicaEvents extends EventsByName {}
}

export type LeaderlessEvent = EventsByName[keyof EventsByName];
