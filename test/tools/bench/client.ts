/** The benchmark's closed-loop UDP clients: each sends one request and waits for the reply. */

import { randomBytes } from 'node:crypto';
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import type { RequestId } from '../../../src/chain.ts';
import { Failure } from '../../../src/io/cli/failure.ts';
import { LOOPBACK } from '../../../src/io/processes/free-port.ts';
import type { ClientMessage, Reply } from '../../../src/messages.ts';
import { encodeDatagram } from '../../../src/trace/all-datagrams.ts';

const RETRANSMIT_MS = 200;
/** Clients give up only after this long without any reply, which allows for slow machines. */
export const MAX_SILENCE_MS = 60_000;
const POLL_MS = 1_000;

/** How long each request took, in milliseconds, and how long all took together. */
export interface Measurement {
  readonly eachMs: readonly number[];
  readonly allMs: number;
}

/** Builds the request with the given id. */
export type RequestBuilder = (requestId: RequestId) => ClientMessage;

/** A random prefix that makes this run's client ids unique. */
const RUN_PREFIX = randomBytes(6).toString('hex');
/** The number of client ids reserved for each connection. */
const MAX_CLIENTS = 0x400;
let connectionCount = 0;
/** The number of each client's latest request, so that no number is used twice. */
const lastRequestNumbers = new Map<string, number>();

/** A group of clients that share one UDP socket, connected to one server. */
export class BenchClients {
  readonly #socket: Socket;
  /** The number of the first client. */
  readonly #firstClient = MAX_CLIENTS * connectionCount++;
  /** The callback for the reply to each pending request. */
  readonly #replyHandlers = new Map<RequestId, (reply: Reply) => void>();
  readonly #retransmitTimers = new Set<NodeJS.Timeout>();
  #lastReplyAtMs = 0;

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('message', (bytes) => {
      const reply = JSON.parse(bytes.toString()) as Reply;
      this.#lastReplyAtMs = performance.now();
      this.#replyHandlers.get(reply.requestId)?.(reply);
    });
    socket.on('error', () => {}); // the server is not listening yet; the client retries
  }

  static async connect(port: number): Promise<BenchClients> {
    const socket = createSocket('udp4');
    socket.connect(port, LOOPBACK);
    await once(socket, 'connect');
    return new BenchClients(socket);
  }

  /** Retransmits a request until a reply arrives. Throws a `Failure` on timeout. */
  async answerTo(buildRequest: RequestBuilder): Promise<Reply> {
    const requestId = nextRequestId(this.#firstClient);
    const bytes = encodeDatagram(0, buildRequest(requestId));
    const reply = new Promise<Reply>((resolve) => this.#replyHandlers.set(requestId, resolve));
    const timer = this.#sendWithRetransmission(bytes);
    try {
      return await this.#withSilenceTimeout(reply);
    } finally {
      this.#stopRetransmitting(timer);
      this.#replyHandlers.delete(requestId);
    }
  }

  /** Makes `count` requests from `clients` concurrent clients. Throws a `Failure` on a refusal. */
  async measure(
    clients: number,
    count: number,
    buildRequest: RequestBuilder,
  ): Promise<Measurement> {
    const eachMs: number[] = [];
    const startMs = performance.now();
    const requestCount = Math.ceil(count / clients);
    const runs = Array.from({ length: clients }, (_, n) =>
      this.#runClient(n, requestCount, buildRequest, eachMs),
    );
    await this.#withSilenceTimeout(Promise.all(runs));
    return { eachMs, allMs: performance.now() - startMs };
  }

  /** Stops all retransmissions and closes the socket. */
  close(): void {
    for (const timer of this.#retransmitTimers) clearInterval(timer);
    this.#socket.close();
  }

  /** Uses callbacks instead of promises, so that the client itself costs as little as possible. */
  #runClient(
    client: number,
    requestCount: number,
    buildRequest: RequestBuilder,
    eachMs: number[],
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      const sendRequest = (index: number) => {
        if (index === requestCount) return resolve();
        const requestId = nextRequestId(this.#firstClient + client);
        const bytes = encodeDatagram(0, buildRequest(requestId));
        const startMs = performance.now();
        this.#replyHandlers.set(requestId, (reply) => {
          eachMs.push(performance.now() - startMs);
          this.#stopRetransmitting(timer);
          this.#replyHandlers.delete(requestId);
          if (reply.type === 'refused') return reject(new Failure(`refused: ${reply.why}`));
          sendRequest(index + 1);
        });
        const timer = this.#sendWithRetransmission(bytes);
      };
      sendRequest(0);
    });
  }

  #sendWithRetransmission(bytes: Uint8Array): NodeJS.Timeout {
    const timer = setInterval(() => this.#send(bytes), RETRANSMIT_MS);
    this.#retransmitTimers.add(timer);
    this.#send(bytes);
    return timer;
  }

  #stopRetransmitting(timer: NodeJS.Timeout): void {
    clearInterval(timer);
    this.#retransmitTimers.delete(timer);
  }

  #send(bytes: Uint8Array): void {
    this.#socket.send(bytes, () => {});
  }

  /** Awaits a promise, but throws a `Failure` if no reply of any kind arrives for too long. */
  async #withSilenceTimeout<T>(promise: Promise<T>): Promise<T> {
    this.#lastReplyAtMs = performance.now();
    let pollTimer: NodeJS.Timeout | undefined;
    const silence = new Promise<never>((_, reject) => {
      pollTimer = setInterval(() => {
        if (performance.now() - this.#lastReplyAtMs < MAX_SILENCE_MS) return;
        reject(new Failure(`no answer within ${MAX_SILENCE_MS / 1_000} s`));
      }, POLL_MS);
    });
    try {
      return await Promise.race([promise, silence]);
    } finally {
      clearInterval(pollTimer);
    }
  }
}

function nextRequestId(client: number): RequestId {
  const name = `${RUN_PREFIX}${client.toString(16).padStart(4, '0')}`;
  const number = (lastRequestNumbers.get(name) ?? 0) + 1;
  lastRequestNumbers.set(name, number);
  // Client names are reused, because servers remember only a limited number of clients.
  return `${name}-1-${number}`;
}
