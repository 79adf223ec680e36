/** Authenticates, routes and validates HTTP requests. A failed check throws a `HttpError`. */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { decoderFor } from './body.ts';
import { isAllowedOrigin } from './cors.ts';
import { HttpError } from './http-error.ts';
import { ROUTES, type Route } from './routes.ts';
import type { RequestTarget } from './target.ts';

/** Loopback host names. Unlike a DNS name, these cannot belong to another site. */
const LOOPBACK_NAMES = /^(?:localhost|127\.[0-9.]+|\[::1\])(?::[0-9]+)?$/i;

/** The routes with their paths split in advance, because every request is matched against them. */
const SPLIT_ROUTES = ROUTES.map((route) => ({ route, parts: route.path.slice(1).split('/') }));

/** Every method that a route or this server understands. */
export const METHODS: readonly string[] = ['GET', 'HEAD', 'PUT', 'POST', 'DELETE', 'OPTIONS'];

/**
 * Whether a request is a health check that lacks the server's token, which a load balancer often
 * cannot send. It is admitted, but its response must have nothing but a status.
 */
export function isProbe({ method, url, headers }: IncomingMessage, token: string | null): boolean {
  if (token === null || (headers.authorization ?? '') !== '') return false;
  return (method === 'GET' || method === 'HEAD') && url === '/health';
}

/**
 * Authenticates a request by its bearer token. If the server has no token, the request must use a
 * loopback host name, and may come from another site's page only if `origins` lists that site.
 */
export function authenticateRequest(
  request: IncomingMessage,
  { authority }: RequestTarget,
  token: string | null,
  origins: readonly string[],
): void {
  checkVersionAndHostHeader(request);
  if (isProbe(request, token)) return;
  const { authorization = '', host = null } = request.headers;
  if (token === null) {
    checkLoopbackHost(authority ?? host);
    return isAllowedOrigin(request.headers, origins) ? undefined : checkSameSite(request);
  }
  // The token is one word of visible ASCII (`!` to `~`).
  const [, clientToken = ''] = /^Bearer +([!-~]+)$/i.exec(authorization) ?? [];
  if (timingSafeEqual(sha256(clientToken), sha256(token))) return;
  const error = authorization === '' ? '' : ', error="invalid_token"';
  const problem = authorization === '' ? 'a token is needed' : 'the token is wrong';
  const headers = { 'www-authenticate': `Bearer realm="paxos"${error}` };
  throw new HttpError(
    401,
    `${problem}: send this server's token in the header Authorization: Bearer TOKEN`,
    { headers },
  );
}

/** Checks the HTTP version and `Host`. A proxy might read duplicate `Host` headers differently. */
function checkVersionAndHostHeader({ rawHeaders, httpVersion }: IncomingMessage): void {
  if (!['1.0', '1.1'].includes(httpVersion)) {
    throw new HttpError(505, `HTTP/${httpVersion} is not supported: use HTTP/1.1`, {
      closesConnection: true,
    });
  }
  // `rawHeaders` alternates between names and values.
  const hostCount = rawHeaders.filter((text, i) => i % 2 === 0 && /^host$/i.test(text)).length;
  if (hostCount === 1 || (hostCount === 0 && httpVersion === '1.0')) return;
  throw new HttpError(400, `the request must have exactly one Host header, but has ${hostCount}`, {
    closesConnection: true,
  });
}

/**
 * Prevents DNS rebinding. A website can point its DNS name at this machine, and a browser then lets
 * the site's pages send requests here. Such a request has the site's name as its host, so this
 * check rejects it.
 */
function checkLoopbackHost(name: string | null): void {
  if (name === null || LOOPBACK_NAMES.test(name)) return;
  throw new HttpError(
    421,
    'this server has no token, so the Host header must be localhost or a loopback address: ' +
      'use localhost in the URL, or start the server with --http-token-file',
  );
}

/**
 * Prevents cross-site request forgery. Any page can make a browser send a request to localhost. The
 * page cannot read the response, but the request could still acquire a lock.
 */
function checkSameSite({ headers }: IncomingMessage): void {
  const { origin, 'sec-fetch-site': site = 'none' } = headers;
  const isLoopbackOrigin =
    origin === undefined || LOOPBACK_NAMES.test(origin.replace(/^https?:\/\//, ''));
  if (isLoopbackOrigin && site !== 'cross-site') return;
  const reason =
    'this server has no token, so it refuses cross-site requests: ' +
    'start it with --http-allow-origin or --http-token-file';
  throw new HttpError(403, reason, {
    closesConnection: true,
  });
}

function sha256(text: string): Buffer {
  return createHash('sha256').update(text).digest();
}

/** Returns the value of the `Allow` header for this target. */
export function formatAllowHeader(target: RequestTarget): string {
  const isWildcard = target.path.length === 1 && target.path[0] === '*';
  const methods = isWildcard ? METHODS : findRoutesForPath(target).map(({ method }) => method);
  return METHODS.filter((method) => {
    const routeMethod = method === 'HEAD' ? 'GET' : method;
    return method === 'OPTIONS' || methods.includes(routeMethod);
  }).join(', ');
}

/**
 * Finds the route for a method and target. Throws a `HttpError` (404, 405 or 501) if there is none.
 */
export function findRoute(method: string, target: RequestTarget): Route {
  if (!METHODS.includes(method)) {
    throw new HttpError(501, `unsupported method ${method}: use one of ${METHODS.join(', ')}`);
  }
  const routes = findRoutesForPath(target);
  const route = routes.find(
    (candidate) => candidate.method === (method === 'HEAD' ? 'GET' : method),
  );
  if (route !== undefined) return route;
  const allow = formatAllowHeader(target);
  throw new HttpError(405, `this path allows ${allow}, not ${method}`, { headers: { allow } });
}

function findRoutesForPath({ path }: RequestTarget): readonly Route[] {
  const routes = SPLIT_ROUTES.filter(({ parts }) => matchesPath(parts, path)).map(
    ({ route }) => route,
  );
  if (routes.length === 0) {
    const advice = path[0] === 'kv' ? '; in a key, write / as %2F' : ': see /openapi.json';
    throw new HttpError(404, `unknown path${advice}`);
  }
  return routes;
}

function matchesPath(route: readonly string[], path: readonly string[]): boolean {
  if (route.length !== path.length) return false;
  return route.every((part, index) => part.startsWith('{') || part === path[index]);
}

/** Rejects query parameters and encodings that the route does not support. */
export function checkRequest(
  request: IncomingMessage,
  { query }: RequestTarget,
  route: Route,
): void {
  const { headers } = request;
  checkFraming(request);
  for (const name of query.keys()) {
    if (route.query.includes(name)) continue;
    const allowed = route.query.length === 0 ? 'none' : `only ${route.query.join(', ')}`;
    const problem = `unknown query parameter ${JSON.stringify(name)}`;
    throw new HttpError(400, `${problem}: this path takes ${allowed}`);
  }
  if (headers['content-encoding'] !== undefined) {
    const errorOptions = { headers: { 'accept-encoding': 'identity' } };
    throw new HttpError(
      415,
      'Content-Encoding is not supported: send the value unencoded',
      errorOptions,
    );
  }
  decoderFor(headers); // throws if the charset is unsupported
  if (headers['content-range'] !== undefined) {
    throw new HttpError(400, 'Content-Range is not supported: send the whole value');
  }
}

/** Rejects ambiguous framing (request smuggling), and unsupported `Expect` headers. */
function checkFraming({ headers, httpVersion }: IncomingMessage): void {
  const { 'transfer-encoding': coding = 'chunked', expect } = headers;
  if (coding.toLowerCase() !== 'chunked') {
    throw new HttpError(501, 'unsupported Transfer-Encoding: only chunked is supported');
  }
  if ('transfer-encoding' in headers && httpVersion === '1.0') {
    throw new HttpError(400, 'HTTP/1.0 has no chunked encoding: use HTTP/1.1, or Content-Length');
  }
  if (expect === undefined || expect.toLowerCase() === '100-continue') return;
  throw new HttpError(417, 'unsupported Expect header: only 100-continue is supported', {
    closesConnection: true,
  });
}
