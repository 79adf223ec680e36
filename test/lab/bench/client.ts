/** The benchmark's closed-loop UDP clients: each sends one request and waits for the reply. */

import { randomBytes } from 'node:crypto';
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { encodeDatagram } from '../../../src/beyond/datagrams.ts';
import type { RequestId } from '../../../src/chain.ts';
import type { ClientMessage, Reply } from '../../../src/messages.ts';
import { LOOPBACK } from '../../../src/programs/common/free-port.ts';
import { Failure } from '../../../src/shell/runtime/failure.ts';

const ASK_AGAIN_MS = 200;
/** Clients give up only after this long without any reply, which allows for slow machines. */
const LONGEST_SILENCE_MS = 60_000;
const POLL_MS = 1_000;

/** How long each request took, in milliseconds, and how long all took together. */
export interface Measured {
  readonly eachMs: readonly number[];
  readonly allMs: number;
}

/** Builds the request with the given id. */
export type Ask = (requestId: RequestId) => ClientMessage;

/** A random prefix that makes this run's client ids unique. */
const RUN = randomBytes(6).toString('hex');
/** The number of client ids reserved for each connection. */
const MAX_CLIENTS = 0x400;
let connections = 0;
/** The number of each client's latest request, so that no number is used twice. */
const numbers = new Map<string, number>();

/** A group of clients that share one UDP socket, connected to one server. */
export class BenchClients {
  readonly #socket: Socket;
  /** The number of the first client. */
  readonly #first = MAX_CLIENTS * connections++;
  /** The callback for the reply to each pending request. */
  readonly #waiting = new Map<RequestId, (reply: Reply) => void>();
  readonly #asking = new Set<NodeJS.Timeout>();
  #heardAtMs = 0;

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('message', (bytes) => {
      const reply = JSON.parse(bytes.toString()) as Reply;
      this.#heardAtMs = performance.now();
      this.#waiting.get(reply.requestId)?.(reply);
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
  async answerTo(ask: Ask): Promise<Reply> {
    const requestId = nextId(this.#first);
    const bytes = encodeDatagram(0, ask(requestId));
    const answered = new Promise<Reply>((answer) => this.#waiting.set(requestId, answer));
    const again = this.#askUntilStopped(bytes);
    try {
      return await this.#orGiveUp(answered);
    } finally {
      this.#stopAsking(again);
      this.#waiting.delete(requestId);
    }
  }

  /** Makes `count` requests from `clients` concurrent clients. Throws a `Failure` on a refusal. */
  async measure(clients: number, count: number, ask: Ask): Promise<Measured> {
    const eachMs: number[] = [];
    const startMs = performance.now();
    const turns = Math.ceil(count / clients);
    const all = Array.from({ length: clients }, (_, n) => this.#askInTurn(n, turns, ask, eachMs));
    await this.#orGiveUp(Promise.all(all));
    return { eachMs, allMs: performance.now() - startMs };
  }

  /** Stops all retransmissions and closes the socket. */
  close(): void {
    for (const again of this.#asking) clearInterval(again);
    this.#socket.close();
  }

  /** Uses callbacks instead of promises, so that the client itself costs as little as possible. */
  #askInTurn(client: number, turns: number, ask: Ask, eachMs: number[]): Promise<void> {
    return new Promise((done, failed) => {
      const askFor = (turn: number) => {
        if (turn === turns) return done();
        const requestId = nextId(this.#first + client);
        const bytes = encodeDatagram(0, ask(requestId));
        const startMs = performance.now();
        this.#waiting.set(requestId, (reply) => {
          eachMs.push(performance.now() - startMs);
          this.#stopAsking(again);
          this.#waiting.delete(requestId);
          if (reply.type === 'refused') return failed(new Failure(`refused: ${reply.why}`));
          askFor(turn + 1);
        });
        const again = this.#askUntilStopped(bytes);
      };
      askFor(0);
    });
  }

  #askUntilStopped(bytes: Uint8Array): NodeJS.Timeout {
    const again = setInterval(() => this.#send(bytes), ASK_AGAIN_MS);
    this.#asking.add(again);
    this.#send(bytes);
    return again;
  }

  #stopAsking(again: NodeJS.Timeout): void {
    clearInterval(again);
    this.#asking.delete(again);
  }

  #send(bytes: Uint8Array): void {
    this.#socket.send(bytes, () => {});
  }

  /** Awaits a promise, but throws a `Failure` if no reply of any kind arrives for too long. */
  async #orGiveUp<T>(awaited: Promise<T>): Promise<T> {
    this.#heardAtMs = performance.now();
    let look: NodeJS.Timeout | undefined;
    const silence = new Promise<never>((_, fail) => {
      look = setInterval(() => {
        if (performance.now() - this.#heardAtMs < LONGEST_SILENCE_MS) return;
        fail(new Failure(`no answer within ${LONGEST_SILENCE_MS / 1_000} s`));
      }, POLL_MS);
    });
    try {
      return await Promise.race([awaited, silence]);
    } finally {
      clearInterval(look);
    }
  }
}

function nextId(client: number): RequestId {
  const name = `${RUN}${client.toString(16).padStart(4, '0')}`;
  const number = (numbers.get(name) ?? 0) + 1;
  numbers.set(name, number);
  // ids are reused, because servers remember only a limited number of clients
  return `${name}-1-${number}`;
}
