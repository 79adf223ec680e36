/**
 * Test support: an in-process HTTP server backed by a real replica, which is either alone in its
 * cluster or cut off from its peers. Tests can send it requests or raw bytes.
 */
import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import {
  Agent,
  request as httpRequest,
  type IncomingMessage,
  type OutgoingHttpHeaders,
} from 'node:http';
import { connect, type Socket } from 'node:net';
import { performance } from 'node:perf_hooks';
import type { TestContext } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import type { Uid } from '../../src/composable-paxos.ts';
import type { Environment } from '../../src/environment.ts';
import type { Certificate } from '../../src/io/http/certificate.ts';
import type { ServedReplica } from '../../src/io/http/context.ts';
import type { TcpTableReader } from '../../src/io/http/dead-connections.ts';
import { DEFAULT_HTTP_LIMITS, type HttpLimits } from '../../src/io/http/limits.ts';
import { ROUTES } from '../../src/io/http/routes.ts';
import { HttpServer } from '../../src/io/http/server.ts';
import { freePort, LOOPBACK } from '../../src/io/processes/free-port.ts';
import { Turns } from '../../src/io/turns.ts';
import type { ReplicatedValue } from '../../src/replicated-value.ts';
import { SmallStoreReplica } from '../../src/simulator/world/replicas.ts';
import type { ServerState } from '../../src/state.ts';
import { StoreReplica } from '../../src/store/replicas.ts';
import { Watch } from '../../src/store/watch.ts';
import type { TraceEvent } from '../../src/trace/events.ts';
import { findOpenApiMismatches } from './openapi-check.ts';
import { withDeadline } from './timeouts.ts';

/** The replica class that `--http` uses. */
export class WatchedStore extends Watch(StoreReplica) {}

/** A `WatchedStore` that keeps few links and sends snapshots in small parts. */
export class SmallWatchedStore extends Watch(SmallStoreReplica) {}

/** Returns a `WatchedStore` class that keeps this many changes for watchers. */
export function keeping(changes: number): StoreClass {
  return class extends WatchedStore {
    protected override get maxBufferedChanges(): number {
      return changes;
    }
  };
}

/** The interval for polling `/metrics`, for conditions that no trace event reports. */
const POLL_INTERVAL_MS = 20;

type Replica = ReplicatedValue & ServedReplica;
type StoreClass = new (uid: Uid, uids: readonly Uid[], environment: Environment) => Replica;

export interface HttpFixtureOptions {
  readonly countDatagrams?: () => number;
  readonly uids?: readonly Uid[];
  readonly token?: string | null;
  /** If set, the server speaks HTTPS, which the fixture's own requests do not. */
  readonly tls?: Certificate | null;
  readonly origins?: readonly string[];
  readonly limits?: Partial<HttpLimits>;
  readonly replicaClass?: StoreClass;
  /** The amount of memory that the server may use. */
  readonly memoryBytes?: number;
  /** A replacement for the operating system's table of TCP connections. */
  readonly table?: TcpTableReader;
  /** If true, the port is open but no replica is attached yet. */
  readonly isClosed?: boolean;
}

export interface HttpTestResponse {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  readonly text: string;
  /** The parsed text, if it is JSON. */
  // biome-ignore lint/suspicious/noExplicitAny: whatever the body says
  readonly json: any;
}

/**
 * A request such as `PUT /kv/a value`, optional headers, and the expected response. The latter is a
 * status, a pattern, or a string such as `200 "17" value`: the status, the `ETag` or `Allow`
 * header, and the body or the error's `detail`.
 */
export type HttpExchange =
  | readonly [request: string, answer: number | string | RegExp]
  | readonly [request: string, headers: OutgoingHttpHeaders, answer: number | string | RegExp];

/** Every combination of route and status seen in this process, such as `GET /kv 200`. */
export const SEEN_RESPONSES = new Set<string>();

export class HttpFixture {
  readonly events: readonly TraceEvent[];
  readonly server: HttpServer;
  readonly replica: Replica;
  readonly turns: Turns;
  readonly #emitter: EventEmitter;

  constructor(server: HttpServer, replica: Replica, turns: Turns, emitter: EventEmitter) {
    this.server = server;
    this.replica = replica;
    this.turns = turns;
    this.#emitter = emitter;
    const events: TraceEvent[] = [];
    this.events = events;
    emitter.on('event', (event: TraceEvent) => events.push(event));
  }

  get port(): number {
    return Number(new URL(this.server.url).port);
  }

  /**
   * Sends a request on a new connection, reads the response, and validates it against
   * `openapi.json`.
   */
  async request(
    method: string,
    path: string,
    headers: OutgoingHttpHeaders = {},
    body?: string | Buffer,
  ): Promise<HttpTestResponse> {
    const response = await this.open(method, path, headers, body);
    let text = '';
    for await (const chunk of response.setEncoding('utf8')) text += chunk;
    const isJson = /json$/.test(response.headers['content-type'] ?? '') && text !== '';
    const json = isJson ? JSON.parse(text) : null;
    const missing = findOpenApiMismatches(method, routeTemplate(path), response, json);
    if (missing.length > 0) throw new Error(`${method} ${path}: openapi.json lacks ${missing}`);
    assert.equal(
      response.headers['request-id'],
      json?.requestId ?? undefined,
      'the Request-Id header must match the body',
    );
    return { status: response.statusCode ?? 0, headers: response.headers, text, json };
  }

  /** Sends these requests in order, and asserts that each gets the expected response. */
  async assertExchanges(...exchanges: readonly HttpExchange[]): Promise<void> {
    for (const exchange of exchanges) {
      const [request, headers, expected] =
        exchange.length === 3 ? exchange : [exchange[0], {}, exchange[1]];
      const [, method = '', path = '', body] = /^(\S+) (\S+)(?: (.*))?$/s.exec(request) ?? [];
      const answer = await this.request(method, path, headers, body);
      const { status, text, json } = answer;
      const { etag, allow } = answer.headers;
      const summarize = (content: string) =>
        [status, etag ?? allow, content].filter((part) => part).join(' ');
      const context = `${request.slice(0, 200)}: ${text.slice(0, 500)}`;
      if (expected instanceof RegExp) assert.match(summarize(text), expected, context);
      else if (typeof expected === 'number') assert.equal(status, expected, context);
      else assert.equal(summarize(json?.detail ?? text), expected, context);
    }
  }

  /** Sends a request, and returns the response with its body unread. */
  open(
    method: string,
    path: string,
    headers: OutgoingHttpHeaders = {},
    body?: string | Buffer,
    agent: Agent | false = false,
  ): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const options = { host: LOOPBACK, port: this.port, method, path, headers, agent };
      const request = httpRequest(options, (response) => {
        const route = `${method === 'HEAD' ? 'GET' : method} ${routeTemplate(path)}`;
        SEEN_RESPONSES.add(`${route} ${response.statusCode}`);
        resolve(response);
      });
      request.once('error', reject);
      request.end(body);
    });
  }

  /** Waits until the server receives a message of this type. */
  async waitForMessage(type: string): Promise<void> {
    const isMatch = (event: TraceEvent) => event.event === 'receive' && event.message.type === type;
    while (!this.events.some(isMatch)) await once(this.#emitter, 'event');
  }

  /** Waits for the first compaction, which runs on a timer. First write enough to trigger it. */
  async waitForCompaction(): Promise<void> {
    while (this.replica.firstKept === 1) {
      await withDeadline('the first compaction', once(this.#emitter, 'event'));
    }
  }

  /** Polls `/metrics` until it matches. Reuses one connection, so as not to run out of ports. */
  async waitForMetrics(pattern: RegExp, headers: OutgoingHttpHeaders = {}): Promise<void> {
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    try {
      for (let text = ''; !pattern.test(text); ) {
        text = '';
        const response = await this.open('GET', '/metrics', headers, undefined, agent);
        for await (const chunk of response.setEncoding('utf8')) text += chunk;
        await setTimeout(POLL_INTERVAL_MS);
      }
    } finally {
      agent.destroy();
    }
  }

  /** Sends raw bytes, and returns everything received until the server closes the connection. */
  raw(...chunks: readonly (string | Buffer)[]): Promise<string> {
    const { socket, closed } = this.connect();
    for (const chunk of chunks) socket.write(chunk);
    return closed;
  }

  /** Opens a raw connection. `closed` resolves to everything received on it. */
  connect(): { readonly socket: Socket; readonly closed: Promise<string> } {
    const socket = connect(this.port, LOOPBACK).setEncoding('utf8');
    let text = '';
    socket.on('data', (chunk) => {
      text += chunk;
    });
    socket.on('error', () => {}); // the server may close it while we still write
    return { socket, closed: new Promise((resolve) => socket.once('close', () => resolve(text))) };
  }

  /** Sets these keys one after another, each in its own instance. */
  async set(...pairs: readonly (readonly [key: string, value: string])[]): Promise<void> {
    for (const [key, value] of pairs) {
      const { status } = await this.request('PUT', `/kv/${encodeURIComponent(key)}`, {}, value);
      if (status !== 200 && status !== 201)
        throw new Error(`PUT of key ${key} failed with status ${status}`);
    }
  }

  /** The reasons given in the server's `reject` events. */
  get rejects(): string[] {
    return this.events.flatMap((event) => (event.event === 'reject' ? [event.why] : []));
  }
}

/** Starts an in-memory store with an HTTP server, and stops both when the test ends. */
export async function startHttpFixture(
  t: TestContext,
  { uids = ['A'], token = null, origins = [], limits = {}, ...rest }: HttpFixtureOptions = {},
): Promise<HttpFixture> {
  // Tests check for dead connections many times a second, too often to read the real TCP table.
  const { replicaClass = WatchedStore, isClosed = false, table = () => '', ...others } = rest;
  const { countDatagrams = () => 0, tls = null, ...memory } = others;
  const ports = await Promise.all(uids.map(() => freePort()));
  const cluster = new Map(
    uids.map((uid, index) => [uid, { host: LOOPBACK, port: ports[index] ?? 0 }]),
  );
  const emitter = new EventEmitter();
  let failure: unknown = null;
  const sink = { show: (event: TraceEvent) => emitter.emit('event', event), endTurn: () => {} };
  const turns = new Turns('A', [sink], (error) => {
    failure = error;
  });
  const serverContext = {
    uid: 'A',
    cluster,
    protection: { key: null, trustsNetwork: false },
    turns,
    countDatagrams,
  };
  const address = { host: LOOPBACK, port: 0 };
  const settings = { address, token, tls, origins };
  const server = await HttpServer.open(
    settings,
    serverContext,
    { ...DEFAULT_HTTP_LIMITS, ...limits },
    table,
  );
  const replica = new replicaClass('A', uids, { ...createEnvironment(server, turns), ...memory });
  const fixture = new HttpFixture(server, replica, turns, emitter);
  turns.run(() => replica.start());
  if (!isClosed) server.serve(replica);
  t.after(() => {
    turns.run(() => replica.stop());
    turns.end();
    server.close();
    if (failure !== null) throw failure;
  });
  return fixture;
}

/** Returns an environment with in-memory storage and no connection to other servers. */
function createEnvironment(server: HttpServer, turns: Turns): Environment {
  let saved: ServerState | null = null;
  return {
    clock: {
      now: () => performance.now(),
      wallNow: () => Date.now(),
      after: (delayMs, act) => turns.after(delayMs, act),
    },
    random: () => Math.random(),
    messenger: server.wrapMessenger({ send: () => {}, reply: () => {}, canCarry: () => true }),
    storage: {
      load: () => saved,
      save: (state) => {
        saved = state;
      },
    },
    trace: (event) => turns.trace(event),
  };
}

function routeTemplate(path: string): string {
  const [pathname = ''] = path.split('?');
  const template = pathname
    .replace(/^\/kv\/[^/]*$/, '/kv/{key}')
    .replace(/^\/locks\/[^/]*$/, '/locks/{name}');
  return ROUTES.some((route) => route.path === template) ? template : 'none';
}
