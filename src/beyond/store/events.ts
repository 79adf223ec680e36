/** The trace events of part II. `../../wire/decisions.ts` explains the table format. */

import { isLargePositiveInteger, isRequestId } from '../../wire/fields.ts';
import { type EventsOf, isText } from '../../wire/replica-events.ts';
import { isListOf, isOneOf, isStringMatching, isUid, orNull } from '../../wire/shapes.ts';

const inInstance = { instanceNumber: isLargePositiveInteger };
/** The digest of a state. */
const isDigest = isStringMatching(/^[0-9a-f]+$/);

export const STORE_EVENT_SCHEMAS = {
  /**
   * Commands were applied in this instance, in this order: a single command, or a batch. `requests`
   * has the request id of each, or null if its client does not wait for an answer.
   */
  apply: {
    ...inInstance,
    requests: isListOf(orNull(isRequestId)),
    answers: isListOf<string>(isText),
    digest: isDigest,
  },
  /**
   * A snapshot of the state before this instance was `taken`, `restored` from the server's own
   * disk, or `installed` from another server. `reading`: the download from the server `from` has
   * started.
   */
  snapshot: {
    ...inInstance,
    what: isOneOf('taken', 'restored', 'reading', 'installed'),
    from: orNull(isUid),
    digest: orNull(isDigest),
  },
  /**
   * A step of a reconfiguration.
   *
   * - `changed`: these are the members from this instance on.
   * - `overtaken`: another change was chosen before the one that a client requested here.
   * - `past`: a quorum of the new members has saved the change.
   * - `removed`: this server is no longer a member.
   * - `left`: this server was removed, and may now shut down.
   */
  members: {
    ...inInstance,
    what: isOneOf('changed', 'overtaken', 'past', 'removed', 'left'),
    voters: isListOf(isUid),
    others: isListOf(isUid),
  },
};

type StoreEvents = EventsOf<typeof STORE_EVENT_SCHEMAS>;
declare module '../../wire/replica-events.ts' {
  interface ReplicaEvents extends StoreEvents {}
}

export type StoreEvent = StoreEvents['apply' | 'snapshot'];
export type MembersEvent = StoreEvents['members'];
