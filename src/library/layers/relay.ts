/**
 * `Relay`: lets every node answer its own callers, although only the master proposes.
 *
 * A follower of the key-value store redirects a client to the master. A node's client is its own
 * program, which cannot move. So a node forwards each request to the master, and answers it when it
 * applies the request itself. Results therefore never travel, and may be long. All requests meet in
 * the master's queue, so no node starves.
 *
 * A read is a request too. It is chosen after it was made, and so after every command that had been
 * answered by then. No node answers from memory, so the lease only decides who proposes, and no
 * answer depends on a clock.
 */
import type { Link, RequestId } from '../../chain.ts';
import type { ClientAddress, Timer } from '../../environment.ts';
import type { HeartbeatLeases } from '../../heartbeat-strategy.ts';
import { provisionalRefusal, type RequestMessage } from '../../layers/clients/messages.ts';
import { SERVER_PREFIX } from '../../layers/clients/requests.ts';
import type { ClientMessage } from '../../messages.ts';
import type { Constructor, ReplicatedValue } from '../../replicated-value.ts';
import type { Store } from '../../store/store.ts';

/**
 * The limit on the size of the requests that a node has in flight. A larger burst would overflow
 * the master's receive buffer, and the retries would crowd out the votes and heartbeats.
 */
const MAX_OPEN_LENGTH = 256_000;
/** What a request counts for apart from its value: a datagram takes this much of a buffer. */
const DATAGRAM_LENGTH = 1_000;

/** A request that has not been answered yet. */
interface OpenRequest {
  readonly client: ClientAddress;
  readonly value: string;
}

/**
 * Forwards requests and answers them. The caller repeats a request until it is answered, as a
 * `ClientSession` does, and calls `abandon` if it gives up.
 */
export function Relay<TBase extends Constructor<Store & HeartbeatLeases>>(Base: TBase) {
  return class Relay extends Base implements ReplicatedValue {
    /** The requests in flight. */
    readonly #open = new Map<RequestId, OpenRequest>();
    #openLength = 0;
    /** The requests that wait for room in `#open`, oldest first. */
    readonly #held = new Map<RequestId, OpenRequest>();
    /** The open instance at the time of the latest save. */
    #savedInstance = 0;
    #answerTimer: Timer | null = null;
    #forwardTimer: Timer | null = null;

    override stop(): void {
      this.#answerTimer?.cancel();
      this.#forwardTimer?.cancel();
      super.stop();
    }

    override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
      const isOwnRequest = message.type === 'request' && !client.startsWith(SERVER_PREFIX);
      if (isOwnRequest) this.#receiveRequest(client, message);
      else super.receiveFromClient(client, message);
    }

    /** Stops forwarding a request. It may take effect nevertheless, unless this returns false. */
    abandon(request: RequestId): boolean {
      const wasHeld = this.#held.delete(request);
      this.#close(request);
      if (this.#held.size > 0) this.#answerSoon();
      return !wasHeld;
    }

    #receiveRequest(client: ClientAddress, { requestId, value }: RequestMessage): void {
      if (this.#open.has(requestId)) return this.#forwardOrAnswer(requestId, value);
      this.#held.set(requestId, { client, value });
      this.#openHeldRequests();
    }

    #openHeldRequests(): void {
      for (const [requestId, request] of this.#held) {
        if (this.#openLength >= MAX_OPEN_LENGTH) return;
        this.#held.delete(requestId);
        this.#open.set(requestId, request);
        this.#openLength += DATAGRAM_LENGTH + request.value.length;
        this.#forwardOrAnswer(requestId, request.value);
      }
    }

    #close(requestId: RequestId): void {
      const request = this.#open.get(requestId);
      if (request === undefined) return;
      this.#open.delete(requestId);
      this.#openLength -= DATAGRAM_LENGTH + request.value.length;
    }

    #forwardOrAnswer(requestId: RequestId, value: string): void {
      if (this.requestStatus(requestId) === 'new') this.#forward(requestId, value);
      else this.#answerSoon();
    }

    #forward(requestId: RequestId, value: string): void {
      const { master, instanceNumber } = this;
      if (master === null) return;
      if (master === this.uid) return this.receiveForward(master, requestId, value);
      const message = { type: 'forward', instanceNumber, requestId, value } as const;
      this.environment.messenger.send([master], message);
    }

    /** Tries a new master at once. The caller's next retry may be seconds away. */
    protected override onMasterChanged(): void {
      super.onMasterChanged();
      this.#forwardTimer?.cancel();
      this.#forwardTimer = this.environment.clock.after(0, () => {
        for (const [requestId, { value }] of this.#open) this.#forward(requestId, value);
      });
    }

    protected override advanced(link: Link | null): void {
      super.advanced(link);
      if (this.#open.size > 0) this.#answerSoon();
    }

    protected override save(): void {
      super.save();
      this.#savedInstance = this.instanceNumber;
    }

    #answerSoon(): void {
      this.#answerTimer ??= this.environment.clock.after(0, () => {
        this.#answerTimer = null;
        for (const [requestId, { client }] of this.#open) this.#answerIfSettled(client, requestId);
        this.#openHeldRequests();
      });
    }

    #answerIfSettled(client: ClientAddress, requestId: RequestId): void {
      const status = this.requestStatus(requestId);
      if (status === 'new') return;
      this.#close(requestId);
      if (typeof status !== 'number') {
        const why = 'the nodes no longer remember this request';
        return this.refuseClient(client, requestId, provisionalRefusal(why));
      }
      // The command is durable already, but the digest of what it did is not: see `UserMachine`.
      if (this.#savedInstance <= status) this.save();
      this.reply(client, { type: 'chosen', requestId, instanceNumber: status });
    }

    /** No answer depends on a lease, so a restarted node need not assume the longest window. */
    protected override startHonouringLease(windowMs = this.windowMs): void {
      super.startHonouringLease(windowMs);
    }
  };
}

export type Relay = InstanceType<ReturnType<typeof Relay<Constructor<Store & HeartbeatLeases>>>>;
