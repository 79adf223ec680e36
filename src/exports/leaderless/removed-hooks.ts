/**
 * Two compatibility layers that restore hooks which were removed from part III.
 *
 * Part III is the leaderless protocol (EPaxos). A layer is a mixin class of the server, and a hook
 * is a method that layers call or override. A "place" is a key or a lock. A read asks a quorum
 * which instances write to its place, and waits until those have been executed.
 */
import type { Leaderless } from '../../beyond/leaderless/leaderless.ts';
import type { WritersRequest } from '../../beyond/leaderless/messages.ts';
import type { Store } from '../../beyond/store/store.ts';
import type { RequestId } from '../../chain.ts';
import { REQUEST_EXPIRY_MS } from '../../client/answers.ts';
import { quorumOf, type Uid } from '../../composable-paxos.ts';
import type { ClientAddress } from '../../environment.ts';
import type { PeerMessage, Reply } from '../../messages.ts';
import type { Constructor } from '../../replicated-value.ts';

interface PendingRead {
  readonly request: WritersRequest;
  readonly answer: () => void;
  readonly responders: Set<Uid>;
  /** The instances that must be executed before the answer. */
  readonly after: Set<number>;
  askedAtMs: number;
}

/** Adds quorum reads that end in a callback. `beyond/leaderless/reads.ts` explains the protocol. */
export function CallbackReads<TBase extends Constructor<Leaderless>>(Base: TBase) {
  return class CallbackReads extends Base {
    readonly #reads = new Map<RequestId, PendingRead>();

    /**
     * The number of calls of `readAt` that wait for their answers.
     * @deprecated Use `waiting`.
     */
    protected get reading(): number {
      return this.#reads.size;
    }

    /**
     * Calls `answer` once this server has the newest value of `place`.
     * @deprecated Pass a query to `receiveFromClient`.
     */
    protected readAt(requestId: RequestId, place: string, answer: () => void): void {
      const askedAtMs = this.environment.clock.now();
      const existing = this.#reads.get(requestId);
      if (existing !== undefined) {
        existing.askedAtMs = askedAtMs;
        return this.sendToPeers(existing.request);
      }
      // `highestInstances` has the highest known instance of each server.
      const instanceNumber = Math.max(1, ...this.highestInstances);
      // A unique id, which matches the replies to this request.
      const question = this.newLinkId();
      const request = { type: 'writers_request', instanceNumber, question, place } as const;
      this.#reads.set(requestId, {
        request,
        answer,
        responders: new Set(),
        after: new Set(),
        askedAtMs,
      });
      this.receive(this.uid, request);
      this.sendToPeers(request);
    }

    override receive(from: Uid, message: PeerMessage): void {
      if (message.type === 'writers_request') {
        const { instanceNumber, question, place } = message;
        const after = this.instancesWriting(place);
        return this.respond(from, { type: 'writers', instanceNumber, question, after });
      }
      if (message.type !== 'writers') return super.receive(from, message);
      const read = [...this.#reads.values()].find(
        (pending) => pending.request.question === message.question,
      );
      if (read === undefined) return super.receive(from, message);
      // Makes this server learn the outcomes of those instances.
      this.trackInstancesUpTo(message.after);
      for (const number of message.after) read.after.add(number);
      read.responders.add(from);
      this.#answerFinishedReads();
    }

    /** Called whenever the server may be able to make progress. */
    protected override pursue(): void {
      this.#answerFinishedReads();
      super.pursue();
    }

    /**
     * Called periodically. Retransmits unanswered requests, and drops reads that their caller has
     * stopped repeating.
     */
    protected override onHeartbeatTimer(): void {
      super.onHeartbeatTimer();
      const expiredBeforeMs = this.environment.clock.now() - REQUEST_EXPIRY_MS;
      for (const [requestId, { request, responders, askedAtMs }] of this.#reads) {
        if (askedAtMs < expiredBeforeMs) this.#reads.delete(requestId);
        else if (responders.size < quorumOf(this.uids.length)) this.sendToPeers(request);
      }
    }

    #answerFinishedReads(): void {
      for (const [requestId, { responders, after, answer }] of this.#reads) {
        const isExecuted = [...after].every((number) => this.executedInstances.has(number));
        if (responders.size < quorumOf(this.uids.length) || !isExecuted) continue;
        this.#reads.delete(requestId);
        answer();
      }
    }
  };
}

/** The client address of the query in `StoreSize`. No network address looks like this. */
const SIZE_CLIENT = 'size';

/** Adds the getter `size`. The store's state machine is private, so this queries it. */
export function StoreSize<TBase extends Constructor<Store>>(Base: TBase) {
  return class StoreSize extends Base {
    #keyCount = '0';

    /**
     * The number of keys, such as `2 keys`.
     * @deprecated Use the query `size`.
     */
    protected get size(): string {
      // Answers the query from memory, through `reply` below. The request id is a placeholder.
      this.answerFromMemory(SIZE_CLIENT, '0000000000000000-1-1', 'size');
      return `${this.#keyCount} ${this.#keyCount === '1' ? 'key' : 'keys'}`;
    }

    protected override reply(client: ClientAddress, message: Reply): void {
      if (client === SIZE_CLIENT && message.type === 'found') this.#keyCount = `${message.found}`;
      else super.reply(client, message);
    }
  };
}
