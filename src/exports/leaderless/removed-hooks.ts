/** Two compatibility layers that restore hooks which were removed from part III. */
import type { Leaderless } from '../../beyond/leaderless/leaderless.ts';
import type { WritersRequest } from '../../beyond/leaderless/messages.ts';
import type { Store } from '../../beyond/store/store.ts';
import type { RequestId } from '../../chain.ts';
import { WANTED_FOR_MS } from '../../client/answers.ts';
import { quorumOf, type Uid } from '../../composable-paxos.ts';
import type { ClientAddress } from '../../environment.ts';
import type { PeerMessage, Reply } from '../../messages.ts';
import type { Constructor } from '../../replicated-value.ts';

interface Read {
  readonly request: WritersRequest;
  readonly answer: () => void;
  readonly heard: Set<Uid>;
  /** The instances that must be executed before the answer. */
  readonly after: Set<number>;
  askedAtMs: number;
}

/** Adds quorum reads that end in a callback. `beyond/leaderless/reads.ts` explains the protocol. */
export function CallbackReads<TBase extends Constructor<Leaderless>>(Base: TBase) {
  return class CallbackReads extends Base {
    readonly #reads = new Map<RequestId, Read>();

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
      const known = this.#reads.get(requestId);
      if (known !== undefined) {
        known.askedAtMs = askedAtMs;
        return this.sendToPeers(known.request);
      }
      const instanceNumber = Math.max(1, ...this.latest);
      const question = this.newLinkId();
      const request = { type: 'writers_request', instanceNumber, question, place } as const;
      this.#reads.set(requestId, {
        request,
        answer,
        heard: new Set(),
        after: new Set(),
        askedAtMs,
      });
      this.receive(this.uid, request);
      this.sendToPeers(request);
    }

    override receive(from: Uid, message: PeerMessage): void {
      if (message.type === 'writers_request') {
        const { instanceNumber, question, place } = message;
        const after = this.writersAt(place);
        return this.respond(from, { type: 'writers', instanceNumber, question, after });
      }
      if (message.type !== 'writers') return super.receive(from, message);
      const read = [...this.#reads.values()].find((it) => it.request.question === message.question);
      if (read === undefined) return super.receive(from, message);
      this.hearOf(message.after);
      for (const number of message.after) read.after.add(number);
      read.heard.add(from);
      this.#answerFinishedReads();
    }

    protected override pursue(): void {
      this.#answerFinishedReads();
      super.pursue();
    }

    /** Retransmits unanswered requests, and drops reads that their caller has stopped repeating. */
    protected override sayHowFar(): void {
      super.sayHowFar();
      const expiredBeforeMs = this.environment.clock.now() - WANTED_FOR_MS;
      for (const [requestId, { request, heard, askedAtMs }] of this.#reads) {
        if (askedAtMs < expiredBeforeMs) this.#reads.delete(requestId);
        else if (heard.size < quorumOf(this.uids.length)) this.sendToPeers(request);
      }
    }

    #answerFinishedReads(): void {
      for (const [requestId, { heard, after, answer }] of this.#reads) {
        const isExecuted = [...after].every((number) => this.finished.has(number));
        if (heard.size < quorumOf(this.uids.length) || !isExecuted) continue;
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
    #keys = '0';

    /**
     * The number of keys, such as `2 keys`.
     * @deprecated Use the query `size`.
     */
    protected get size(): string {
      this.tellNewest(SIZE_CLIENT, '0000000000000000-1-1', 'size');
      return `${this.#keys} ${this.#keys === '1' ? 'key' : 'keys'}`;
    }

    protected override reply(client: ClientAddress, message: Reply): void {
      if (client === SIZE_CLIENT && message.type === 'found') this.#keys = `${message.found}`;
      else super.reply(client, message);
    }
  };
}
