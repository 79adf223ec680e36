/**
 * A pool of client sessions inside the server. Each HTTP request is executed by a session that acts
 * like `client.ts`, with the same request ids and the same redirection to the master. Messages to
 * the local replica bypass the network.
 */
import { randomBytes } from 'node:crypto';
import { performance } from 'node:perf_hooks';
import type { RequestId } from '../../chain.ts';
import { ClientSession, type Inquiry, type Outcome } from '../../client/session.ts';
import { quorumOf, type Uid } from '../../composable-paxos.ts';
import type { ClientMessage, Reply } from '../../messages.ts';
import { Alarm } from '../../shell/runtime/alarm.ts';
import { MAX_ANSWERED_CLIENTS } from '../store/client-table.ts';

/** The outcome of a read or write, with its request id if it was a write. */
export type Ended = Outcome & { readonly requestId: RequestId | null };

type ReplyHandler = (from: Uid, reply: Reply) => boolean;

interface OpenSession {
  readonly session: ClientSession;
  /** The voters that the session was created for. */
  readonly uids: readonly Uid[];
  /** The ids of its messages that await a reply. */
  readonly ids: Set<RequestId>;
  requestId: RequestId | null;
}

export class InnerClients {
  readonly #uids: () => readonly Uid[];
  readonly #first: (mayMove: boolean) => Uid;
  readonly #reached: () => number | null;
  readonly #send: (to: Uid, message: ClientMessage) => void;
  /** Idle sessions, reused last in, first out, so that few of them fill the client table. */
  readonly #free: OpenSession[] = [];
  readonly #all = new Set<OpenSession>();
  readonly #replyHandlers = new Map<RequestId, ReplyHandler>();
  #activeWrites = 0;
  readonly #queuedWrites: (() => void)[] = [];

  /**
   * Creates an empty pool.
   *
   * - `uids` returns the current voters, as the same array until they change.
   * - `first` returns the server to ask first: this one, or the master if `mayMove` is true.
   * - `reached` returns the instance to put into new request ids, or null if this server cannot
   *   tell.
   * - `send` sends a message to this server or another one.
   */
  constructor(
    uids: () => readonly Uid[],
    first: (mayMove: boolean) => Uid,
    reached: () => number | null,
    send: (to: Uid, message: ClientMessage) => void,
  ) {
    this.#uids = uids;
    this.#first = first;
    this.#reached = reached;
    this.#send = send;
  }

  /** The number of requests in flight. */
  get busy(): number {
    return this.#all.size - this.#free.length;
  }

  /** Passes a reply to its session. Returns false if no session is waiting for it. */
  receive(from: Uid, reply: Reply): boolean {
    return this.#replyHandlers.get(reply.requestId)?.(from, reply) ?? false;
  }

  /**
   * Sends a request and retries until the timeout. Tries other servers only if `mayMove`. If the
   * request fails, `lastWord` of the outcome gives the reason.
   */
  async ask(inquiry: Inquiry, timeoutMs: number, mayMove = true): Promise<Ended> {
    if (inquiry.type !== 'request') return this.#askNow(inquiry, timeoutMs, mayMove);
    const { requestId = null } = inquiry;
    if (requestId !== null && this.#replyHandlers.has(requestId)) {
      return {
        outcome: 'refused',
        lastWord: 'this server is already processing this request',
        requestId,
      };
    }
    const untilMs = performance.now() + timeoutMs;
    await this.#acquireWriteSlot();
    const leftMs = untilMs - performance.now();
    try {
      if (leftMs > 0) return await this.#askNow(inquiry, leftMs, mayMove);
      const lastWord = 'too many writes are pending on this server';
      return { outcome: 'not asked', lastWord, requestId };
    } finally {
      this.#activeWrites -= 1;
      this.#queuedWrites.shift()?.();
    }
  }

  /** Probes the voters. Resolves with those that answered, at a quorum or at the timeout. */
  reach(withinMs: number): Promise<ReadonlySet<Uid>> {
    const requestId = `${randomBytes(8).toString('hex')}-1-1`;
    const reached = new Set<Uid>();
    const uids = this.#uids();
    return new Promise((done) => {
      const end = () => {
        clearTimeout(timeout);
        this.#replyHandlers.delete(requestId);
        done(reached);
      };
      const timeout = setTimeout(end, withinMs);
      this.#replyHandlers.set(requestId, (from, { type }) => {
        if (type !== 'reached' || !uids.includes(from)) return false;
        reached.add(from);
        if (reached.size === quorumOf(uids.length)) end();
        return true;
      });
      for (const uid of uids) this.#send(uid, { type: 'reach', requestId });
    });
  }

  /** Stops all sessions. The promises of requests in flight never settle. */
  stop(): void {
    for (const { session } of this.#all) session.stop();
  }

  /**
   * Limits concurrent writes. The client table is bounded, and could evict a client whose request
   * is queued behind many others. With this limit it can hold all sessions, even if every server
   * runs the maximum.
   */
  async #acquireWriteSlot(): Promise<void> {
    const most = Math.max(1, Math.floor(MAX_ANSWERED_CLIENTS / (this.#uids().length + 1)));
    if (this.#activeWrites >= most) {
      await new Promise<void>((next) => this.#queuedWrites.push(next));
    }
    this.#activeWrites += 1;
  }

  #askNow(inquiry: Inquiry, timeoutMs: number, mayMove: boolean): Promise<Ended> {
    const open = this.#takeSession(this.#uids());
    open.requestId = null;
    return new Promise((done) => {
      const server = this.#first(mayMove);
      const options = { server, timeoutMs, mayMove, reached: this.#reached() };
      open.session.inquire(inquiry, options, (outcome) => {
        for (const id of open.ids) this.#replyHandlers.delete(id);
        open.ids.clear();
        // Do not reuse a session whose write has an unknown outcome: its next request would replace
        // this one in the client table, and the HTTP client may still retry by its id.
        const isOver = outcome.outcome !== 'unknown' || inquiry.type !== 'request';
        if (isOver) this.#free.push(open);
        else this.#all.delete(open);
        done({ ...outcome, requestId: open.requestId });
      });
    });
  }

  /** Returns an idle session or a new one. Drops sessions that were created for former members. */
  #takeSession(uids: readonly Uid[]): OpenSession {
    for (let open = this.#free.pop(); open !== undefined; open = this.#free.pop()) {
      if (open.uids === uids) return open;
      this.#all.delete(open);
    }
    return this.#open(uids);
  }

  #open(uids: readonly Uid[]): OpenSession {
    const session = new ClientSession(randomBytes(8).toString('hex'), uids, {
      after: (delayMs, act) => new Alarm(delayMs, act),
      send: (to, message) => {
        if (message.type === 'propose') return; // has no request id; sessions never send it
        open.ids.add(message.requestId);
        this.#replyHandlers.set(message.requestId, (from, reply) => session.receive(from, reply));
        if (message.type === 'request') open.requestId = message.requestId;
        this.#send(to, message);
      },
    });
    const open: OpenSession = { session, uids, ids: new Set(), requestId: null };
    this.#all.add(open);
    return open;
  }
}
