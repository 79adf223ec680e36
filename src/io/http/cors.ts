/**
 * Cross-origin resource sharing (CORS), for the origins given with `--http-allow-origin`.
 *
 * A browser lets a page read a response only if the response names the page's origin. Before all
 * but the simplest requests, the browser sends an OPTIONS request to ask for permission (a
 * "preflight", in the Fetch standard). A preflight never carries the bearer token.
 */
import type { IncomingHttpHeaders } from 'node:http';

/** The response headers that a page may read. */
const EXPOSED_HEADERS = 'ETag, Paxos-Instance, Request-Id, Retry-After, Allow, WWW-Authenticate';
/** The request headers that a page may send. */
const ALLOWED_HEADERS =
  'Authorization, Content-Type, If-Match, If-None-Match, Last-Event-ID, Request-Id, Cache-Control';
/** How long a browser may cache a preflight response, in seconds. */
const PREFLIGHT_MAX_AGE_S = '600';

/** Returns whether the request's `Origin` is one of `origins`. */
export function isAllowedOrigin(
  { origin }: IncomingHttpHeaders,
  origins: readonly string[],
): boolean {
  return origin !== undefined && origins.includes(origin);
}

/** Returns whether the headers are those of a preflight from an allowed origin. */
export function isPreflight(headers: IncomingHttpHeaders, origins: readonly string[]): boolean {
  return 'access-control-request-method' in headers && isAllowedOrigin(headers, origins);
}

/** Returns the CORS headers for the response; none if no origins are configured. */
export function corsHeaders(
  headers: IncomingHttpHeaders,
  origins: readonly string[],
  allowedMethods: string | undefined,
): Readonly<Record<string, string>> {
  if (origins.length === 0) return {};
  const vary = { vary: 'Origin' };
  if (!isAllowedOrigin(headers, origins)) return vary;
  const allowed = { ...vary, 'access-control-allow-origin': `${headers.origin}` };
  if (!isPreflight(headers, origins)) {
    return { ...allowed, 'access-control-expose-headers': EXPOSED_HEADERS };
  }
  return {
    ...allowed,
    'access-control-allow-methods': allowedMethods ?? '',
    'access-control-allow-headers': ALLOWED_HEADERS,
    'access-control-max-age': PREFLIGHT_MAX_AGE_S,
  };
}
