/**
 * `Requests`: the part of `ClientAnswers` that serves deduplicated writes and linearizable reads.
 *
 * A client that waits for an answer retries when none comes, perhaps at another server: it cannot
 * tell whether the request was lost, the answer was lost, or the server is down. So its request
 * carries an id, and the chain remembers which requests took effect. However often a request is
 * proposed, it takes effect once. A request is *settled* when it can no longer take effect: it has
 * already taken effect, or a later request of its client has, or it is so old that the chain no
 * longer remembers its outcome.
 *
 * Since a client asks several servers, the same request may wait in several queues. A server that
 * finds the request in the chain answers it, and does not propose it again. A server drops a
 * request if its client has not retried for a while.
 *
 * A read must reflect every result that any client has already received. So a read is a link in the
 * chain that changes nothing. All clients that ask before the link is first proposed can share it.
 * A client that asks later needs a new link: the proposed link may be chosen already, and another
 * client may have been told of a later change.
 *
 * With `--lease-reads`, a master skips the link. While its lease lasts, no other server confirms a
 * write or answers a read, so the master knows all those results. That trusts the master's clock.
 */

import {
  type ClientLink,
  isUpdate,
  type Link,
  type LinkId,
  type RequestId,
  type RequestStatus,
  requestStatusOf,
  unbatchLink,
} from '../../chain.ts';
import type { AbstractAnswers, Drop, Refusal } from '../../contracts.ts';
import type { ClientAddress } from '../../environment.ts';
import type { ClientMessage, PrepareOrAccept, Reply } from '../../messages.ts';
import { REASON } from '../../reasons.ts';
import type { Constructor } from '../../replicated-value.ts';
import { MAX_WAITING, refusalIfInvalid } from '../../waiting-links.ts';
import { type Arrival, ArrivalOrder, MAX_VALUE_AGE_MS } from './arrival-order.ts';
import {
  provisionalRefusal,
  type ReadMessage,
  type RequestMessage,
  UNSUPPORTED_REQUEST_MESSAGES,
} from './messages.ts';
import type { SubmitAsRequest } from './submit-as-request.ts';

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

/** Answers a write when its value is in the chain, and a read with the current value. */
export function Requests<TBase extends Constructor<SubmitAsRequest>>(Base: TBase) {
  return class Requests
    extends (Base as TBase & Constructor<AbstractAnswers>)
    implements AbstractAnswers
  {
    static readonly isPart = true;
    /** The clients whose requests are in the queue. */
    #requests = new Map<RequestId, WaitingClient>();
    /** The clients that wait for a read. Several may wait for one link of the queue. */
    #readers = new Map<RequestId, Reader>();
    /** A read link that was not proposed yet: new readers can share it. */
    #sharedRead: LinkId | null = null;
    /**
     * The arrival of each value whose client does not wait, until the value is chosen. A layer may
     * copy its link, or queue it again after it was dropped.
     */
    readonly #arrivals = new Map<LinkId, Arrival>();
    readonly #arrivalOrder = new ArrivalOrder(this.environment);

    protected get arrivalOrder(): ArrivalOrder {
      return this.#arrivalOrder;
    }
    override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
      switch (message.type) {
        case 'request':
          return this.#receiveRequest(client, message);
        case 'read':
          return this.#receiveRead(client, message);
        case 'reach':
          return this.#replyWithInstanceNumber(client, message.requestId);
        default:
          return this.#refuseOrDelegate(client, message);
      }
    }

    /** Refuses a request that needs a layer which this server lacks. Passes other messages down. */
    #refuseOrDelegate(client: ClientAddress, message: ClientMessage): void {
      const why =
        message.type === 'propose' ? undefined : UNSUPPORTED_REQUEST_MESSAGES[message.type];
      if (why === undefined || !('requestId' in message)) {
        return super.receiveFromClient(client, message);
      }
      this.refuseClient(client, message.requestId, provisionalRefusal(why));
    }

    /** Returns whether this request has taken effect, and in which instance. */
    protected requestStatus(request: RequestId): RequestStatus {
      return requestStatusOf(this.chain, request);
    }

    /** Whether this request is in the queue. */
    protected isWaiting(request: RequestId): boolean {
      return this.#requests.has(request);
    }

    override submit(value: string): void {
      this.endReadSharing();
      super.submit(value);
    }

    protected override enqueue(link: ClientLink): void {
      if (isUpdate(link) && !('request' in link))
        this.#arrivals.set(link.id, this.arrivalOrder.next());
      super.enqueue(link);
      this.#forgetDiscarded(this.#arrivals);
    }

    /** Makes later reads use a new link, so that they see a value that arrives now. */
    protected endReadSharing(): void {
      this.#sharedRead = null;
    }

    /** Stops sharing a read link once it is proposed, because it may then be chosen at any time. */
    protected override ask(request: PrepareOrAccept): void {
      if (request.type === 'accept') {
        for (const innerLink of unbatchLink(request.proposalValue)) this.#stopSharing(innerLink);
      }
      super.ask(request);
    }

    /** Answers the requests that are now settled. */
    protected override advanced(link: Link | null): void {
      super.advanced(link);
      if (link === null) {
        const requests = [...this.#requests.keys(), ...this.arrivalOrder.openRequests];
        for (const requestId of requests) this.#answerIfSettled(requestId);
      } else {
        for (const innerLink of unbatchLink(link)) {
          this.#arrivals.delete(innerLink.id); // part III does not call `onQueuedLinkChosen`
          if ('request' in innerLink) this.#answerIfSettled(innerLink.request);
        }
      }
    }

    /** Drops a link if its request is settled, if no client waits for it, or if it is too late. */
    protected override reasonToDrop(link: ClientLink): Drop | null {
      if ('request' in link) {
        const status = this.requestStatus(link.request);
        if (typeof status === 'number') return { why: REASON.alreadyChosen(status) };
        if (status === 'overtaken')
          return { why: 'a later request of the same client has taken effect' };
        if (status === 'forgotten') return { why: REASON.tooOld };
      }
      if (!this.#isWanted(link)) return { why: REASON.abandoned };
      const arrival =
        'request' in link ? this.#requests.get(link.request)?.arrival : this.#arrivals.get(link.id);
      if (arrival === undefined) return super.reasonToDrop(link);
      if (this.arrivalOrder.isOvertaken(arrival)) return { why: 'a later value has taken effect' };
      if (this.hasLeases && this.arrivalOrder.isTooOld(arrival))
        return { why: `it is over ${MAX_VALUE_AGE_MS / 1_000} s old` };
      return super.reasonToDrop(link);
    }

    /** Answers the reads that waited for this link. */
    protected override onQueuedLinkChosen(link: ClientLink): void {
      super.onQueuedLinkChosen(link);
      this.#arrivals.delete(link.id);
      if (!('read' in link)) return;
      for (const [requestId, { client }] of this.#takeWaiters(link)) {
        if (this.mayAnswer) this.#replyValue(client, requestId, { isCurrent: true });
        else this.redirectToMaster(client, requestId);
      }
    }

    /** Refuses the clients that waited for this link. */
    protected override dropped(link: ClientLink, why: string, isFinal = false, drop?: Drop): void {
      super.dropped(link, why, isFinal, drop);
      for (const [requestId, { client }] of this.#takeWaiters(link)) {
        // The queue drops a link that is too long to send from this machine. A client can then try
        // another server. A forwarding server cannot, so its refusal is final.
        const isUndeliverable =
          client.startsWith(SERVER_PREFIX) && super.reasonToDrop(link) !== null;
        this.refuseClient(client, requestId, {
          why,
          master: this.master,
          isFinal: isFinal || isUndeliverable,
          ...drop,
        });
      }
    }

    /** Returns false if the link's clients wait for answers, and none has retried here lately. */
    #isWanted(link: ClientLink): boolean {
      const sinceMs = this.environment.clock.now() - REQUEST_EXPIRY_MS;
      if (isUpdate(link) && !('request' in link)) return true;
      return this.#waitersFor(link).some(([, { arrival }]) => arrival.atMs >= sinceMs);
    }

    /** Removes and returns the clients that wait for this link. */
    #takeWaiters(link: ClientLink): WaitingClients {
      this.#stopSharing(link);
      const waiters = this.#waitersFor(link);
      for (const [requestId] of waiters) {
        this.#requests.delete(requestId);
        this.#readers.delete(requestId);
      }
      return waiters;
    }

    #waitersFor(link: ClientLink): WaitingClients {
      if ('read' in link) return [...this.#readers].filter(([, { linkId }]) => linkId === link.id);
      if (!('request' in link)) return [];
      const waiter = this.#requests.get(link.request);
      return waiter === undefined ? [] : [[link.request, waiter]];
    }

    #stopSharing({ id }: Link): void {
      if (this.#sharedRead === id) this.#sharedRead = null;
    }

    #receiveRequest(client: ClientAddress, message: RequestMessage): void {
      const { requestId } = message;
      const invalid = refusalIfInvalid(message.value, requestId);
      if (invalid !== null) return this.refuseRequest(client, message, invalid);
      const isSettled = this.requestStatus(requestId) !== 'new';
      if (isSettled && this.mayAnswer) return this.#answerRequest(client, requestId);
      const refusal = this.reasonToRefuse();
      if (refusal !== null) return this.refuseRequest(client, message, refusal);
      this.#recordRequest(client, requestId);
      const isDuplicate = this.#requests.has(requestId);
      this.#requests.set(requestId, { client, arrival: this.arrivalOrder.next() });
      if (isDuplicate) return;
      this.enqueueRequest(client, message);
      this.#forgetDiscarded(this.#requests);
    }

    /** Queues the value of a request that is not in the queue yet. */
    protected enqueueRequest(client: ClientAddress, { requestId, value }: RequestMessage): void {
      if (!client.startsWith(SERVER_PREFIX)) {
        return this.enqueue({ update: value, id: this.newLinkId(), request: requestId });
      }
      this.endReadSharing();
      this.submitAsRequest(value, requestId);
    }

    /** Refuses a write. Its client may still get it chosen at another server. */
    protected refuseRequest(
      client: ClientAddress,
      { requestId, value }: RequestMessage,
      refusal: Refusal,
    ): void {
      if (!refusal.isFinal || refusal.isProvisional) this.#recordRequest(client, requestId);
      this.turnAway(value, refusal.why);
      this.refuseClient(client, requestId, refusal);
    }

    /** A forwarded value has its place in the order of the server that its client sent it to. */
    #recordRequest(client: ClientAddress, requestId: RequestId): void {
      if (client.startsWith(SERVER_PREFIX) || this.requestStatus(requestId) !== 'new') return;
      this.arrivalOrder.recordRequest(requestId);
    }

    #receiveRead(client: ClientAddress, { requestId, isLocal }: ReadMessage): void {
      if (isLocal) return this.#replyValue(client, requestId, { isCurrent: false });
      if (this.mayReadMemory) return this.#replyValue(client, requestId, { isCurrent: true });

      const refusal = this.reasonToRefuse() ?? this.#checkReaderLimit();
      if (refusal !== null) return this.refuseClient(client, requestId, refusal);
      const existingLinkId = this.#readers.get(requestId)?.linkId ?? this.#sharedRead;
      const linkId = existingLinkId ?? this.newLinkId();
      this.#readers.set(requestId, { client, arrival: this.arrivalOrder.next(), linkId });
      if (existingLinkId !== null) return;
      this.#sharedRead = linkId;
      this.enqueue({ read: null, id: linkId });
    }

    /** Limits the number of readers. The queue's own limit counts a shared link only once. */
    #checkReaderLimit(): Refusal | null {
      if (this.#readers.size < MAX_WAITING) return null;
      const why = `this server is overloaded: ${MAX_WAITING} reads are already waiting`;
      return { why, master: null };
    }

    /** Answers the client of this request, if the request is settled. */
    #answerIfSettled(requestId: RequestId): void {
      if (this.requestStatus(requestId) === 'new') return;
      this.arrivalOrder.recordSettled(requestId);
      const waiter = this.#requests.get(requestId);
      if (waiter === undefined) return;
      this.#requests.delete(requestId);
      if (this.mayAnswer) this.#answerRequest(waiter.client, requestId);
      else this.redirectToMaster(waiter.client, requestId);
    }

    /** Refuses a client whose answer is ready, because this server is no longer master. */
    protected redirectToMaster(client: ClientAddress, requestId: RequestId): void {
      const { master } = this;
      const why = master === null ? REASON.noMaster : REASON.otherMaster(master);
      this.refuseClient(client, requestId, { why, master });
    }

    #answerRequest(client: ClientAddress, requestId: RequestId): void {
      const status = this.requestStatus(requestId);
      if (status === 'forgotten') {
        // A final refusal would claim that the request had no effect. After a non-final refusal the
        // client retries, and in the end reports an unknown outcome.
        const why =
          'too many later requests were chosen: the outcome of this one is no longer known';
        return this.refuseClient(client, requestId, { why, master: null });
      }
      if (typeof status !== 'number') return; // overtaken: its client no longer waits
      this.reply(client, { type: 'chosen', requestId, instanceNumber: status });
    }

    #replyValue(
      client: ClientAddress,
      requestId: RequestId,
      { isCurrent }: { readonly isCurrent: boolean },
    ): void {
      const { instanceNumber, chain } = this;
      const value = chain.currentValue;
      this.reply(client, { type: 'value', requestId, instanceNumber, value, isCurrent });
    }

    #replyWithInstanceNumber(client: ClientAddress, requestId: RequestId): void {
      this.reply(client, { type: 'reached', requestId, instanceNumber: this.instanceNumber });
    }

    /** Sends a client a refusal, with the reason and the master to ask instead. */
    protected refuseClient(client: ClientAddress, requestId: RequestId, refusal: Refusal): void {
      const { isFinal = false, ...fields } = refusal;
      this.reply(client, { type: 'refused', requestId, ...fields, isFinal });
    }

    protected reply(client: ClientAddress, message: Reply): void {
      this.environment.messenger.reply(client, message);
    }

    /**
     * Bounds a map whose keys are link ids or request ids, since a layer may discard links in
     * silence. Forgets the oldest entries whose links are not in the queue. The newest
     * `MAX_WAITING` stay, because a layer may only be holding their links back.
     */
    #forgetDiscarded(entries: Map<string, unknown>): void {
      if (entries.size <= this.waitingCount + 2 * MAX_WAITING) return;
      // `queuedLinks` is not in the contract, so a reader's own queue may lack it.
      const { queuedLinks = [] } = this as { queuedLinks?: readonly ClientLink[] };
      const queuedIds = new Set(
        queuedLinks.flatMap((link) => ('request' in link ? [link.id, link.request] : link.id)),
      );
      const otherIds = [...entries.keys()].filter((id) => !queuedIds.has(id));
      for (const id of otherIds.slice(0, MAX_WAITING)) entries.delete(id);
    }
  };
}

export type Requests = InstanceType<ReturnType<typeof Requests<Constructor<SubmitAsRequest>>>>;
