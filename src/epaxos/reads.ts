/**
 * `Reads`: linearizable reads at any EPaxos server.
 *
 * A query of one key or lock, here called a *read*, needs no consensus instance. The server asks a
 * quorum which instances write that key. When it has executed all of those, it answers from memory.
 * Why is that enough? A write that any client has heard of was committed, so a quorum has recorded
 * it. That quorum shares a server with the read's quorum, and that shared server reports the write
 * or a later one.
 *
 * This works for one key only. With two keys, two readers could see the latest writes in different
 * orders. So for a query of all keys, the server proposes a barrier, and answers the query when it
 * executes the barrier. A server waits for one such barrier at a time. Queries that arrive
 * meanwhile share the next barrier, because the current barrier may be ordered before a write that
 * was acknowledged before they arrived.
 *
 * Waiting queries count towards the size limit of the server's command queue. A query whose client
 * has stopped retrying is dropped, unless its barrier is already in flight.
 */

import type { Link, LinkId, RequestId } from '../chain.ts';
import { quorumOf, type Uid } from '../composable-paxos.ts';
import type { ClientAddress } from '../environment.ts';
import { REQUEST_EXPIRY_MS } from '../layers/clients/requests.ts';
import { noteSender } from '../layers/clients/status.ts';
import type { ClientMessage, PeerMessage } from '../messages.ts';
import type { Constructor, ReplicatedValue } from '../replicated-value.ts';
import { checkLongQuery, queryConflictKey } from '../store/machine/queries.ts';
import type { Store } from '../store/store.ts';
import type { Commands } from './commands.ts';
import { isBarrier } from './links.ts';
import type { WritersRequest } from './messages.ts';

/** A client's query that has not been answered yet. */
interface PendingQuery {
  readonly client: ClientAddress;
  readonly query: string;
  lastAskedAtMs: number;
}

/** A read of one key or lock. */
interface PendingRead extends PendingQuery {
  readonly request: WritersRequest;
  readonly responders: Set<Uid>;
  /** The instances that must be executed before the answer. */
  readonly dependencies: Set<number>;
}

/** Adds linearizable reads. The base class must include the key-value store. */
export function Reads<TBase extends Constructor<Store & Commands>>(Base: TBase) {
  return class Reads extends Base implements ReplicatedValue {
    readonly #reads = new Map<RequestId, PendingRead>();
    /** The client's request id for each read, by the `question` of its `writers_request`. */
    readonly #requestIdsByQuestion = new Map<LinkId, RequestId>();
    /** The queries of all keys, which wait for a barrier. */
    readonly #allKeysQueries = new Map<RequestId, PendingQuery>();
    /** The barrier in flight, and the queries that had arrived when it was proposed. */
    #barrier: {
      readonly id: LinkId;
      readonly queries: ReadonlyMap<RequestId, PendingQuery>;
    } | null = null;

    override get waitingCount(): number {
      return super.waitingCount + this.#reads.size + this.#allKeysQueries.size;
    }

    override receiveFromClient(client: ClientAddress, message: ClientMessage): void {
      // A query marked `isLocal` accepts stale data, so the base class answers it. A `quorum_query`
      // explicitly asks for a quorum read; here it is handled like any other linearizable query.
      const isLinearizableQuery =
        message.type === 'quorum_query' || (message.type === 'query' && !message.isLocal);
      if (!isLinearizableQuery) return super.receiveFromClient(client, message);
      const { requestId, query } = message;
      if (this.refuseIfInvalidQuery(client, requestId, query)) return;
      const lastAskedAtMs = this.environment.clock.now();
      const read = this.#reads.get(requestId);
      const pending = read ?? this.#allKeysQueries.get(requestId);
      if (read !== undefined) this.#retransmit(read);
      if (pending !== undefined) {
        pending.lastAskedAtMs = lastAskedAtMs;
        return;
      }
      const refusal = this.reasonToRefuse() ?? checkLongQuery(query, this.waitingCount);
      if (refusal !== null) return this.refuseClient(client, requestId, refusal);
      const conflictKey = queryConflictKey(query);
      if (conflictKey !== null) {
        return this.#startRead(requestId, { client, query, lastAskedAtMs }, conflictKey);
      }
      this.#allKeysQueries.set(requestId, { client, query, lastAskedAtMs });
      this.#proposeBarrierIfNeeded();
    }

    #proposeBarrierIfNeeded(): void {
      if (this.#barrier !== null || this.#allKeysQueries.size === 0) return;
      const id = this.newLinkId();
      this.#barrier = { id, queries: new Map(this.#allKeysQueries) };
      if (!this.proposeBarrier(id)) this.#barrier = null;
    }

    /**
     * Evicts old entries of the client table only at a barrier, because only then is the table the
     * same on all servers.
     */
    protected override apply(link: Link, version: number): void {
      if (isBarrier(link)) this.evictClients();
      super.apply(link, version);
    }

    /**
     * If `link` is the awaited barrier, answers its queries. If an installed snapshot includes the
     * barrier in flight, this server never executes that barrier. So after any snapshot, the
     * queries wait for a new barrier.
     */
    protected override advanced(link: Link | null): void {
      super.advanced(link);
      if (link === null) this.#barrier = null;
      if (this.#barrier === null || this.#barrier.id !== link?.id) return;
      const { queries } = this.#barrier;
      this.#barrier = null;
      for (const [requestId, pending] of queries) {
        this.#allKeysQueries.delete(requestId);
        this.answerFromMemory(pending.client, requestId, pending.query);
      }
    }

    override receive(from: Uid, message: PeerMessage): void {
      noteSender(this, from, this.environment.clock);
      if (message.type === 'writers_request') {
        const { instanceNumber, question, place } = message;
        const after = this.instancesWriting(place);
        if (from !== this.uid) this.saveIfStateless();
        return this.respond(from, { type: 'writers', instanceNumber, question, after });
      }
      if (message.type !== 'writers') return super.receive(from, message);
      const { instanceNumber, question, after } = message;
      const requestId = this.#requestIdsByQuestion.get(question) ?? '';
      const read = this.#reads.get(requestId);
      if (read === undefined) return this.traceIgnored(instanceNumber, 'this read is over');
      read.responders.add(from);
      this.trackInstancesUpTo(after); // so that this server learns their outcomes
      for (const number of after) read.dependencies.add(number);
      this.#answerIfReady(requestId, read);
    }

    #startRead(requestId: RequestId, pending: PendingQuery, place: string): void {
      // Every peer message needs an instance number, so use the highest known one.
      const instanceNumber = Math.max(1, ...this.highestInstances);
      const question = this.newLinkId();
      const request: WritersRequest = { type: 'writers_request', instanceNumber, question, place };
      this.#reads.set(requestId, {
        ...pending,
        request,
        responders: new Set(),
        dependencies: new Set(),
      });
      this.#requestIdsByQuestion.set(question, requestId);
      this.receive(this.uid, request);
      this.sendToPeers(request);
    }

    /** Answers the reads that waited for the commands just executed. */
    protected override pursue(): void {
      for (const [requestId, read] of this.#reads) this.#answerIfReady(requestId, read);
      super.pursue();
      // This comes last, so that a stream of queries of all keys cannot starve queued commands.
      this.#proposeBarrierIfNeeded();
    }

    #answerIfReady(requestId: RequestId, read: PendingRead): void {
      const { responders, dependencies, client, query } = read;
      for (const number of dependencies)
        if (this.executedInstances.has(number)) dependencies.delete(number);
      if (responders.size < quorumOf(this.uids.length) || dependencies.size > 0) return;
      if (this.#removeRead(requestId, read)) this.answerFromMemory(client, requestId, query);
    }

    /** Removes a pending read. Returns false if it had ended already. */
    #removeRead(requestId: RequestId, { request }: PendingRead): boolean {
      this.#requestIdsByQuestion.delete(request.question);
      return this.#reads.delete(requestId);
    }

    #retransmit({ responders, request }: PendingRead): void {
      if (responders.size < quorumOf(this.uids.length)) this.sendToPeers(request);
    }

    /** Periodically retransmits unanswered reads, and drops queries whose clients have given up. */
    protected override onHeartbeatTimer(): void {
      super.onHeartbeatTimer();
      const cutoffMs = this.environment.clock.now() - REQUEST_EXPIRY_MS;
      for (const [requestId, read] of this.#reads) {
        if (read.lastAskedAtMs < cutoffMs) this.#removeRead(requestId, read);
        else this.#retransmit(read);
      }
      for (const [requestId, { lastAskedAtMs }] of this.#allKeysQueries) {
        const hasBarrier = this.#barrier?.queries.has(requestId) === true;
        if (lastAskedAtMs < cutoffMs && !hasBarrier) this.#allKeysQueries.delete(requestId);
      }
    }
  };
}

export type Reads = InstanceType<ReturnType<typeof Reads<Constructor<Store & Commands>>>>;
