/** The limits that protect the HTTP server from large requests, and from slow or many clients. */

/** Size limits and timeouts. The field names are part of the public API, and cannot change. */
export interface HttpLimits {
  readonly bodyBytes: number;
  /** The size limit for the headers, including the request line. */
  readonly headerBytes: number;
  /** The limit on open connections. Lowered at start-up if file descriptors are scarce. */
  readonly connections: number;
  /** How many requests may be queued on a connection behind the one being answered. */
  readonly pipelined: number;
  /** The limit on open `/watch` streams. */
  readonly watchers: number;
  /** The timeout for receiving the headers. */
  readonly headersMs: number;
  /** The timeout for receiving the whole request. */
  readonly requestMs: number;
  /** The interval at which `headersMs`, `requestMs` and the certificate's files are checked. */
  readonly lookEveryMs: number;
  /** The time after which a stalled connection is closed, unless a shorter timeout applies. */
  readonly idleMs: number;
  /** How long a connection stays open after a response, waiting for the next request. */
  readonly keepAliveMs: number;
  /** How long to wait for the cluster before responding with 503. */
  readonly patienceMs: number;
  /** The interval between heartbeats on a watch stream, and between checks for a quorum. */
  readonly heartbeatMs: number;
}

export const DEFAULT_HTTP_LIMITS: HttpLimits = {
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
