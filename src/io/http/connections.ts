/**
 * Turns what arrives on each connection into a series of requests, and refuses what is no request.
 *
 * With pipelining, a client may send a request before it has the response to the previous one.
 * Requests must take effect in order, so those of one connection are handled one at a time. If a
 * response closes the connection, the requests queued behind it are dropped.
 */
import type { IncomingMessage, Server as NodeServer, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { describeError, errorCodeOf } from '../cli/failure.ts';
import { METHODS } from './admission.ts';
import { RequestBody } from './body.ts';
import { HttpError } from './http-error.ts';
import type { HttpLimits } from './limits.ts';

/** The response for each error code that Node reports for an unreadable request. */
const PARSE_ERROR_RESPONSES: ReadonlyMap<string | null, readonly [status: number, why: string]> =
  new Map([
    ['HPE_HEADER_OVERFLOW', [431, 'the request headers exceed the size limit of this server']],
    ['HPE_CHUNK_EXTENSIONS_OVERFLOW', [413, 'the chunk extensions are too long']],
    [
      'ERR_HTTP_REQUEST_TIMEOUT',
      [408, 'timed out waiting for the client to send the whole request'],
    ],
  ] as const);

/**
 * Node keeps about 2 kB for every pipelined request until its connection closes, even if we ignore
 * the request. Once all connections together hold this many ignored requests, a connection that
 * sends another one is closed at once.
 */
const MAX_IGNORED_REQUESTS = 5_000;

/** Answers one request, and calls `done` when the connection is free for the next. */
type Task = (done: () => void) => void;

/** The state of one connection, with its queue of pipelined requests. */
interface Connection {
  /** One task for each unanswered request, oldest first. Only the first one may have started. */
  readonly tasks: Task[];
  /** Whether the connection is about to close, so that further requests are ignored. */
  isClosing: boolean;
  ignoredRequests: number;
  /** Whether a response has closed the connection, so that queued requests are dropped. */
  isClosed: boolean;
  /** The body of the latest request. */
  body: RequestBody | null;
}

/** A request whose turn has come. */
export interface Exchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly body: RequestBody;
  /** Whether the request must be refused, because too many were queued before it. */
  readonly isQueueFull: boolean;
}

interface Handlers {
  /** Must send a response. The connection's next request waits for that. */
  readonly onRequest: (exchange: Exchange) => void;
  readonly onMalformed: (socket: Socket, why: string) => void;
}

export class Connections {
  readonly #limits: HttpLimits;
  readonly #handlers: Handlers;
  readonly #connectionStates = new WeakMap<Socket, Connection>();
  #ignoredRequests = 0;

  constructor(server: NodeServer, limits: HttpLimits, handlers: Handlers) {
    this.#limits = limits;
    this.#handlers = handlers;
    server.on('request', (request, response) =>
      this.#enqueue(request, response, /* wantsContinue */ false),
    );
    server.on('checkExpectation', (request, response) =>
      this.#enqueue(request, response, /* wantsContinue */ false),
    );
    server.on('checkContinue', (request, response) =>
      this.#enqueue(request, response, /* wantsContinue */ true),
    );
    server.on('clientError', (error, socket) => this.#handleParseError(error, socket as Socket));
    server.on('connect', (_request, socket) => this.#refuseTunnel(socket as Socket));
  }

  /** Drops the queued and future requests of a connection that the current response closes. */
  dropLaterRequests(socket: Socket): void {
    const connection = this.#connectionOf(socket);
    connection.isClosing = true;
    connection.isClosed = true;
  }

  #connectionOf(socket: Socket): Connection {
    const existing = this.#connectionStates.get(socket);
    if (existing !== undefined) return existing;
    const connection: Connection = {
      tasks: [],
      isClosing: false,
      ignoredRequests: 0,
      isClosed: false,
      body: null,
    };
    this.#connectionStates.set(socket, connection);
    socket.once('close', () => {
      this.#ignoredRequests -= connection.ignoredRequests;
    });
    return connection;
  }

  #enqueue(request: IncomingMessage, response: ServerResponse, wantsContinue: boolean): void {
    const connection = this.#connectionOf(request.socket);
    if (connection.isClosing) return this.#ignoreRequest(request.socket, connection);
    const { bodyBytes, pipelined } = this.#limits;
    const isQueueFull = connection.tasks.length > pipelined;
    if (isQueueFull) {
      connection.isClosing = true;
      request.socket.pause();
    }
    const body = new RequestBody(request, bodyBytes, () => {
      if (wantsContinue) response.writeContinue();
    });
    connection.body = body;
    addTask(connection, (done) => {
      if (connection.isClosed || request.socket.destroyed) return done();
      response.on('close', done); // the response has been sent, or the client has disconnected
      this.#handlers.onRequest({ request, response, body, isQueueFull });
    });
  }

  #ignoreRequest(socket: Socket, connection: Connection): void {
    if (this.#ignoredRequests >= MAX_IGNORED_REQUESTS) return void socket.destroy();
    this.#ignoredRequests += 1;
    connection.ignoredRequests += 1;
  }

  /** Handles a malformed or incomplete request. Earlier requests are answered first. */
  #handleParseError(error: Error, socket: Socket): void {
    if (errorCodeOf(error) === 'ECONNRESET' || !socket.writable) return void socket.destroy();
    const [status, why] = describeParseError(error);
    const httpError = new HttpError(status, why, { closesConnection: true });
    this.#handlers.onMalformed(socket, `${why} (${errorCodeOf(error) ?? describeError(error)})`);
    const connection = this.#connectionOf(socket);
    connection.isClosing = true;
    // If the error is inside a request body, that request's own response reports it.
    if (connection.body?.isComplete === false) return connection.body.fail(httpError);
    this.#closeWithError(httpError, socket, connection);
  }

  /** Refuses CONNECT. Node hands over the raw socket, without error handling or a timeout. */
  #refuseTunnel(socket: Socket): void {
    socket.on('error', () => socket.destroy());
    socket.setTimeout(this.#limits.idleMs, () => socket.destroy());
    const connection = this.#connectionOf(socket);
    connection.isClosing = true;
    const errorOptions = { closesConnection: true, headers: { allow: METHODS.join(', ') } };
    this.#closeWithError(
      new HttpError(405, 'CONNECT is not supported', errorOptions),
      socket,
      connection,
    );
  }

  #closeWithError(httpError: HttpError, socket: Socket, connection: Connection): void {
    addTask(connection, (done) => {
      if (!connection.isClosed && socket.writable) socket.write(httpError.rawResponse);
      connection.isClosed = true;
      socket.destroySoon();
      done();
    });
  }
}

function addTask({ tasks }: Connection, task: Task): void {
  tasks.push(task);
  if (tasks.length === 1) setImmediate(runTasks, tasks);
}

/**
 * Runs a connection's tasks, one at a time. Each starts after Node has read all connections:
 * parsing their requests in a row and then handling them in a row is faster than alternating. They
 * are still handled one by one, in arrival order.
 */
function runTasks(tasks: Task[]): void {
  tasks[0]?.(() => {
    tasks.shift();
    if (tasks.length > 0) setImmediate(runTasks, tasks);
  });
}

/** Returns the status and message for a request that Node cannot parse. */
function describeParseError(error: Error): readonly [status: number, why: string] {
  const { rawPacket, bytesParsed = 0 } = error as { rawPacket?: Buffer; bytesParsed?: number };
  const unparsed = `${rawPacket?.subarray(bytesParsed)}`;
  // Matches a well-formed request line: the rest of a method name, a target and the version.
  const isUnknownMethod = /^[\w!#$%&'*+.^`|~-]* \S+ HTTP\/1\.[01]\r?\n/.test(unparsed);
  if (errorCodeOf(error) === 'HPE_INVALID_METHOD' && isUnknownMethod) {
    return [501, `unsupported method: use one of ${METHODS.join(', ')}`];
  }
  return PARSE_ERROR_RESPONSES.get(errorCodeOf(error)) ?? [400, 'the request is not valid HTTP'];
}
