/** The request context and the response type of HTTP routes. */
import type { IncomingHttpHeaders, ServerResponse } from 'node:http';
import type { RequestId } from '../../chain.ts';
import type { Watch } from '../store/watch.ts';
import type { ClientPool } from './client-pool.ts';

/** The HTTP server's counters, for `/metrics`. */
export interface HttpCounters {
  /** The number of responses, keyed by their Prometheus labels: method, route and status. */
  readonly answered: ReadonlyMap<string, number>;
  readonly connections: number;
  readonly watchers: number;
  /** The number of malformed, unauthorized or failed requests, and of refused connections. */
  readonly rejected: number;
}

/**
 * The members of a replica that the routes use. `firstKept` is the oldest instance in its log, and
 * `watchableFrom` the oldest whose changes can be watched.
 */
export type ServedReplica = Pick<
  Watch,
  | 'uid'
  | 'uids'
  | 'cluster'
  | 'hasLeases'
  | 'master'
  | 'instanceNumber'
  | 'firstKept'
  | 'linksFrom'
  | 'watchableFrom'
  | 'changesFrom'
  | 'linkIdAt'
  | 'watch'
  | 'receiveFromClient'
> & {
  /** False in leaderless mode, where commands that do not conflict are not ordered. */
  readonly hasOneOrder?: boolean;
  /** Returns what a request did, in leaderless mode (no log); undefined if no longer known. */
  effectOf?(requestId: RequestId): RequestEffect | undefined;
  /** In leaderless mode, the first version at which a new request can take effect. */
  readonly reached?: number;
};

/** What a request did, as recorded in leaderless mode. */
export interface RequestEffect {
  /** The hash of the command, computed with `mixText`. */
  readonly command: number;
  /** Whether the command created a key. */
  readonly isNew: boolean;
}

/** The request context: one HTTP request, and everything that a route needs to answer it. */
export interface RequestContext {
  readonly replica: ServedReplica;
  readonly clients: ClientPool;
  /** The counters for `/metrics`. */
  readonly counts: HttpCounters;
  /** How long to wait for the cluster before responding with 503. */
  readonly patienceMs: number;
  /** The interval between heartbeats on a watch stream. */
  readonly heartbeatMs: number;
  /** The key or lock name from the path; empty if the path has none. */
  readonly key: string;
  readonly query: ReadonlyMap<string, string>;
  readonly headers: IncomingHttpHeaders;
  /** Reads the request body as text. Call it at most once. */
  body(): Promise<string>;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
  /** For a streaming response: writes the body, and resolves when the stream has ended. */
  readonly stream?: (response: ServerResponse) => Promise<void>;
}
