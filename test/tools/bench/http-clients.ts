/**
 * The benchmark's HTTP clients. They share the processor with the servers, and `node:http` would
 * take about as much of it as a server. So they use plain sockets, and understand only what the
 * store sends: responses with a `content-length`.
 */
import { connect, type Socket } from 'node:net';
import { Failure } from '../../../src/io/cli/failure.ts';
import { LOOPBACK } from '../../../src/io/processes/free-port.ts';

export interface HttpRequest {
  readonly method: string;
  readonly path: string;
  /** ASCII text. */
  readonly body?: string;
}

/** A connection is not reused after this long, because the server may be about to close it. */
const MAX_IDLE_MS = 2_000;
const END_OF_HEAD = '\r\n\r\n';
/** Shared by all connections, which copy from it at once. It spares them the cost of a stream. */
const READ_BUFFER = Buffer.alloc(65_536);

/** A keep-alive connection, which carries one request at a time. */
class Connection {
  readonly socket: Socket;
  answeredAtMs = 0;
  #received = '';
  #pending: { resolve(body: string): void; reject(failure: Failure): void } | null = null;

  constructor(port: number) {
    const callback = (length: number) => {
      this.#receive(READ_BUFFER.toString('latin1', 0, length));
      return true;
    };
    const onread = { buffer: READ_BUFFER, callback };
    this.socket = connect({ host: LOOPBACK, port, noDelay: true, onread });
    this.socket.on('error', ({ message }) => this.#fail(message));
    this.socket.on('close', () => this.#fail('the connection was closed'));
  }

  ask({ method, path, body = '' }: HttpRequest): Promise<string> {
    const headers = `host: ${LOOPBACK}\r\ncontent-length: ${body.length}`;
    this.socket.write(`${method} ${path} HTTP/1.1\r\n${headers}${END_OF_HEAD}${body}`, 'latin1');
    return new Promise((resolve, reject) => {
      this.#pending = { resolve, reject };
    });
  }

  #receive(text: string): void {
    this.#received += text;
    const headLength = this.#received.indexOf(END_OF_HEAD);
    if (headLength === -1) return;
    const head = this.#received.slice(0, headLength);
    const body = this.#received.slice(headLength + END_OF_HEAD.length);
    if (body.length < Number(/\r\ncontent-length: (\d+)/i.exec(head)?.[1] ?? 0)) return;
    this.#received = '';
    this.answeredAtMs = performance.now();
    if (head.startsWith('HTTP/1.1 2')) this.#pending?.resolve(body);
    else this.#fail(`${head.split('\r\n')[0]} ${body}`);
  }

  #fail(reason: string): void {
    this.#pending?.reject(new Failure(`an HTTP request failed: ${reason}`));
    this.socket.destroy();
  }
}

/** Clients of one server. Each request in flight has a connection of its own. */
export class HttpClients {
  readonly #port: number;
  readonly #connections = new Set<Connection>();
  readonly #idle: Connection[] = [];

  constructor(port: number) {
    this.#port = port;
  }

  /** Sends a request and returns the response body. Throws a `Failure` unless the status is 2xx. */
  async ask(request: HttpRequest): Promise<string> {
    const connection = this.#takeConnection();
    const body = await connection.ask(request);
    this.#idle.push(connection);
    return body;
  }

  close(): void {
    for (const { socket } of this.#connections) socket.destroy();
  }

  #takeConnection(): Connection {
    for (let idle = this.#idle.pop(); idle !== undefined; idle = this.#idle.pop()) {
      if (idle.socket.writable && performance.now() - idle.answeredAtMs < MAX_IDLE_MS) return idle;
      idle.socket.destroy();
    }
    const connection = new Connection(this.#port);
    this.#connections.add(connection);
    connection.socket.on('close', () => this.#connections.delete(connection));
    return connection;
  }
}
