/**
 * `Requests`: the clients that wait at a server, and the links that they wait for.
 *
 * All readers that ask before a read link is first proposed can share it. A client that asks later
 * needs a new link: the proposed link may be chosen already, and another client may have been told
 * of a later change.
 */

import {
  type ClientLink,
  isUpdate,
  type Link,
  type LinkId,
  type ReadLink,
  type RequestId,
} from '../../chain.ts';
import type { Refusal } from '../../contracts.ts';
import type { ClientAddress, Clock } from '../../environment.ts';
import { MAX_WAITING } from '../../helpers/waiting-links.ts';
import type { Arrival, ArrivalOrder } from './arrival-order.ts';

/**
 * A request expires if its client has not repeated it for this long. A later retry queues it
 * again.
 */
export const REQUEST_EXPIRY_MS = 10_000;

/** A server that forwards a value acts as a client. Its address is this prefix plus its uid. */
export const SERVER_PREFIX = 'server ';

/** Where to send the answer, and the arrival of the client's latest attempt. */
interface WaitingClient {
  readonly client: ClientAddress;
  readonly arrival: Arrival;
}

/** A client whose read is answered when the link `linkId` is chosen. */
interface Reader extends WaitingClient {
  readonly linkId: LinkId;
}

type WaitingClients = readonly (readonly [RequestId, WaitingClient])[];

/** What `Requests` needs to know of the server's queue. */
interface QueueView {
  waitingCount(): number;
  links(): readonly ClientLink[];
}

export class Requests {
  readonly #arrivalOrder: ArrivalOrder;
  readonly #clock: Clock;
  readonly #queue: QueueView;
  /** The clients whose writes are in the queue. */
  readonly #writers = new Map<RequestId, WaitingClient>();
  /** The clients that wait for a read. Several may wait for one link of the queue. */
  readonly #readers = new Map<RequestId, Reader>();
  /** A read link that was not proposed yet: new readers can share it. */
  #sharedRead: LinkId | null = null;
  /**
   * The arrival of each value whose client does not wait, until the value is chosen. A layer may
   * copy its link, or queue it again after it was dropped.
   */
  readonly #values = new Map<LinkId, Arrival>();

  constructor(arrivalOrder: ArrivalOrder, clock: Clock, queue: QueueView) {
    this.#arrivalOrder = arrivalOrder;
    this.#clock = clock;
    this.#queue = queue;
  }

  // Writes.

  get writerIds(): Iterable<RequestId> {
    return this.#writers.keys();
  }

  hasWriter(requestId: RequestId): boolean {
    return this.#writers.has(requestId);
  }

  /** Records a write, or its latest retry. */
  addWriter(requestId: RequestId, client: ClientAddress): void {
    this.#writers.set(requestId, { client, arrival: this.#arrivalOrder.next() });
  }

  /** Removes and returns the client that waits for this write; null if there is none. */
  takeWriter(requestId: RequestId): ClientAddress | null {
    const client = this.#writers.get(requestId)?.client ?? null;
    this.#writers.delete(requestId);
    return client;
  }

  /** Records the arrival of a link, if it is a value whose client does not wait. */
  addValue(link: ClientLink): void {
    if (isUnansweredValue(link)) this.#values.set(link.id, this.#arrivalOrder.next());
  }

  removeValue({ id }: Link): void {
    this.#values.delete(id);
  }

  // Reads.

  /** Limits the number of readers. The queue's own limit counts a shared link only once. */
  refusalIfTooManyReaders(): Refusal | null {
    if (this.#readers.size < MAX_WAITING) return null;
    const why = `this server is overloaded: ${MAX_WAITING} reads are already waiting`;
    return { why, master: null };
  }

  /** Records a read, or its latest retry. Returns the link to queue, or null if it has one. */
  addReader(requestId: RequestId, client: ClientAddress, newLinkId: () => LinkId): ReadLink | null {
    const existingLinkId = this.#readers.get(requestId)?.linkId ?? this.#sharedRead;
    const linkId = existingLinkId ?? newLinkId();
    this.#readers.set(requestId, { client, arrival: this.#arrivalOrder.next(), linkId });
    if (existingLinkId !== null) return null;
    this.#sharedRead = linkId;
    return { read: null, id: linkId };
  }

  /** Makes later reads use a new link, so that they see a value that arrives now. */
  endReadSharing(): void {
    this.#sharedRead = null;
  }

  /** Makes later reads use a new link, if they would share this one. */
  stopSharing({ id }: Link): void {
    if (this.#sharedRead === id) this.#sharedRead = null;
  }

  // Any link.

  /** Returns the latest arrival of a link's value; undefined for a read. */
  arrivalOf(link: ClientLink): Arrival | undefined {
    return 'request' in link ? this.#writers.get(link.request)?.arrival : this.#values.get(link.id);
  }

  /** Returns false if the link's clients wait for answers, and none has retried here lately. */
  isWanted(link: ClientLink): boolean {
    if (isUnansweredValue(link)) return true;
    const sinceMs = this.#clock.now() - REQUEST_EXPIRY_MS;
    return this.#waitersFor(link).some(([, { arrival }]) => arrival.atMs >= sinceMs);
  }

  /** Removes and returns the clients that wait for this link. */
  takeWaiters(link: ClientLink): WaitingClients {
    this.stopSharing(link);
    const waiters = this.#waitersFor(link);
    for (const [requestId] of waiters) {
      this.#writers.delete(requestId);
      this.#readers.delete(requestId);
    }
    return waiters;
  }

  #waitersFor(link: ClientLink): WaitingClients {
    if ('read' in link) return [...this.#readers].filter(([, { linkId }]) => linkId === link.id);
    if (!('request' in link)) return [];
    const waiter = this.#writers.get(link.request);
    return waiter === undefined ? [] : [[link.request, waiter]];
  }

  // A layer may discard links in silence, so the maps need a bound.

  forgetDiscardedWriters(): void {
    this.#forgetDiscarded(this.#writers);
  }

  forgetDiscardedValues(): void {
    this.#forgetDiscarded(this.#values);
  }

  /**
   * Forgets the oldest entries whose links are not in the queue. The newest `MAX_WAITING` stay,
   * because a layer may only be holding their links back.
   */
  #forgetDiscarded(entries: Map<LinkId | RequestId, unknown>): void {
    if (entries.size <= this.#queue.waitingCount() + 2 * MAX_WAITING) return;
    const queuedIds = new Set(
      this.#queue
        .links()
        .flatMap((link) => ('request' in link ? [link.id, link.request] : link.id)),
    );
    const otherIds = [...entries.keys()].filter((id) => !queuedIds.has(id));
    for (const id of otherIds.slice(0, MAX_WAITING)) entries.delete(id);
  }
}

function isUnansweredValue(link: ClientLink): boolean {
  return isUpdate(link) && !('request' in link);
}
