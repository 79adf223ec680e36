/**
 * `ForwardedValues`: the part of `ClientAnswers` that gets fire-and-forget values to the master. A
 * follower passes them to its `Forwarder`, and the master treats that follower as a client.
 */

import { type ClientLink, type Link, parseRequestId, type RequestId } from '../../chain.ts';
import type { Uid } from '../../composable-paxos.ts';
import type { ClientAddress } from '../../environment.ts';
import type { ClientMessage, PeerMessage, Reply } from '../../messages.ts';
import { REASON } from '../../reasons.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import { refusalIfInvalid } from '../../waiting-links.ts';
import { Forwarder } from './forwarding.ts';
import { type Requests, SERVER_PREFIX } from './requests.ts';

/** A forwarded request, and the reason to refuse it. */
interface RefusedForward {
  readonly requestId: RequestId;
  readonly why: string;
}

/** Sends and receives `forward` messages. Without leases, it changes nothing. */
export function ForwardedValues<TBase extends Constructor<Requests>>(Base: TBase) {
  return class ForwardedValues extends Base implements ReplicatedValue {
    static readonly isPart = true;
    readonly #forwarder = new Forwarder(
      {
        environment: this.environment,
        instanceNumber: () => this.instanceNumber,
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
      this.arrivalOrder,
    );
    /** The latest request of each server that this server has refused for good. */
    readonly #latestRefusals = new Map<Uid, RefusedForward>();
    /** The value that is passing through `submit` of the inner layers, at a master. */
    #submitting: string | null = null;

    override get waitingCount(): number {
      return super.waitingCount + this.#forwarder.waitingCount;
    }

    /** The number of values that wait to be forwarded to the master. */
    protected get waitingToForward(): number {
      return this.#forwarder.waitingCount;
    }

    /**
     * Forwards all waiting values before `MasterLeases` gives up the lease, because this server may
     * still win the lease while it forwards.
     */
    override retire(done: () => void): void {
      this.#forwarder.shutDownGracefully(() => super.retire(done));
    }

    override stop(): void {
      this.#forwarder.stop();
      super.stop();
    }

    override receive(from: Uid, message: PeerMessage): void {
      switch (message.type) {
        case 'forward':
          return this.receiveForward(from, message.requestId, message.value);
        case 'forward_refused':
          return this.#forwarder.onRefused(message.requestId, message.why);
        default:
          return super.receive(from, message);
      }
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
      // After a refusal the sender goes on to later values, so a late copy must be refused too.
      const refused = this.#latestRefusals.get(from);
      if (refused !== undefined && isSameOrEarlier(requestId, refused.requestId)) {
        this.ignore('this request was refused');
        return this.#sendRefusal(from, refused);
      }
      const isDuplicate = this.isWaiting(requestId);
      this.receiveFromClient(SERVER_PREFIX + from, { type: 'request', requestId, value });
      if (isDuplicate) this.ignore('this request waits already');
    }

    /**
     * Keeps a client here while values that arrived before its request wait to be forwarded. If it
     * were sent to the master, its request would overtake them.
     */
    override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
      if (message.type === 'request' && this.#mustWait(client, message.requestId)) {
        const why = REASON.behindHeldValues;
        return this.refuseRequest(client, message, { why, master: this.uid });
      }
      super.receiveFromClient(client, message);
    }

    #mustWait(client: ClientAddress, requestId: RequestId): boolean {
      if (this.waitingToForward === 0 || client.startsWith(SERVER_PREFIX)) return false;
      if (this.requestStatus(requestId) !== 'new') return false;
      return this.#forwarder.hasValueBefore(this.arrivalOrder.recordRequest(requestId));
    }

    /** Queues a value here, or holds it for the master. */
    override submit(value: string): void {
      this.endReadSharing();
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
      this.#submitAsMaster(value);
    }

    #submitAsMaster(value: string): void {
      this.#submitting = value;
      super.submit(value);
      this.#submitting = null;
    }

    protected override enqueue(link: ClientLink): void {
      this.#submitting = null;
      super.enqueue(link);
    }

    /** Holds a value instead, if the lease has ended between our check and that of the queue. */
    protected override turnAway(value: string, why: string): void {
      const original = this.#submitting; // an inner layer may have changed `value`
      this.#submitting = null;
      if (original === null || this.isMaster) return super.turnAway(value, why);
      this.#forwarder.putBack(original);
    }

    protected override advanced(link: Link | null): void {
      super.advanced(link);
      this.#forwarder.onChainAdvanced();
    }

    protected override onMasterChanged(): void {
      super.onMasterChanged();
      this.#forwarder.onMasterChanged();
    }

    protected override reply(client: ClientAddress, message: Reply): void {
      if (!client.startsWith(SERVER_PREFIX)) return super.reply(client, message);
      // A forwarding server is told only of final refusals and of a full key-value store. It sees
      // in its own chain what is chosen, and it retries by itself.
      if (message.type !== 'refused' || !(message.isFinal || message.isFull)) return;
      const uid = client.slice(SERVER_PREFIX.length);
      this.#latestRefusals.set(uid, message);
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
  };
}

/** Returns whether `request` is `other`, or an earlier request of the same client. */
function isSameOrEarlier(request: RequestId, other: RequestId): boolean {
  const [a, b] = [parseRequestId(request), parseRequestId(other)];
  return a.client === b.client && a.number <= b.number;
}
