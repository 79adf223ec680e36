/**
 * The schemas of the trace events of the key-value store and of reconfiguration. The names of
 * events, fields and tags are part of the trace format, and cannot change.
 */

import { type EventsOf, isText } from '../../events/replica-events.ts';
import { isLargePositiveInteger, isRequestId } from '../../fields.ts';
import { isListOf, isOneOf, isStringMatching, isUid, orNull } from '../../validation/shapes.ts';

const instanceNumberField = { instanceNumber: isLargePositiveInteger };
/** The digest of a state. */
const isDigest = isStringMatching(/^[0-9a-f]+$/);

export const STORE_EVENT_SCHEMAS = {
  /**
   * The server has applied the command, or batch of commands, chosen in this instance. For each
   * command in order, `answers` has its result, and `requests` has its request id, or null if its
   * client does not wait for the result. `digest` is that of the resulting state.
   */
  apply: {
    ...instanceNumberField,
    requests: isListOf(orNull(isRequestId)),
    answers: isListOf<string>(isText),
    digest: isDigest,
  },
  /**
   * A step in the life of a snapshot. The snapshot covers all instances before `instanceNumber`.
   *
   * - `taken`: this server has written it.
   * - `restored`: this server has loaded it from its own disk.
   * - `reading`: this server has started to download it from the server `from`.
   * - `installed`: the download is complete, and has replaced this server's state.
   */
  snapshot: {
    ...instanceNumberField,
    what: isOneOf('taken', 'restored', 'reading', 'installed'),
    from: orNull(isUid),
    digest: orNull(isDigest),
  },
  /**
   * A step of a reconfiguration.
   *
   * - `changed`: `voters` and `others` are the members from this instance on.
   * - `overtaken`: a client requested a change at this server, but the latest change is another.
   * - `past`: a quorum of the new members has saved the change.
   * - `removed`: this server is no longer a member.
   * - `left`: this server was removed, and may now shut down.
   */
  members: {
    ...instanceNumberField,
    what: isOneOf('changed', 'overtaken', 'past', 'removed', 'left'),
    voters: isListOf(isUid),
    /** The members that do not vote. */
    others: isListOf(isUid),
  },
};

type StoreEvents = EventsOf<typeof STORE_EVENT_SCHEMAS>;
declare module '../../events/replica-events.ts' {
  interface ReplicaEvents extends StoreEvents {}
}

export type StoreEvent = StoreEvents['apply' | 'snapshot'];
export type MembersEvent = StoreEvents['members'];
