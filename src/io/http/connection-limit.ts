/**
 * Limits the connections of an HTTP server, so that clients cannot use up the file descriptors of
 * the process. Without a free descriptor the server could not open its journal, and would have to
 * stop.
 *
 * Node's own `maxConnections` closes an excess connection without an answer. This class sends 503.
 */
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import type { Certificate } from './certificate.ts';
import { countFreeDescriptors } from './file-descriptors.ts';
import { HttpError } from './http-error.ts';

/**
 * Closing a socket with unread data resets the connection, and the client may lose the answer. So a
 * refused connection lingers until the client closes it, or until one of these limits is reached.
 */
const MAX_LINGERING = 8;
const LINGER_MS = 1_000;

export interface ConnectionLimitOptions {
  /** The limit that applies if the process has enough file descriptors. */
  readonly maxConnections: number;
  /** How many descriptors stay free for the files and sockets that the process opens later. */
  readonly reservedDescriptors: number;
  /** The certificate of an HTTPS server. A refusal needs a TLS handshake too. */
  readonly tls?: Certificate | null;
  readonly onRefused?: (socket: Socket, reason: string) => void;
}

export class ConnectionLimit {
  /** The limit in effect. */
  readonly max: number;
  readonly #options: ConnectionLimitOptions;
  readonly #accepted = new Set<Socket>();
  /** Refused connections that are still open, oldest first. */
  readonly #lingering = new Set<Socket>();

  /** Takes over the new connections of `server`, which must not be listening yet. */
  constructor(server: Server, options: ConnectionLimitOptions) {
    this.#options = options;
    // Two more: the listening socket, and the connection that is being refused.
    const overhead = options.reservedDescriptors + MAX_LINGERING + 2;
    const free = countFreeDescriptors(options.maxConnections + overhead);
    // Clients get at least a quarter of the free descriptors, even if that cuts into the reserve.
    this.max = Math.min(options.maxConnections, Math.max(free - overhead, Math.ceil(free / 4)));

    // Node's own listener attaches the HTTP parser. A refused connection must not get one.
    const listeners = server.listeners('connection');
    server.removeAllListeners('connection');
    server.on('connection', (socket: Socket) => {
      if (this.#accepted.size >= this.max) {
        const secureContext = options.tls?.context;
        return this.#refuse(
          secureContext ? new TLSSocket(socket, { isServer: true, secureContext }) : socket,
        );
      }
      this.#accepted.add(socket);
      socket.once('close', () => this.#accepted.delete(socket));
      for (const listener of listeners) listener.call(server, socket);
    });
  }

  /** The number of open connections, not counting refused ones. */
  get count(): number {
    return this.#accepted.size;
  }

  destroyAll(): void {
    for (const socket of [...this.#accepted, ...this.#lingering]) socket.destroy();
  }

  #refuse(socket: Socket): void {
    const isLowered = this.max < this.#options.maxConnections;
    const cause = isLowered ? " by the server's limit of open files (ulimit -n)" : '';
    const advice = 'close idle connections, or retry';
    const reason = `too many connections: ${this.max} are allowed${cause}; ${advice}`;
    this.#options.onRefused?.(socket, reason);

    const timeout = setTimeout(() => socket.destroy(), LINGER_MS).unref();
    socket.on('error', () => {}); // 'close' follows
    socket.once('close', () => {
      clearTimeout(timeout);
      this.#lingering.delete(socket);
    });
    // `outcome` tells the client that its request was not executed, so a retry is safe.
    const errorOptions = { headers: { 'retry-after': '1' }, extraFields: { outcome: 'no effect' } };
    socket.end(new HttpError(503, reason, errorOptions).rawResponse);
    socket.resume(); // discards the request

    // `destroy` frees the descriptor at once, so `MAX_LINGERING` holds even in a burst.
    this.#lingering.add(socket);
    const [oldest] = this.#lingering;
    if (oldest === undefined || this.#lingering.size <= MAX_LINGERING) return;
    this.#lingering.delete(oldest);
    oldest.destroy();
  }
}
