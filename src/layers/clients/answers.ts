/**
 * `ClientAnswers`: the layer that serves clients.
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
 * chain that changes nothing. With `--lease-reads`, a master skips the link. While its lease lasts,
 * no other server confirms a write or answers a read, so the master knows all those results. That
 * trusts the master's clock.
 *
 * The layer owns four helpers:
 *
 *   - `Requests`        remembers which clients wait for which links
 *   - `Forwarder`       gets values whose clients do not wait to the master
 *   - `StatusReports`   reports the server's state
 *   - `MasterTransfer`  makes another server master
 */
import {
  type ClientLink,
  isUpdate,
  type Link,
  type RequestId,
  type RequestStatus,
  requestStatusOf,
  unbatchLink,
} from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { AbstractAnswers, Drop, Queue, Refusal } from '../../contracts.ts';
import type { ClientAddress } from '../../environment.ts';
import { REASON } from '../../events/reasons.ts';
import { refusalIfInvalid } from '../../helpers/waiting-links.ts';
import type { ClientMessage, PeerMessage, PrepareOrAccept, Reply } from '../../messages.ts';
import type { Constructor } from '../../replicated-value.ts';
import type { UpdateQueue } from '../../update-queue.ts';
import { ArrivalOrder, MAX_VALUE_AGE_MS } from './arrival-order.ts';
import { Forwarder, type RefusedForward, RefusedForwards } from './forwarding.ts';
import {
  provisionalRefusal,
  type ReadMessage,
  type RequestMessage,
  UNSUPPORTED_REQUEST_MESSAGES,
} from './messages.ts';
import { Requests, SERVER_PREFIX } from './requests.ts';
import { noteSender, StatusReports } from './status.ts';
import { MasterTransfer } from './transfer.ts';

/** A forwarded request that is passing through `submit`, and its refusal unless it is queued. */
interface Submission {
  readonly request: RequestId;
  readonly why: string;
  readonly isFinal: boolean;
}

/** Compose this layer after `UpdateQueue`, and after `MasterLeases` if that is used. */
export function ClientAnswers<TBase extends Constructor<Queue>>(Base: TBase) {
  return class ClientAnswers
    extends (Base as TBase & Constructor<AbstractAnswers>)
    implements AbstractAnswers
  {
    readonly #arrivalOrder = new ArrivalOrder(this.environment);
    readonly #requests = new Requests(this.#arrivalOrder, this.environment.clock, {
      waitingCount: () => this.waitingCount,
      // `queuedLinks` is not in the contract, so a reader's own queue may lack it.
      links: () => (this as { queuedLinks?: readonly ClientLink[] }).queuedLinks ?? [],
    });
    readonly #status = new StatusReports(this, this.environment);

    override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
      switch (message.type) {
        case 'request':
          return this.#receiveRequest(client, message);
        case 'read':
          return this.#receiveRead(client, message);
        case 'reach':
          return this.#replyWithInstanceNumber(client, message.requestId);
        case 'status':
          return this.reply(client, this.#status.report(message.requestId));
        default:
          return this.#receiveOther(client, message);
      }
    }

    // A write.

    #receiveRequest(client: ClientAddress, message: RequestMessage): void {
      const { requestId, value } = message;
      const early =
        this.#refusalIfTooEarly(client, requestId) ?? refusalIfInvalid(value, requestId);
      if (early !== null) return this.refuseRequest(client, message, early);
      const isSettled = this.requestStatus(requestId) !== 'new';
      if (isSettled && this.mayAnswer) return this.#answerRequest(client, requestId);
      const refusal = this.reasonToRefuse();
      if (refusal !== null) return this.refuseRequest(client, message, refusal);
      this.#recordRequest(client, requestId);
      const isDuplicate = this.isWaiting(requestId);
      this.#requests.addWriter(requestId, client);
      if (isDuplicate) return;
      this.enqueueRequest(client, message);
      this.#requests.forgetDiscardedWriters();
    }

    /** Queues the value of a request that is not in the queue yet. */
    protected enqueueRequest(client: ClientAddress, { requestId, value }: RequestMessage): void {
      if (client.startsWith(SERVER_PREFIX)) return this.#submitAsRequest(value, requestId);
      this.enqueue({ update: value, id: this.newLinkId(), request: requestId });
    }

    /** Answers the requests that are now settled. */
    protected override advanced(link: Link | null): void {
      super.advanced(link);
      if (link === null) {
        const requests = [...this.#requests.writerIds, ...this.#arrivalOrder.openRequests];
        for (const requestId of requests) this.#answerIfSettled(requestId);
      } else {
        for (const innerLink of unbatchLink(link)) {
          this.#requests.removeValue(innerLink); // part III does not call `onQueuedLinkChosen`
          if ('request' in innerLink) this.#answerIfSettled(innerLink.request);
        }
      }
      this.#forwarder.onChainAdvanced();
      this.#transfer.onChainAdvanced();
    }

    #answerIfSettled(requestId: RequestId): void {
      if (this.requestStatus(requestId) === 'new') return;
      this.#arrivalOrder.recordSettled(requestId);
      const client = this.#requests.takeWriter(requestId);
      if (client === null) return;
      if (this.mayAnswer) this.#answerRequest(client, requestId);
      else this.redirectToMaster(client, requestId);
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

    protected reply(client: ClientAddress, message: Reply): void {
      if (client.startsWith(SERVER_PREFIX)) return this.#replyToServer(client, message);
      this.environment.messenger.reply(client, this.#transfer.convertReply(message));
    }

    /** The instance to name in the id of a request that is made now. */
    get reached(): number {
      return this.instanceNumber;
    }

    /** Returns whether this request has taken effect, and in which instance. */
    protected requestStatus(request: RequestId): RequestStatus {
      return requestStatusOf(this.chain, request);
    }

    /** Whether this request is in the queue. */
    protected isWaiting(request: RequestId): boolean {
      return this.#requests.hasWriter(request);
    }

    /** A forwarded value has its place in the order of the server that its client sent it to. */
    #recordRequest(client: ClientAddress, requestId: RequestId): void {
      if (client.startsWith(SERVER_PREFIX) || this.requestStatus(requestId) !== 'new') return;
      this.#arrivalOrder.recordRequest(requestId);
    }

    // A read.

    #receiveRead(client: ClientAddress, { requestId, isLocal }: ReadMessage): void {
      if (isLocal) return this.#replyValue(client, requestId, { isCurrent: false });
      if (this.mayReadMemory) return this.#replyValue(client, requestId, { isCurrent: true });

      const refusal = this.reasonToRefuse() ?? this.#requests.refusalIfTooManyReaders();
      if (refusal !== null) return this.refuseClient(client, requestId, refusal);
      const newLink = this.#requests.addReader(requestId, client, () => this.newLinkId());
      if (newLink === null) return; // the read shares a link that is already queued
      this.enqueue(newLink);
    }

    /** Stops sharing a read link once it is proposed, because it may then be chosen at any time. */
    protected override ask(request: PrepareOrAccept): void {
      if (request.type === 'accept') {
        for (const link of unbatchLink(request.proposalValue)) this.#requests.stopSharing(link);
      }
      super.ask(request);
    }

    /** Answers the reads that waited for this link. */
    protected override onQueuedLinkChosen(link: ClientLink): void {
      super.onQueuedLinkChosen(link);
      this.#requests.removeValue(link);
      if (!('read' in link)) return;
      for (const [requestId, { client }] of this.#requests.takeWaiters(link)) {
        if (this.mayAnswer) this.#replyValue(client, requestId, { isCurrent: true });
        else this.redirectToMaster(client, requestId);
      }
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
      this.reply(client, { type: 'reached', requestId, instanceNumber: this.reached });
    }

    // Refusals.

    /** Drops a link if its request is settled, if no client waits for it, or if it is too late. */
    protected override reasonToDrop(link: ClientLink): Drop | null {
      if ('request' in link) {
        const status = this.requestStatus(link.request);
        if (typeof status === 'number') return { why: REASON.alreadyChosen(status) };
        if (status === 'overtaken')
          return { why: 'a later request of the same client has taken effect' };
        if (status === 'forgotten') return { why: REASON.tooOld };
      }
      if (!this.#requests.isWanted(link)) return { why: REASON.abandoned };
      const arrival = this.#requests.arrivalOf(link);
      if (arrival === undefined) return super.reasonToDrop(link);
      if (this.#arrivalOrder.isOvertaken(arrival)) return { why: 'a later value has taken effect' };
      if (this.hasLeases && this.#arrivalOrder.isTooOld(arrival))
        return { why: `it is over ${MAX_VALUE_AGE_MS / 1_000} s old` };
      return super.reasonToDrop(link);
    }

    /** Refuses the clients that waited for this link. */
    protected override dropped(link: ClientLink, why: string, isFinal = false, drop?: Drop): void {
      super.dropped(link, why, isFinal, drop);
      for (const [requestId, { client }] of this.#requests.takeWaiters(link)) {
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

    /** Refuses a client whose answer is ready, because this server is no longer master. */
    protected redirectToMaster(client: ClientAddress, requestId: RequestId): void {
      const { master } = this;
      const why = master === null ? REASON.noMaster : REASON.otherMaster(master);
      this.refuseClient(client, requestId, { why, master });
    }

    /** Sends a client a refusal, with the reason and the master to ask instead. */
    protected refuseClient(client: ClientAddress, requestId: RequestId, refusal: Refusal): void {
      const { isFinal = false, ...fields } = refusal;
      this.reply(client, { type: 'refused', requestId, ...fields, isFinal });
    }

    /** Refuses a request that needs a layer which this server lacks. Passes other messages down. */
    #receiveOther(client: ClientAddress, message: ClientMessage): void {
      if (message.type === 'transfer' && this.hasLeases)
        return this.#transfer.receiveRequest(client, message);
      const why =
        message.type === 'propose' ? undefined : UNSUPPORTED_REQUEST_MESSAGES[message.type];
      if (why === undefined || !('requestId' in message)) {
        return super.receiveFromClient(client, message);
      }
      this.refuseClient(client, message.requestId, provisionalRefusal(why));
    }

    // A value whose client does not wait. With a master, a follower forwards it.

    readonly #forwarder = new Forwarder(
      {
        environment: this.environment,
        reached: () => this.reached,
        master: () => this.master,
        isMaster: () => this.isMaster,
        newLinkId: () => this.newLinkId(),
        requestStatus: (request) => this.requestStatus(request),
        send: (master, requestId, value) => {
          const { instanceNumber } = this;
          this.#sendTo(master, { type: 'forward', instanceNumber, requestId, value });
        },
        submit: (value) => this.submitHeld(value),
      },
      this.#arrivalOrder,
    );
    /** The value that is passing through `submit` of the inner layers, at a master. */
    #ownSubmission: string | null = null;

    /** Queues a value here, or holds it for the master. */
    override submit(value: string): void {
      this.#requests.endReadSharing();
      if (!this.hasLeases) return super.submit(value);
      // A new master first moves the values that it held for forwarding into its own queue. A new
      // value must not overtake them.
      const canQueueHere = this.isMaster && !this.#forwarder.hasValuesOutsideOwnQueue;
      if (canQueueHere) return this.#submitAsMaster(value);
      const refusal = refusalIfInvalid(value) ?? this.#forwarder.reasonToRefuse();
      if (refusal !== null) return this.turnAway(value, refusal.why);
      this.#forwarder.add(value);
    }

    /** Queues a value that this server held until it became master. */
    protected submitHeld(value: string): void {
      this.#requests.endReadSharing();
      this.#submitAsMaster(value);
    }

    #submitAsMaster(value: string): void {
      this.#ownSubmission = value;
      super.submit(value);
      this.#ownSubmission = null;
    }

    /**
     * Keeps a client here while values that arrived before its request wait to be forwarded. If it
     * were sent to the master, its request would overtake them.
     */
    #refusalIfTooEarly(client: ClientAddress, requestId: RequestId): Refusal | null {
      if (this.waitingToForward === 0 || client.startsWith(SERVER_PREFIX)) return null;
      if (this.requestStatus(requestId) !== 'new') return null;
      const isEarly = this.#forwarder.hasValueBefore(this.#arrivalOrder.recordRequest(requestId));
      return isEarly ? { why: REASON.behindHeldValues, master: this.uid } : null;
    }

    override get waitingCount(): number {
      return super.waitingCount + this.#forwarder.waitingCount;
    }

    /** The number of values that wait to be forwarded to the master. */
    protected get waitingToForward(): number {
      return this.#forwarder.waitingCount;
    }

    // The master treats a follower that forwards a value as a client.

    readonly #refusedForwards = new RefusedForwards();
    #forwardedSubmission: Submission | null = null;

    override receive(from: Uid, message: PeerMessage): void {
      noteSender(this, from, this.environment.clock);
      if (message.type === 'forward')
        return this.receiveForward(from, message.requestId, message.value);
      if (message.type === 'forward_refused')
        return this.#forwarder.onRefused(message.requestId, message.why);
      if (message.type === 'successor' && this.hasLeases)
        return this.#transfer.receiveSuccessor(from, message.uid);
      super.receive(from, message);
    }

    /** Treats a forwarded value as a request, so that it passes the checks of all layers. */
    protected receiveForward(from: Uid, requestId: RequestId, value: string): void {
      if (this.requestStatus(requestId) !== 'new') {
        this.ignore('this request is settled');
        // The sender does not know that the request is settled. A sync request shows the sender
        // that it is behind. It then catches up, and forwards its next value.
        const { instanceNumber, digest } = this;
        if (from !== this.uid) this.#sendTo(from, { type: 'sync_request', instanceNumber, digest });
        return;
      }
      const refused = this.#refusedForwards.find(from, requestId);
      if (refused !== null) {
        this.ignore('this request was refused');
        return this.#sendRefusal(from, refused);
      }
      const isDuplicate = this.isWaiting(requestId);
      this.receiveFromClient(SERVER_PREFIX + from, { type: 'request', requestId, value });
      if (isDuplicate) this.ignore('this request waits already');
    }

    /**
     * Passes a forwarded value to `submit` of the inner layers, which may refuse or change it. Calls
     * `dropped` unless they queue it. `submit` has no place for the request id, so `enqueue` adds it.
     */
    #submitAsRequest(value: string, request: RequestId): void {
      this.#requests.endReadSharing();
      this.#forwardedSubmission = { request, why: 'the master has not queued it', isFinal: true };
      super.submit(value);
      if (this.#forwardedSubmission === null) return;
      const { why, isFinal } = this.#forwardedSubmission;
      this.#forwardedSubmission = null;
      this.dropped({ update: value, id: this.newLinkId(), request }, why, isFinal);
    }

    protected override enqueue(link: ClientLink): void {
      this.#ownSubmission = null;
      this.#requests.addValue(link);
      const request = isUpdate(link) ? this.#forwardedSubmission?.request : undefined;
      if (request !== undefined) this.#forwardedSubmission = null;
      super.enqueue(request === undefined ? link : { ...link, request });
      this.#requests.forgetDiscardedValues();
    }

    /** The lease may have ended between our check and that of the queue. The value is not lost. */
    protected override turnAway(value: string, why: string): void {
      const original = this.#ownSubmission; // an inner layer may have changed `value`
      this.#ownSubmission = null;
      if (original !== null && !this.isMaster) return this.#forwarder.putBack(original);
      if (this.#forwardedSubmission !== null) {
        const isFinal = this.reasonToRefuse() === null;
        this.#forwardedSubmission = { ...this.#forwardedSubmission, why, isFinal };
      }
      super.turnAway(value, why);
    }

    /**
     * Tells a forwarding server only of final refusals and of a full key-value store. It sees in its
     * own chain what is chosen, and it retries by itself.
     */
    #replyToServer(client: ClientAddress, message: Reply): void {
      if (message.type !== 'refused' || !(message.isFinal || message.isFull)) return;
      const uid = client.slice(SERVER_PREFIX.length);
      this.#refusedForwards.record(uid, message);
      this.#sendRefusal(uid, message);
    }

    #sendRefusal(uid: Uid, { requestId, why }: RefusedForward): void {
      const { instanceNumber } = this;
      this.#sendTo(uid, { type: 'forward_refused', instanceNumber, requestId, why });
    }

    #sendTo(uid: Uid, message: PeerMessage): void {
      if (uid === this.uid) this.receive(uid, message);
      else this.environment.messenger.send([uid], message);
    }

    // A change of master.

    readonly #transfer = new MasterTransfer(this, this.#status, {
      clock: this.environment.clock,
      ignore: (why) => this.ignore(why),
      pursue: () => this.pursue(),
      stand: () => this.stand(),
      resign: (done) => this.resign(done),
      sendToPeers: (message) => this.sendToPeers(message),
      read: (client, message) => this.#receiveRead(client, message),
      refuseClient: (...args) => this.refuseClient(...args),
    });

    protected override pursue(): void {
      this.#transfer.standIfSuccessor();
      super.pursue();
    }

    protected override nextLink(): Link | null {
      return this.#transfer.isWaitingForSuccessor ? null : super.nextLink();
    }

    protected override onMasterChanged(): void {
      super.onMasterChanged();
      this.#forwarder.onMasterChanged();
      this.#transfer.noteElection();
    }

    /** The time since each peer's last message; null if there was none. */
    get heardMs(): Record<Uid, number | null> {
      return this.#status.heardMs;
    }

    // Start and stop.

    override start(): void {
      super.start();
      this.#status.start();
    }

    /**
     * Forwards all waiting values before `Leadership` gives up the lease, because this server may
     * still win the lease while it forwards.
     */
    override retire(done: () => void): void {
      this.#forwarder.shutDownGracefully(() => super.retire(done));
    }

    override stop(): void {
      this.#transfer.stop();
      this.#forwarder.stop();
      super.stop();
    }
  };
}

export type ClientAnswers = InstanceType<
  ReturnType<typeof ClientAnswers<Constructor<UpdateQueue>>>
>;
