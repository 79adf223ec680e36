/**
 * The door for HTTP: it lets requests in, one after the other on each connection, and gives none
 * more than its share, however slowly it comes. `routes.ts` answers them.
 *
 * A client may send its next request before it has the answer to the last one. Requests must take
 * effect in their order, so the door looks at the next one when the last one is answered. If an
 * answer ends the connection, the requests that still wait there are dropped.
 */
import { once } from 'node:events';
import {
  createServer,
  type IncomingMessage,
  type Server as NodeServer,
  type ServerResponse,
} from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import type { Uid } from '../../composable-paxos.ts';
import type { Messenger } from '../../environment.ts';
import type { ClientMessage, Reply } from '../../messages.ts';
import type { ReplicatedValue } from '../../replicated-value.ts';
import { ClientNetwork } from '../../shell/client-network.ts';
import { type Address, type Cluster, formatAddress } from '../../shell/cluster-file.ts';
import { codeOf, describe, Failure } from '../../shell/failure.ts';
import { sealer } from '../../shell/sealed-datagrams.ts';
import type { Turns } from '../../shell/turns.ts';
import type { Protection } from '../../shell/udp-messenger.ts';
import { whyPortIsDenied } from '../../shell/udp-socket.ts';
import { allowedAt, checkAsker, checkRequest, METHODS, routeOf } from './admission.ts';
import type { Answer, Asking, Served } from './asking.ts';
import { Body } from './body.ts';
import { ConnectionLimit } from './connection-limit.ts';
import { isPreflight, pageHeaders } from './cross-origin.ts';
import { InnerClients } from './inner-clients.ts';
import { unavailable } from './inquiries.ts';
import { Problem } from './problem.ts';
import { parseTarget, type Target } from './target.ts';
import { type TcpTable, Vanished } from './vanished.ts';

export interface HttpOptions {
  readonly address: Address;
  /** Every client must have it; null: none is needed. */
  readonly token: string | null;
  /** Pages of these origins, like `https://app.example`, may ask. */
  readonly origins?: readonly string[];
}

export interface Limits {
  readonly bodyBytes: number;
  /** The request line is one of them here. */
  readonly headerBytes: number;
  /** Lowered at start-up if the process has too few file descriptors. */
  readonly connections: number;
  /** How many requests of a connection may wait behind the one that is being answered. */
  readonly pipelined: number;
  readonly watchers: number;
  /** How long the headers, and a whole request, may take to arrive. */
  readonly headersMs: number;
  readonly requestMs: number;
  readonly lookEveryMs: number;
  /** A connection on which nothing moves is closed. */
  readonly idleMs: number;
  readonly keepAliveMs: number;
  readonly patienceMs: number;
  readonly heartbeatMs: number;
}

export const LIMITS: Limits = {
  bodyBytes: 32_768,
  headerBytes: 8_192,
  connections: 500,
  pipelined: 32,
  watchers: 100,
  headersMs: 10_000,
  requestMs: 20_000,
  lookEveryMs: 1_000,
  idleMs: 60_000,
  keepAliveMs: 30_000,
  patienceMs: 5_000,
  heartbeatMs: 15_000,
};

/** What the door knows of the server in which it is. */
export interface Inside {
  readonly uid: Uid;
  readonly cluster: Cluster;
  readonly protection: Protection;
  readonly turns: Turns;
}

/** The address of its clients, for the replica. No address of the network looks like this. */
const HTTP_CLIENT = 'http';
/** The errors of Node for requests that it cannot read. */
const UNREADABLE: ReadonlyMap<string | null, readonly [status: number, why: string]> = new Map([
  ['HPE_HEADER_OVERFLOW', [431, 'its headers are too long']],
  ['HPE_CHUNK_EXTENSIONS_OVERFLOW', [413, 'the extensions of its chunks are too long']],
  ['ERR_HTTP_REQUEST_TIMEOUT', [408, 'it did not arrive in time']],
] as const);

/** How often the door looks for vanished watchers, in the time that they may be silent. */
const LOOKS_WHILE_IDLE = 12;

/**
 * File descriptors that clients never get: for the journal, its replacement and its directory, the
 * trace, UDP sockets, name lookups, and modules that are loaded later.
 */
const RESERVED_DESCRIPTORS = 24;

/**
 * Node keeps about 2 kB for every pipelined request until its connection closes, even if we ignore
 * the request. Above this total, a connection that adds another one is closed at once.
 */
const MAX_IGNORED_REQUESTS = 5_000;

/** Problems that also appear in the terminal of the server. */
const REJECTED: ReadonlySet<number> = new Set([401, 403, 421, 500]);

/** A connection, and the order of the requests on it. */
interface Line {
  /** Settled when all requests so far are answered. */
  last: Promise<void>;
  waiting: number;
  /** Later requests are ignored. */
  isDeaf: boolean;
  ignoredRequests: number;
  /** An answer has ended it. */
  isOver: boolean;
  /** The body of the latest request. */
  body: Body | null;
}

export class HttpDoor {
  readonly #options: HttpOptions;
  readonly #limits: Limits;
  readonly #turns: Turns;
  readonly #network: ClientNetwork;
  readonly #clients: InnerClients;
  readonly #http: NodeServer;
  readonly #lines = new WeakMap<Socket, Line>();
  readonly #connections: ConnectionLimit;
  readonly #watchers = new Set<ServerResponse>();
  readonly #vanished: Vanished;
  readonly #look: NodeJS.Timeout;
  readonly #answered = new Map<string, number>();
  #rejected = 0;
  #ignoredRequests = 0;
  #replica: Served | null = null;
  #seq = 0;

  private constructor(
    options: HttpOptions,
    { uid, cluster, turns }: Inside,
    network: ClientNetwork,
    limits: Limits,
    table: TcpTable | undefined,
  ) {
    this.#options = options;
    this.#limits = limits;
    this.#turns = turns;
    this.#network = network;
    const first = (mayMove: boolean) => (mayMove ? (this.#replica?.master ?? uid) : uid);
    const named = [...cluster.keys()];
    const uids = () => this.#replica?.uids ?? named;
    const reached = () => {
      const replica = this.#replica;
      return replica?.reached ?? (replica?.master === uid ? replica.instanceNumber : null);
    };
    this.#clients = new InnerClients(uids, first, reached, (to, message) => {
      if (to === uid) this.#ask(message);
      else network.send(to, message);
    });
    network.listen((from, reply) => from !== uid && this.#clients.receive(from, reply));
    this.#http = this.#createServer();
    this.#connections = new ConnectionLimit(this.#http, {
      maxConnections: limits.connections,
      reservedDescriptors: RESERVED_DESCRIPTORS,
      onRefused: (socket, why) => this.#reject(addressOf(socket), why),
    });
    this.#vanished = new Vanished(table);
    const everyMs = limits.idleMs / LOOKS_WHILE_IDLE;
    this.#look = setInterval(() => this.#dropVanished(), everyMs).unref();
  }

  /** Binds its port. It answers nothing before `serve`. Throws a `Failure` with what to do. */
  static async open(
    options: HttpOptions,
    inside: Inside,
    limits = LIMITS,
    table?: TcpTable,
  ): Promise<HttpDoor> {
    const { cluster, protection } = inside;
    // Even a server that is alone needs it: others may become members.
    const network = await ClientNetwork.open(cluster, sealer(protection.key), () => {});
    const door = new HttpDoor(options, inside, network, limits, table);
    try {
      await door.#listen();
    } catch (error) {
      network.close();
      clearInterval(door.#look);
      throw error;
    }
    return door;
  }

  /** Takes the answers to clients of this door, and passes all other messages to `messenger`. */
  around(messenger: Messenger): Messenger {
    return {
      send: (to, message) => messenger.send(to, message),
      canCarry: (link) => messenger.canCarry?.(link) ?? true,
      olderThan: (release) => messenger.olderThan?.(release) ?? [],
      unheard: () => messenger.unheard?.() ?? [],
      reply: (to, message) => {
        if (to === HTTP_CLIENT) this.#hear(message);
        else messenger.reply(to, message);
      },
    };
  }

  /** From now on this replica answers the requests. */
  serve(replica: ReplicatedValue): void {
    if (!isServed(replica)) throw new Error('only a store can be asked over HTTP');
    this.#replica = replica;
  }

  get url(): string {
    const { address: host, port } = this.#http.address() as AddressInfo;
    return `http://${formatAddress({ host, port })}/`;
  }

  /** Takes no more connections, and ends those of watchers. Open requests are answered. */
  retire(): void {
    this.#http.close();
    for (const response of this.#watchers) response.end();
  }

  /** Ends every connection at once. */
  close(): void {
    clearInterval(this.#look);
    this.#http.close();
    this.#connections.destroyAll();
    this.#clients.stop();
    this.#network.close();
  }

  #createServer(): NodeServer {
    const { headerBytes, headersMs, requestMs, keepAliveMs, lookEveryMs } = this.#limits;
    const server = createServer({
      maxHeaderSize: headerBytes,
      headersTimeout: headersMs,
      requestTimeout: requestMs,
      keepAliveTimeout: keepAliveMs,
      connectionsCheckingInterval: lookEveryMs,
      requireHostHeader: false, // `checkHost` answers with a sentence
      insecureHTTPParser: false,
    });
    server.maxHeadersCount = 0; // their bytes are bounded; Node would drop those beyond a count
    server.timeout = this.#limits.idleMs;
    server.on('request', (request, response) => this.#take(request, response, false));
    server.on('checkExpectation', (request, response) => this.#take(request, response, false));
    server.on('checkContinue', (request, response) => this.#take(request, response, true));
    server.on('clientError', (error, socket) => this.#misread(error, socket as Socket));
    server.on('connect', (_request, socket) => this.#refuseTunnel(socket as Socket));
    return server;
  }

  async #listen(): Promise<void> {
    const { address } = this.#options;
    try {
      this.#http.listen(address.port, address.host);
      await once(this.#http, 'listening');
    } catch (error) {
      throw new Failure(whyNotBound(error, address));
    }
    this.#http.on('error', (error) => this.#reject('http', describe(error)));
  }

  // Between the door and the replica: as between a client and a server, but without a network.

  #ask(message: ClientMessage): void {
    this.#seq += 1;
    this.#turns.run(() => {
      this.#turns.trace({ event: 'receive', from: null, seq: this.#seq, message });
      this.#replica?.receiveFromClient(HTTP_CLIENT, message);
    });
  }

  /** The turn that answers has to end first. */
  #hear(message: Reply): void {
    this.#seq += 1;
    this.#turns.trace({ event: 'reply', to: HTTP_CLIENT, seq: this.#seq, message });
    const { uid } = this.#replica as Served;
    queueMicrotask(() => this.#clients.receive(uid, message));
  }

  // One connection.

  #lineOf(socket: Socket): Line {
    const known = this.#lines.get(socket);
    if (known !== undefined) return known;
    const rest = { waiting: 0, isDeaf: false, ignoredRequests: 0, isOver: false, body: null };
    const line: Line = { last: Promise.resolve(), ...rest };
    this.#lines.set(socket, line);
    socket.once('close', () => {
      this.#ignoredRequests -= line.ignoredRequests;
    });
    return line;
  }

  #take(request: IncomingMessage, response: ServerResponse, wantsContinue: boolean): void {
    const line = this.#lineOf(request.socket);
    if (line.isDeaf) return this.#ignoreRequest(request.socket, line);
    const { bodyBytes, pipelined } = this.#limits;
    const isTooMuch = line.waiting > pipelined;
    if (isTooMuch) {
      line.isDeaf = true;
      request.socket.pause();
    }
    const begin = () => wantsContinue && response.writeContinue();
    const body = new Body(request, bodyBytes, begin);
    line.body = body;
    line.waiting += 1;
    line.last = line.last.then(async () => {
      line.waiting -= 1;
      if (line.isOver || request.socket.destroyed) return;
      await this.#answer(request, response, line, body, isTooMuch);
    });
  }

  #ignoreRequest(socket: Socket, line: Line): void {
    if (this.#ignoredRequests >= MAX_IGNORED_REQUESTS) return void socket.destroy();
    this.#ignoredRequests += 1;
    line.ignoredRequests += 1;
  }

  async #answer(
    request: IncomingMessage,
    response: ServerResponse,
    line: Line,
    body: Body,
    isTooMuch: boolean,
  ): Promise<void> {
    const label = { route: 'none' };
    let answer: Answer | Problem;
    try {
      if (isTooMuch) {
        throw new Problem(503, 'too many requests wait on this connection', { closes: true });
      }
      answer = await this.#find(request, body, label);
    } catch (error) {
      const problem =
        error instanceof Problem ? error : new Problem(500, `it failed: ${describe(error)}`);
      answer = problem;
      if (REJECTED.has(problem.status)) this.#reject(addressOf(request.socket), problem.message);
    }
    // Node loses what it has read after a request for another protocol.
    const isLast = body.isUnread || request.headers.upgrade !== undefined;
    const closes = isLast || (answer instanceof Problem && answer.closes);
    if (closes) line.isDeaf = line.isOver = true;
    this.#count(request.method ?? '', label.route, answer.status);
    await this.#send(response, answer, closes);
  }

  /** The answer of the route; which one that is goes into `label`. */
  async #find(request: IncomingMessage, body: Body, label: { route: string }): Promise<Answer> {
    const { method = '', headers } = request;
    const { token, origins = [] } = this.#options;
    const target = parseTarget(request.url ?? '');
    const isAsking = method === 'OPTIONS' && isPreflight(headers, origins);
    if (!isAsking) checkAsker(request, target, token, origins);
    if (method === 'OPTIONS')
      return { status: 204, headers: { allow: allowedAt(target) }, body: '' };
    const route = routeOf(method, target);
    label.route = route.path;
    checkRequest(request, target, route);
    return route.answer(this.#asking(request, target, body));
  }

  #asking({ headers }: IncomingMessage, { path, query }: Target, body: Body): Asking {
    const replica = this.#replica;
    if (replica === null) throw unavailable('this server has not started yet');
    const { patienceMs, heartbeatMs } = this.#limits;
    const counts = {
      answered: this.#answered,
      connections: this.#connections.count,
      watchers: this.#watchers.size,
      rejected: this.#rejected,
    };
    const [clients, key] = [this.#clients, path[1] ?? ''];
    const times = { patienceMs, heartbeatMs };
    return { replica, clients, counts, ...times, key, query, headers, body: () => body.read() };
  }

  /** Returns when the answer has left, or the client is gone. */
  async #send(response: ServerResponse, answer: Answer | Problem, closes: boolean): Promise<void> {
    const { status, headers, body } = answer;
    const stream = answer instanceof Problem ? undefined : answer.stream;
    // A watcher never becomes idle, so watchers must leave connections for other clients.
    const maxWatchers = Math.min(this.#limits.watchers, Math.ceil(this.#connections.max / 2));
    if (stream !== undefined && this.#watchers.size >= maxWatchers) {
      return this.#send(
        response,
        unavailable(`${this.#watchers.size} clients watch already`),
        closes,
      );
    }
    if (response.destroyed) return; // the client has not waited
    const gone = new Promise<void>((ended) => response.once('close', ended));
    const { req: request } = response;
    const hasLength = stream === undefined && status !== 304 && status !== 204;
    const length = hasLength ? { 'content-length': `${Buffer.byteLength(body)}` } : {};
    response.writeHead(status, {
      'x-content-type-options': 'nosniff',
      'cache-control': 'no-store',
      ...headers,
      ...pageHeaders(request.headers, this.#options.origins ?? [], headers['allow']),
      ...length,
      ...(closes ? { connection: 'close' } : {}),
    });
    if (stream === undefined || request.method === 'HEAD') {
      response.end(body);
      return gone;
    }
    this.#watchers.add(response);
    await stream(response);
    this.#watchers.delete(response);
  }

  /** Signs of life keep a connection busy, so it never counts as idle. */
  #dropVanished(): void {
    const sockets = [...this.#watchers].flatMap(({ socket }) => socket ?? []);
    const vanished = this.#vanished.among(sockets, performance.now(), this.#limits.idleMs);
    for (const socket of vanished) socket.destroy();
  }

  /** A request is no HTTP, or not whole. Those before it are answered first. */
  #misread(error: Error, socket: Socket): void {
    if (codeOf(error) === 'ECONNRESET' || !socket.writable) return void socket.destroy();
    const [status, why] = whyUnreadable(error);
    const problem = new Problem(status, why, { closes: true });
    this.#reject(addressOf(socket), `${why} (${codeOf(error) ?? describe(error)})`);
    const line = this.#lineOf(socket);
    line.isDeaf = true;
    if (line.body?.isWhole === false) return line.body.fail(problem);
    this.#endWith(problem, socket, line);
  }

  /** Node hands over the whole connection, and no longer looks after it. */
  #refuseTunnel(socket: Socket): void {
    socket.on('error', () => socket.destroy());
    socket.setTimeout(this.#limits.idleMs, () => socket.destroy());
    const line = this.#lineOf(socket);
    line.isDeaf = true;
    const parts = { closes: true, headers: { allow: METHODS.join(', ') } };
    this.#endWith(new Problem(405, 'this server opens no tunnels', parts), socket, line);
  }

  #endWith(problem: Problem, socket: Socket, line: Line): void {
    line.last = line.last.then(() => {
      if (!line.isOver && socket.writable) socket.write(problem.bytes);
      line.isOver = true;
      socket.destroySoon();
    });
  }

  #reject(from: string, why: string): void {
    this.#rejected += 1;
    this.#turns.run(() => this.#turns.report({ event: 'reject', from, why: `HTTP: ${why}` }));
  }

  #count(method: string, route: string, status: number): void {
    const labels = `{method="${method}",route="${route}",status="${status}"}`;
    this.#answered.set(labels, (this.#answered.get(labels) ?? 0) + 1);
  }
}

function isServed(replica: ReplicatedValue): replica is ReplicatedValue & Served {
  return 'changesFrom' in replica;
}

/** The answer to a request that Node cannot read. */
function whyUnreadable(error: Error): readonly [status: number, why: string] {
  const { rawPacket, bytesParsed = 0 } = error as { rawPacket?: Buffer; bytesParsed?: number };
  const rest = `${rawPacket?.subarray(bytesParsed)}`;
  const isOtherMethod = /^[\w!#$%&'*+.^`|~-]* \S+ HTTP\/1\.[01]\r?\n/.test(rest);
  if (codeOf(error) === 'HPE_INVALID_METHOD' && isOtherMethod) {
    return [501, `this server knows only ${METHODS.join(', ')}`];
  }
  return UNREADABLE.get(codeOf(error)) ?? [400, 'the request is no valid HTTP'];
}

function addressOf({ remoteAddress, remotePort }: Socket): string {
  if (remoteAddress === undefined || remotePort === undefined) return 'http';
  return formatAddress({ host: remoteAddress, port: remotePort });
}

function whyNotBound(error: unknown, address: Address): string {
  const where = formatAddress(address);
  switch (codeOf(error)) {
    case 'EADDRINUSE':
      return `the address ${where} is in use: choose another one with --http`;
    case 'EACCES':
      return `${whyPortIsDenied(where, address.port)} with --http`;
    default:
      return `it is impossible to listen on ${where}: ${describe(error)}; choose another --http`;
  }
}
