/**
 * The HTTP server of the replicated key-value store. It takes each request from `connections.ts`,
 * checks it, passes it to a route of `routes.ts`, and sends the response.
 */
import { once } from 'node:events';
import {
  createServer,
  type IncomingMessage,
  type Server as NodeServer,
  type ServerOptions,
  type ServerResponse,
} from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import type { Messenger } from '../../environment.ts';
import type { ReplicatedValue } from '../../replicated-value.ts';
import { describeError, errorCodeOf, Failure } from '../cli/failure.ts';
import { type Address, formatAddress } from '../cluster.ts';
import type { Turns } from '../turns.ts';
import { describeDeniedPort } from '../udp/open-socket.ts';
import {
  authenticateRequest,
  checkRequest,
  findRoute,
  formatAllowHeader,
  isProbe,
} from './admission.ts';
import type { RequestBody } from './body.ts';
import type { Certificate } from './certificate.ts';
import { ConnectionLimit } from './connection-limit.ts';
import { Connections, type Exchange } from './connections.ts';
import type { HttpResponse, RequestContext, ServedReplica } from './context.ts';
import { corsHeaders, isPreflight } from './cors.ts';
import type { TcpTableReader } from './dead-connections.ts';
import { Histogram } from './histogram.ts';
import { HttpError } from './http-error.ts';
import { DEFAULT_HTTP_LIMITS, type HttpLimits } from './limits.ts';
import { type HttpHost, ReplicaClients } from './replica-clients.ts';
import { unavailableError } from './store-requests.ts';
import { parseTarget, type RequestTarget } from './target.ts';
import { UnreadDatagrams } from './unread-datagrams.ts';
import { Watchers } from './watchers.ts';

export interface HttpOptions {
  readonly address: Address;
  /** The bearer token that every client must send; null if none is required. */
  readonly token: string | null;
  /** The certificate for HTTPS; null for plain HTTP. */
  readonly tls: Certificate | null;
  /** The origins, like `https://app.example`, whose pages may send requests (CORS). */
  readonly origins?: readonly string[];
}

/** The sender that is reported for a rejected request or an error if no address is known. */
const UNKNOWN_ADDRESS = 'http';
/**
 * The number of file descriptors that HTTP connections may not use. The server needs them for its
 * storage files, its trace, UDP sockets, DNS lookups, and modules that it loads later.
 */
const RESERVED_DESCRIPTORS = 24;

/** The statuses of responses that are also reported in the server's terminal. */
const REPORTED_STATUSES: ReadonlySet<number> = new Set([401, 403, 421, 500]);

export class HttpServer {
  /** The durations of the replica's saves, which its host reports. */
  readonly saveTimes = new Histogram();
  readonly #options: HttpOptions;
  readonly #limits: HttpLimits;
  readonly #turns: Turns;
  readonly #clients: ReplicaClients;
  readonly #http: NodeServer;
  readonly #connections: Connections;
  readonly #connectionLimit: ConnectionLimit;
  readonly #watchers: Watchers;
  readonly #unreadDatagrams: UnreadDatagrams;
  readonly #responseCounts = new Map<string, number>();
  readonly #requestTimes = new Map<string, Histogram>();
  #rejectedCount = 0;
  #certificateTimer: NodeJS.Timeout | undefined;

  private constructor(
    options: HttpOptions,
    { turns, countDatagrams = () => 0 }: HttpHost,
    clients: ReplicaClients,
    limits: HttpLimits,
    tcpTable: TcpTableReader | undefined,
  ) {
    this.#options = options;
    this.#limits = limits;
    this.#turns = turns;
    this.#clients = clients;
    this.#unreadDatagrams = new UnreadDatagrams(countDatagrams);
    this.#http = this.#createServer();
    this.#connections = new Connections(this.#http, limits, {
      onRequest: (exchange) => void this.#handleRequest(exchange),
      onMalformed: (socket, why) => this.#reportRejection(formatRemoteAddress(socket), why),
    });
    this.#connectionLimit = new ConnectionLimit(this.#http, {
      maxConnections: limits.connections,
      reservedDescriptors: RESERVED_DESCRIPTORS,
      tls: options.tls,
      onRefused: (socket, why) => this.#reportRejection(formatRemoteAddress(socket), why),
    });
    const reachesQuorum = () => clients.pool.reachesQuorum(limits.patienceMs);
    this.#watchers = new Watchers(limits, reachesQuorum, tcpTable);
  }

  /**
   * Creates the HTTP server and binds its port. Requests for routes get 503 until `serve` is
   * called. Throws a `Failure` if the port cannot be bound.
   */
  static async open(
    options: HttpOptions,
    host: HttpHost,
    limits = DEFAULT_HTTP_LIMITS,
    tcpTable?: TcpTableReader,
  ): Promise<HttpServer> {
    const clients = await ReplicaClients.open(host);
    const server = new HttpServer(options, host, clients, limits, tcpTable);
    try {
      await server.#listen();
    } catch (error) {
      clients.close();
      server.#watchers.close();
      throw error;
    }
    return server;
  }

  /** Wraps `messenger` to intercept the replies to HTTP clients. Other messages pass through. */
  wrapMessenger(messenger: Messenger): Messenger {
    return this.#clients.wrapMessenger(messenger);
  }

  /**
   * Starts serving requests from this replica. Throws unless the replica is a key-value store that
   * supports `/watch`.
   */
  serve(replica: ReplicatedValue): void {
    if (!isServable(replica)) {
      throw new Error('cannot serve this replica over HTTP: expected a store that can be watched');
    }
    this.#watchers.endStreams(); // they follow any earlier replica
    this.#clients.replica = replica;
  }

  get url(): string {
    const { address, port } = this.#http.address() as AddressInfo;
    const scheme = this.#options.tls === null ? 'http' : 'https';
    return `${scheme}://${formatAddress({ host: address, port })}/`;
  }

  /** Starts a graceful shutdown: stops listening and ends watch streams. Open requests finish. */
  beginShutdown(): void {
    this.#http.close();
    this.#watchers.endStreams();
  }

  /** Closes all connections immediately. */
  close(): void {
    clearInterval(this.#certificateTimer);
    this.#watchers.close();
    this.#http.close();
    this.#connectionLimit.destroyAll();
    this.#clients.close();
  }

  #createServer(): NodeServer {
    const { headerBytes, headersMs, requestMs, keepAliveMs, lookEveryMs } = this.#limits;
    const options = {
      maxHeaderSize: headerBytes,
      headersTimeout: headersMs,
      requestTimeout: requestMs,
      keepAliveTimeout: keepAliveMs,
      connectionsCheckingInterval: lookEveryMs,
      requireHostHeader: false, // `authenticateRequest` gives a better error message
      insecureHTTPParser: false,
    };
    const { tls } = this.#options;
    const server = tls === null ? createServer(options) : this.#createHttpsServer(options, tls);
    server.maxHeadersCount = 0; // no limit: Node would silently drop extra headers
    // Answer a client that has closed only its sending side. Node's types lack this property.
    Object.assign(server, { httpAllowHalfOpen: true });
    server.timeout = this.#limits.idleMs;
    return server;
  }

  #createHttpsServer(options: ServerOptions, certificate: Certificate): NodeServer {
    const handshakeTimeout = this.#limits.headersMs;
    const server = createHttpsServer({ ...options, ...certificate.credentials, handshakeTimeout });
    const refresh = () => {
      if (certificate.refresh(Date.now())) server.setSecureContext(certificate.credentials);
    };
    server.once('listening', () => {
      refresh();
      this.#certificateTimer = setInterval(refresh, this.#limits.lookEveryMs);
    });
    // Node passes a failed handshake on as a malformed request, whose response could never be sent.
    server.removeAllListeners('tlsClientError');
    server.on('tlsClientError', (error, socket) => {
      const code = errorCodeOf(error);
      // A client that just hangs up may be a load balancer, which checks that the port is open.
      if (code !== 'ECONNRESET') {
        const why = `the TLS handshake failed (${code}): use https://, and trust the certificate`;
        this.#reportRejection(formatRemoteAddress(socket), why);
      }
      socket.destroy();
    });
    // As with plain HTTP, a client may close its sending side, and still get its responses.
    server.on('secureConnection', (socket) => {
      socket.allowHalfOpen = true;
    });
    return server;
  }

  async #listen(): Promise<void> {
    const { address } = this.#options;
    try {
      this.#http.listen(address.port, address.host);
      await once(this.#http, 'listening');
    } catch (error) {
      throw new Failure(describeBindError(error, address));
    }
    this.#http.on('error', (error) => this.#reportRejection(UNKNOWN_ADDRESS, describeError(error)));
  }

  async #handleRequest({ request, response, body, isQueueFull }: Exchange): Promise<void> {
    const startMs = performance.now();
    const metricLabels = { route: 'none' }; // until `#dispatch` finds a route
    let result: HttpResponse | HttpError;
    try {
      if (isQueueFull) {
        const advice = `pipeline at most ${this.#limits.pipelined}`;
        throw new HttpError(503, `too many pending requests on this connection: ${advice}`, {
          closesConnection: true,
        });
      }
      result = await this.#dispatch(request, body, metricLabels);
      if (result.stream !== undefined) this.#checkWatcherLimit();
    } catch (error) {
      const httpError =
        error instanceof HttpError
          ? error
          : new HttpError(500, `internal error: ${describeError(error)}`);
      result = httpError;
      if (REPORTED_STATUSES.has(httpError.status)) {
        this.#reportRejection(formatRemoteAddress(request.socket), httpError.message);
      }
    }
    // Node discards any data that follows a request with `Upgrade`, so that request must be the
    // last.
    const isLastRequest = body.isUnread || request.headers.upgrade !== undefined;
    const closesConnection =
      isLastRequest || (result instanceof HttpError && result.closesConnection);
    if (closesConnection) this.#connections.dropLaterRequests(request.socket);
    this.#countResponse(request.method ?? '', metricLabels.route, result.status, startMs);
    const isStatusOnly = isProbe(request, this.#options.token);
    const shown = isStatusOnly ? { status: result.status, headers: {}, body: '' } : result;
    this.#send(response, shown, closesConnection);
  }

  /** Checks a request and runs its route. Sets `metricLabels.route`, for the metrics. */
  async #dispatch(
    request: IncomingMessage,
    body: RequestBody,
    metricLabels: { route: string },
  ): Promise<HttpResponse> {
    const { method = '', headers } = request;
    const { token, origins = [] } = this.#options;
    const target = parseTarget(request.url ?? '');
    const isCorsPreflight = method === 'OPTIONS' && isPreflight(headers, origins);
    if (!isCorsPreflight) authenticateRequest(request, target, token, origins);
    if (method === 'OPTIONS') {
      return { status: 204, headers: { allow: formatAllowHeader(target) }, body: '' };
    }
    const route = findRoute(method, target);
    metricLabels.route = route.path;
    checkRequest(request, target, route);
    if (route.takesBody !== true && body.isUnread) await body.expectEmpty();
    const reading = route.method === 'GET' ? null : this.#unreadDatagrams.read();
    if (reading !== null) await reading;
    return route.answer(this.#createContext(request, target, body));
  }

  #createContext(
    { headers }: IncomingMessage,
    { path, query }: RequestTarget,
    body: RequestBody,
  ): RequestContext {
    const { replica, pool } = this.#clients;
    if (replica === null) throw unavailableError('this server has not started yet');
    const { patienceMs, heartbeatMs } = this.#limits;
    const counts = {
      answered: this.#responseCounts,
      connections: this.#connectionLimit.count,
      watchers: this.#watchers.count,
      rejected: this.#rejectedCount,
      requestTimes: this.#requestTimes,
      saveTimes: this.saveTimes,
    };
    return {
      replica,
      clients: pool,
      counts,
      patienceMs,
      heartbeatMs,
      key: path[1] ?? '', // from `/kv/{key}` or `/locks/{name}`
      query,
      headers,
      body: body.read.bind(body),
    };
  }

  /** Throws 503 at the limit. A watcher never becomes idle, so it must leave room for others. */
  #checkWatcherLimit(): void {
    const { count } = this.#watchers;
    if (count < Math.min(this.#limits.watchers, Math.ceil(this.#connectionLimit.max / 2))) return;
    throw unavailableError(`too many watchers: ${count} are already connected`);
  }

  #send(
    response: ServerResponse,
    result: HttpResponse | HttpError,
    closesConnection: boolean,
  ): void {
    const { status, headers, body } = result;
    const stream = result instanceof HttpError ? undefined : result.stream;
    if (response.destroyed) return; // the client has disconnected
    const hasLength = stream === undefined && status !== 304 && status !== 204;
    const allHeaders: Record<string, string> = {
      'x-content-type-options': 'nosniff',
      'cache-control': 'no-store',
      ...headers,
      ...corsHeaders(response.req.headers, this.#options.origins ?? [], headers['allow']),
    };
    if (hasLength) allHeaders['content-length'] = `${Buffer.byteLength(body)}`;
    if (closesConnection) allHeaders['connection'] = 'close';
    response.writeHead(status, allHeaders);
    if (stream === undefined || response.req.method === 'HEAD') return void response.end(body);
    this.#watchers.add(response, stream);
  }

  #reportRejection(from: string, why: string): void {
    this.#rejectedCount += 1;
    this.#turns.run(() =>
      this.#turns.traceThrottled({ event: 'reject', from, why: `HTTP: ${why}` }),
    );
  }

  #countResponse(method: string, route: string, status: number, startMs: number): void {
    const routeLabels = `method="${method}",route="${route}"`;
    const times = this.#requestTimes.get(routeLabels) ?? new Histogram();
    this.#requestTimes.set(routeLabels, times);
    times.observe(performance.now() - startMs);
    const labels = `{${routeLabels},status="${status}"}`;
    this.#responseCounts.set(labels, (this.#responseCounts.get(labels) ?? 0) + 1);
  }
}

/**
 * Tests whether a replica has the methods that the routes use. It checks only for `changesFrom`. A
 * replica with that method also has the others, except that a leaderless replica lacks `linkIdAt`.
 * Only `/watch` calls it, and leaderless mode refuses that route.
 */
function isServable(replica: ReplicatedValue): replica is ReplicatedValue & ServedReplica {
  return 'changesFrom' in replica;
}

function formatRemoteAddress({ remoteAddress, remotePort }: Socket): string {
  if (remoteAddress === undefined || remotePort === undefined) return UNKNOWN_ADDRESS;
  return formatAddress({ host: remoteAddress, port: remotePort });
}

function describeBindError(error: unknown, address: Address): string {
  const addressText = formatAddress(address);
  switch (errorCodeOf(error)) {
    case 'EADDRINUSE':
      return `the address ${addressText} is in use: choose another one with --http`;
    case 'EACCES':
      return `${describeDeniedPort(addressText, address.port)} with --http`;
    default:
      return (
        `cannot listen on ${addressText}: ${describeError(error)}; ` +
        'choose another address with --http'
      );
  }
}
