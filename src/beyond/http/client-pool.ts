/**
 * A pool of client sessions inside the server. Each HTTP request is executed by a session that acts
 * like `client.ts`, with the same request ids and the same redirection to the master. Messages to
 * the local replica bypass the network.
 *
 * A session reports a failure with a reason, `lastWord`. The outcome `not asked` means that the
 * request was never submitted, and `unknown` that it may have taken effect.
 */
import { randomBytes } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import type { RequestId } from '../../chain.ts';
import { ClientSession, type Outcome, type SessionRequest } from '../../client/session.ts';
import { quorumOf, type Uid } from '../../composable-paxos.ts';
import type { ClientMessage, Reply } from '../../messages.ts';
import { Alarm } from '../../shell/runtime/alarm.ts';
import { MAX_CLIENT_TABLE_SIZE } from '../store/client-table.ts';

/** The outcome of a read or write, with its request id if it was a write. */
export type PoolResult = Outcome & { readonly requestId: RequestId | null };

type ReplyHandler = (from: Uid, reply: Reply) => boolean;

interface PooledSession {
  readonly session: ClientSession;
  /** The voters that the session was created for. */
  readonly uids: readonly Uid[];
  /** The ids of its messages that await a reply. */
  readonly pendingIds: Set<RequestId>;
  requestId: RequestId | null;
}

export class ClientPool {
  readonly #getVoters: () => readonly Uid[];
  readonly #pickServer: (mayMove: boolean) => Uid;
  readonly #getOpenInstance: () => number | null;
  readonly #send: (to: Uid, message: ClientMessage) => void;
  /** Idle sessions, reused last in, first out, so that few of them fill the client table. */
  readonly #idleSessions: PooledSession[] = [];
  readonly #sessions = new Set<PooledSession>();
  readonly #replyHandlers = new Map<RequestId, ReplyHandler>();
  #activeWrites = 0;
  readonly #queuedWrites: (() => void)[] = [];

  /**
   * Creates an empty pool.
   *
   * - `getVoters` returns the current voters, as the same array until they change.
   * - `pickServer` returns the server to ask first: this one, or the master if `mayMove` is true.
   * - `getOpenInstance` returns the instance to put into new request ids, or null if unknown.
   * - `send` sends a message to this server or another one.
   */
  constructor(
    getVoters: () => readonly Uid[],
    pickServer: (mayMove: boolean) => Uid,
    getOpenInstance: () => number | null,
    send: (to: Uid, message: ClientMessage) => void,
  ) {
    this.#getVoters = getVoters;
    this.#pickServer = pickServer;
    this.#getOpenInstance = getOpenInstance;
    this.#send = send;
  }

  /** The number of requests in flight. */
  get requestsInFlight(): number {
    return this.#sessions.size - this.#idleSessions.length;
  }

  /** Passes a reply to its session. Returns false if no session is waiting for it. */
  receive(from: Uid, reply: Reply): boolean {
    return this.#replyHandlers.get(reply.requestId)?.(from, reply) ?? false;
  }

  /**
   * Sends a request and retries until the timeout. Tries other servers only if `mayMove`. If the
   * request fails, `lastWord` of the outcome gives the reason.
   */
  async sendRequest(
    request: SessionRequest,
    timeoutMs: number,
    mayMove = true,
  ): Promise<PoolResult> {
    if (request.type !== 'request') return this.#run(request, timeoutMs, mayMove);
    const { requestId = null } = request;
    if (requestId !== null && this.#replyHandlers.has(requestId)) {
      return {
        outcome: 'refused',
        lastWord: 'this server is already processing this request',
        requestId,
      };
    }
    const deadlineMs = performance.now() + timeoutMs;
    await this.#acquireWriteSlot();
    const remainingMs = deadlineMs - performance.now();
    try {
      if (remainingMs > 0) return await this.#run(request, remainingMs, mayMove);
      const lastWord = 'too many writes are pending on this server';
      return { outcome: 'not asked', lastWord, requestId };
    } finally {
      this.#activeWrites -= 1;
      this.#queuedWrites.shift()?.();
    }
  }

  /** Probes the voters. Resolves with those that answered, at a quorum or at the timeout. */
  pingQuorum(timeoutMs: number): Promise<ReadonlySet<Uid>> {
    const requestId = `${randomBytes(8).toString('hex')}-1-1`;
    const responders = new Set<Uid>();
    const uids = this.#getVoters();
    return new Promise((resolve) => {
      const finish = () => {
        clearTimeout(timeout);
        this.#replyHandlers.delete(requestId);
        resolve(responders);
      };
      const timeout = setTimeout(finish, timeoutMs);
      this.#replyHandlers.set(requestId, (from, { type }) => {
        if (type !== 'reached' || !uids.includes(from)) return false;
        responders.add(from);
        if (responders.size === quorumOf(uids.length)) finish();
        return true;
      });
      for (const uid of uids) this.#send(uid, { type: 'reach', requestId });
    });
  }

  /** Stops all sessions. The promises of requests in flight never settle. */
  stop(): void {
    for (const { session } of this.#sessions) session.stop();
  }

  /**
   * Limits concurrent writes. The client table is bounded, and could evict a client whose request
   * is queued behind many others. With this limit it can hold all sessions, even if every server
   * runs the maximum.
   */
  async #acquireWriteSlot(): Promise<void> {
    const maxWrites = Math.max(
      1,
      Math.floor(MAX_CLIENT_TABLE_SIZE / (this.#getVoters().length + 1)),
    );
    if (this.#activeWrites >= maxWrites) {
      await new Promise<void>((resolve) => this.#queuedWrites.push(resolve));
    }
    this.#activeWrites += 1;
  }

  #run(request: SessionRequest, timeoutMs: number, mayMove: boolean): Promise<PoolResult> {
    const pooled = this.#takeSession(this.#getVoters());
    pooled.requestId = null;
    return new Promise((resolve) => {
      const server = this.#pickServer(mayMove);
      // `mayMove` allows retries at other servers. `reached` is the open instance, if known.
      const options = { server, timeoutMs, mayMove, reached: this.#getOpenInstance() };
      // `inquire` sends the request, and retries until it has an outcome.
      pooled.session.inquire(request, options, (outcome) => {
        for (const id of pooled.pendingIds) this.#replyHandlers.delete(id);
        pooled.pendingIds.clear();
        // Do not reuse a session whose write has an unknown outcome: its next request would replace
        // this one in the client table, and the HTTP client may still retry by its id.
        const isReusable = outcome.outcome !== 'unknown' || request.type !== 'request';
        if (isReusable) this.#idleSessions.push(pooled);
        else this.#sessions.delete(pooled);
        resolve({ ...outcome, requestId: pooled.requestId });
      });
    });
  }

  /** Returns an idle session or a new one. Drops sessions that were created for former members. */
  #takeSession(uids: readonly Uid[]): PooledSession {
    for (
      let pooled = this.#idleSessions.pop();
      pooled !== undefined;
      pooled = this.#idleSessions.pop()
    ) {
      if (pooled.uids === uids) return pooled;
      this.#sessions.delete(pooled);
    }
    return this.#createSession(uids);
  }

  #createSession(uids: readonly Uid[]): PooledSession {
    const session = new ClientSession(randomBytes(8).toString('hex'), uids, {
      after: (delayMs, callback) => new Alarm(delayMs, callback),
      send: (to, message) => {
        if (message.type === 'propose') return; // has no request id; sessions never send it
        pooled.pendingIds.add(message.requestId);
        this.#replyHandlers.set(message.requestId, (from, reply) => session.receive(from, reply));
        if (message.type === 'request') pooled.requestId = message.requestId;
        this.#send(to, message);
      },
    });
    const pooled: PooledSession = { session, uids, pendingIds: new Set(), requestId: null };
    this.#sessions.add(pooled);
    return pooled;
  }
}
